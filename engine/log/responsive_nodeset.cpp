#include "engine/log/responsive_nodeset.h"

#include <algorithm>
#include <chrono>
#include <string>

#include "engine/base/probe.h"

namespace perdure::log {
namespace {

constexpr Duration choice_poll_interval = std::chrono::milliseconds(25);
constexpr Duration request_timeout = std::chrono::seconds(2);

bool is_chosen(const Result<Nodeset>& choice, const Nodeset& nodeset) {
  return choice && choice->has_same_quorums_as(nodeset);
}

// Returns false if `choose` changes its answer first.
Result<bool> wait_for_f_majority(const Reach& reach, LogletId loglet, const Nodeset& nodeset,
                                 const std::function<Result<Nodeset>()>& choose, Instant deadline) {
  Nodes responded;
  const auto is_enough = [&] {
    return is_f_majority(nodeset.members, nodeset.replication, responded);
  };
  if (std::ranges::find(nodeset.members, reach.self, &Member::node) != nodeset.members.end())
    responded.push_back(reach.self);
  if (is_enough()) return true;

  // A digest request leaves no state on the node.
  Survey<DigestReply> survey(reach.fibers, nodeset.members, [&](NodeId node) {
    return reach.digest(node, {.loglet = loglet, .first = Offset(1), .last = Offset(1)},
                        std::min(deadline, reach.fibers.now() + request_timeout));
  });
  Result<void> waited;
  while (!is_enough() && reach.fibers.now() < deadline && is_chosen(choose(), nodeset)) {
    waited = survey.wait(std::min(deadline, reach.fibers.now() + choice_poll_interval));
    if (!waited && waited.error().code == Code::cancelled) break;
    responded.clear();
    for (const auto& [node, reply] : survey.answers()) responded.push_back(node);
  }
  survey.stop();
  if (!waited && waited.error().code == Code::cancelled) return std::unexpected(waited.error());
  if (is_enough() || reach.fibers.now() < deadline) return is_enough();
  return fail(Code::timed_out, "only " + std::to_string(responded.size()) + " of the " +
                                   std::to_string(nodeset.members.size()) +
                                   " nodes that were chosen for a new loglet respond");
}

}  // namespace

bool Nodeset::has_same_quorums_as(const Nodeset& other) const {
  return replication == other.replication && std::ranges::is_permutation(members, other.members);
}

Result<Nodeset> choose_responsive_nodeset(const Reach& reach, LogletId loglet,
                                          const std::function<Result<Nodeset>()>& choose,
                                          const std::vector<Nodeset>& responsive,
                                          Instant deadline) {
  while (true) {
    TRY(nodeset, choose());
    const auto is_same = [&](const Nodeset& each) { return each.has_same_quorums_as(nodeset); };
    if (std::ranges::any_of(responsive, is_same)) return nodeset;
    TRY(responds, wait_for_f_majority(reach, loglet, nodeset, choose, deadline));
    if (responds) return nodeset;
    PROBE("log.nodeset_chosen_again");
  }
}

}  // namespace perdure::log
