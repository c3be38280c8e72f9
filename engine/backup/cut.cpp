#include "engine/backup/cut.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/probe.h"

namespace perdure::backup {
namespace {

constexpr Lsn beyond_every_cut{UINT64_MAX};

// The record at `lsn` of `partition` may be in the cut only if another partition reaches `needs`.
struct Dependency {
  Lsn needs;
  std::size_t partition = 0;
  Lsn lsn;
};

// The first LSN at which `events`, in which seq rises, reach `seq`.
Lsn first_with(const std::vector<MessageEvent>& events, std::uint64_t seq) {
  const auto found = std::ranges::lower_bound(events, seq, {}, &MessageEvent::seq);
  return found == events.end() ? beyond_every_cut : found->lsn;
}

// Indexed by the partition that is depended on, and sorted by `needs`.
std::vector<std::vector<Dependency>> dependencies_of(const std::vector<Timeline>& timelines) {
  std::vector<std::vector<Dependency>> on(timelines.size());
  std::map<std::pair<std::size_t, std::size_t>, std::vector<MessageEvent>> by_receiver_and_sender;
  for (std::size_t receiver = 0; receiver < timelines.size(); ++receiver) {
    for (const MessageEvent& event : timelines[receiver].received) {
      const std::size_t sender = event.peer.raw();
      CHECK(sender < timelines.size());
      by_receiver_and_sender[{receiver, sender}].push_back(event);
      if (event.seq < timelines[sender].next_seq) continue;
      on[sender].push_back({first_with(timelines[sender].sent, event.seq), receiver, event.lsn});
    }
  }
  for (std::size_t sender = 0; sender < timelines.size(); ++sender) {
    for (const MessageEvent& event : timelines[sender].deleted) {
      const std::size_t receiver = event.peer.raw();
      CHECK(receiver < timelines.size());
      const Lsn applied = first_with(by_receiver_and_sender[{receiver, sender}], event.seq);
      on[receiver].push_back({applied, sender, event.lsn});
    }
  }
  for (std::vector<Dependency>& list : on) std::ranges::sort(list, {}, &Dependency::needs);
  return on;
}

}  // namespace

// Starts at the ends and removes only records that no consistent cut can contain. The result is
// therefore at or after every consistent cut in the range.
Result<Cut> latest_consistent_cut(const std::vector<Timeline>& timelines) {
  std::vector<std::vector<Dependency>> on = dependencies_of(timelines);
  Cut cut;
  std::vector<std::size_t> to_examine;
  for (const Timeline& timeline : timelines) {
    CHECK(timeline.first <= timeline.last);
    to_examine.push_back(cut.size());
    cut.push_back(timeline.last);
  }
  while (!to_examine.empty()) {
    const std::size_t other = to_examine.back();
    to_examine.pop_back();
    if (timelines[other].lost) continue;
    for (; !on[other].empty() && on[other].back().needs > cut[other]; on[other].pop_back()) {
      const Dependency& unmet = on[other].back();
      if (unmet.lsn > cut[unmet.partition]) continue;
      if (unmet.lsn <= timelines[unmet.partition].first) {
        return fail(Code::conflict,
                    "partition " + std::to_string(unmet.partition) + " at LSN " +
                        std::to_string(unmet.lsn.raw()) + " depends on records of partition " +
                        std::to_string(other) + " after LSN " + std::to_string(cut[other].raw()));
      }
      PROBE("backup.cut_moved_back");
      cut[unmet.partition] = unmet.lsn.prev();
      to_examine.push_back(unmet.partition);
    }
  }
  for (std::size_t p = 0; p < cut.size(); ++p) {
    CHECK(cut[p] >= timelines[p].first);
    IMPLIES(!timelines[p].lost && !on[p].empty(), on[p].back().needs <= cut[p]);
  }
  return cut;
}

}  // namespace perdure::backup
