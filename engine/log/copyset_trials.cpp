// How a Replicator brings its copyset back to the fastest nodes. A hedge takes any spare, which may
// be far away and is then never late by its own standard.
//
// A node on trial gets the records in addition to the copyset, so it cannot delay a commit. After a
// few answers, either it or the slowest member leaves. Nodes are compared by their least latency,
// which shows distance and a slow disk, but not a passing queue.
#include <algorithm>
#include <functional>

#include "engine/base/probe.h"
#include "engine/log/replicator.h"

namespace perdure::log {
namespace {

constexpr Duration review_interval = std::chrono::milliseconds(250);
constexpr std::uint32_t trial_backoff_doublings_max = 5;
constexpr Duration trial_answer_timeout = std::chrono::seconds(1);
constexpr Duration notable_latency = std::chrono::milliseconds(10);

}  // namespace

// Zero until the node has answered a few times.
Duration Replicator::least_latency(const Link& link) { return std::ranges::min(link.latencies); }

// The other nodes of the copyset, without the one on trial.
std::vector<Replicator::Link*> Replicator::slowest_first() {
  std::vector<Link*> members;
  for (const NodeId node : parts_.sequencer.copyset()) {
    if (Link* const link = find(node); link != nullptr && link != on_trial_)
      members.push_back(link);
  }
  std::ranges::stable_sort(members, std::greater(),
                           [](const Link* link) { return least_latency(*link); });
  return members;
}

void Replicator::tend_copyset(Instant now) {
  if (on_trial_ != nullptr) return judge_trial(now);
  if (now < next_review_ || transfer_time() > Duration()) return;
  next_review_ = now + review_interval;
  begin_trial(now);
}

void Replicator::begin_trial(Instant now) {
  // A trial that ended while a member was unreachable has left one node too many.
  for (const Link* member : slowest_first()) parts_.sequencer.release(member->node);
  const std::vector<Link*> members = slowest_first();
  const bool is_slow = !members.empty() && least_latency(*members.front()) > notable_latency;
  for (Link& link : links_) {
    const bool is_due = now >= link.next_trial && link.find_at == io::never;
    if (!is_due || !(link.is_preferred || is_slow) || std::ranges::count(members, &link) > 0)
      continue;
    const auto is_writable = [&](const Candidate& server) {
      return server.member.node == link.node && server.alive &&
             server.state == StorageState::read_write;
    };
    if (std::ranges::none_of(parts_.servers.members(), is_writable)) continue;
    ++link.round;
    link.unanswered.clear();
    link.answers = 0;
    link.gap_in_a_row = false;
    parts_.sequencer.add(link.node);
    on_trial_ = &link;
    return;
  }
}

void Replicator::judge_trial(Instant now) {
  Link& tried = *on_trial_;
  const bool has_failed =
      std::ranges::count(parts_.sequencer.copyset(), tried.node) == 0 ||
      (!tried.unanswered.empty() && now - tried.unanswered.front().at > trial_answer_timeout);
  if (!has_failed && tried.answers < tried.latencies.size()) return;
  // A preferred node may be a follower, which then reads from its own disk.
  const auto makes_way = [&](const Link* member) {
    const Duration ours = least_latency(tried), theirs = least_latency(*member);
    const bool is_better = tried.is_preferred && !member->is_preferred
                               ? ours <= theirs * 3 / 2 + notable_latency / 2
                               : 2 * ours + notable_latency < theirs;
    return is_better && parts_.sequencer.release(member->node);
  };
  if (!has_failed && std::ranges::any_of(slowest_first(), makes_way)) {
    PROBE("log.copyset_improved");
    tried.failed_trials = 0;
  } else {
    parts_.sequencer.release(tried.node);
    tried.failed_trials = std::min(tried.failed_trials + 1, trial_backoff_doublings_max);
  }
  tried.next_trial = now + review_interval * (1 << tried.failed_trials);
  on_trial_ = nullptr;
}

}  // namespace perdure::log
