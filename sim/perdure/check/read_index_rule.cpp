#include "sim/perdure/check/read_index_rule.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

namespace perdure::sim {

ReadIndexRule::ReadIndexRule(Universe& universe) : universe_(universe) {
  universe.recorder.observe_debug("reads.began", [this](const TraceEvent& event) {
    reads_.emplace(event.number("read"), event.at);
  });
  universe.recorder.observe_debug("reads.caught_up",
                                  [this](const TraceEvent& event) { check(event); });
}

void ReadIndexRule::follow(const CommittedRecord& committed) {
  if (committed.record.commands.empty()) return;
  changes_[committed.partition][universe_.loop.now()] = committed.lsn;
}

void ReadIndexRule::check(const TraceEvent& event) {
  Nanos began = reads_.at(event.number("read"));
  if (event.number("stale") != 0) began -= std::min(began, read_staleness_max);
  const std::map<Nanos, Lsn>& changes = changes_[PartitionId(event.number("partition"))];
  const auto after = changes.lower_bound(began);
  if (after == changes.begin() || std::prev(after)->second <= Lsn(event.number("index"))) return;
  universe_.loop.report(
      {.check = "read-index",
       .subject = "reads",
       .detail = fmt::format("{} runs a read that must see LSN {}: {}", event.host,
                             std::prev(after)->second.raw(), show_fields(event))});
}

}  // namespace perdure::sim
