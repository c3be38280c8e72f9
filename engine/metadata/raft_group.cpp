// The operator's acts on the metadata group, as its leader does them.
#include <algorithm>

#include "engine/base/probe.h"
#include "engine/membership/nodes.h"
#include "engine/metadata/raft_metadata.h"

namespace perdure::metadata {
namespace {

// A newcomer that lacks no more than this is one of us at once: what comes meanwhile is
// small, and its vote may be needed (T4.2.1).
constexpr std::uint64_t lag_entries_max = 8;
constexpr Duration look_again = std::chrono::milliseconds(50);
constexpr Duration voter_timeout = std::chrono::seconds(1);
constexpr Duration voter_poll = std::chrono::milliseconds(5);

}  // namespace

Result<void> RaftMetadata::lead_act(const ActWords& wanted, Instant deadline) {
  if (failure_) return std::unexpected(*failure_);
  if (!leads()) return not_the_leader(raft_.leader());
  switch (wanted.act) {
    case GroupAct::add: return add(wanted.node, deadline);
    case GroupAct::remove: return remove(wanted.node, deadline);
    case GroupAct::transfer: return transfer(wanted.node, deadline);
    case GroupAct::demote: return demote(wanted.node, deadline);
  }
  return fail(Code::invalid, "this release does not support that metadata group operation");
}

// First a learner: a voter without the log would leave the group without a majority for as
// long as it catches up.
Result<void> RaftMetadata::add(NodeId node, Instant deadline) {
  if (raft_.configuration().is_voter(node)) return {};
  TRY_VOID(remove_the_gone(node, deadline));
  if (!raft_.configuration().is_member(node)) {
    raft::Configuration next = raft_.configuration();
    next.learners.push_back(node);
    TRY_VOID(change(std::move(next), deadline));
  }
  const Term term = raft_.term();
  while (raft_.match_of(node).raw() + lag_entries_max < raft_.commit().raw() ||
         raft_.match_of(node) == Index(0)) {
    if (!leads() || raft_.term() != term) return not_the_leader(raft_.leader());
    if (needs_.fibers.now() >= deadline) {
      return fail(Code::timed_out, "the new member has not caught up; it stays a learner");
    }
    const Result<void> looked = changed_.wait(std::min(deadline, needs_.fibers.now() + look_again));
    if (!looked && looked.error().code == Code::cancelled) return looked;
    if (failure_) return std::unexpected(*failure_);
  }
  raft::Configuration next = raft_.configuration();
  std::erase(next.learners, node);
  if (!next.is_voter(node)) next.voters.push_back(node);
  return change(std::move(next), deadline);
}

// Whoever will never speak again leaves before a newcomer gets its vote: else there are six, one
// of them dead, and with two more away the three that are left are no majority.  The newcomer
// itself may be gone: started again with its old disk it asks before it learns that it must end.
Result<void> RaftMetadata::remove_the_gone(NodeId newcomer, Instant deadline) {
  TRY(found, lead_get(membership::nodes_key, deadline));
  TRY(nodes, wire::decode<membership::Nodes>(found.value));
  for (const membership::NodeEntry& node : nodes.nodes) {
    if (node.state != membership::NodeState::gone) continue;
    if (node.id == newcomer) {
      return fail(Code::fenced,
                  "node N" + std::to_string(newcomer.raw()) + " was removed from the cluster");
    }
    TRY_VOID(remove(node.id, deadline));
  }
  return {};
}

Result<void> RaftMetadata::remove(NodeId node, Instant deadline) {
  if (!raft_.configuration().is_member(node)) return {};
  raft::Configuration next = raft_.configuration();
  std::erase(next.learners, node);
  std::erase(next.voters, node);
  return change(std::move(next), deadline);
}

// Nobody waits for it any more, and it still hears of everything, of its own end too.
Result<void> RaftMetadata::demote(NodeId node, Instant deadline) {
  raft::Configuration next = raft_.configuration();
  if (!next.is_voter(node)) return wait_applied(raft_.configured_at(), raft_.term(), deadline);
  if (next.voters.size() == 1) {
    return fail(Code::conflict, "node N" + std::to_string(node.raw()) +
                                    " is the only voter of the metadata group; first add another "
                                    "node with the metadata role");
  }
  std::erase(next.voters, node);
  next.learners.push_back(node);
  TRY_VOID(confirm_majority(next.voters, deadline));
  return change(std::move(next), deadline);
}

// A configuration takes effect before it is committed. If most of its voters are down, it ends the
// quorum, and cannot be undone. The proof that they are up is an entry that changes nothing.
Result<void> RaftMetadata::confirm_majority(const std::vector<NodeId>& voters, Instant deadline) {
  const Term term = raft_.term();
  TRY(index, raft_.change(raft_.configuration()));
  touch();
  TRY_VOID(wait_applied(index, term, deadline));
  const Instant until = std::min(deadline, needs_.fibers.now() + voter_timeout);
  while (leads() && raft_.term() == term && raft_.configured_at() == index) {
    std::vector<NodeId> absent = voters;
    std::erase_if(absent, [&](NodeId voter) { return raft_.match_of(voter) >= index; });
    if (2 * absent.size() < voters.size()) return {};
    if (needs_.fibers.now() >= until) {
      PROBE("metadata.demotion_would_end_quorum");
      return fail(Code::conflict,
                  "the metadata group would have no majority without this vote, because node N" +
                      std::to_string(absent.front().raw()) +
                      " does not respond; start that node, or remove it first");
    }
    TRY_VOID(needs_.fibers.sleep_until(needs_.fibers.now() + voter_poll));
  }
  return fail(Code::retry_later, "the metadata group has changed meanwhile");
}

Result<void> RaftMetadata::transfer(NodeId node, Instant deadline) {
  TRY_VOID(raft_.transfer(node));
  if (node == options_.self) return {};
  const Term term = raft_.term();
  touch();
  while (raft_.term() == term) {
    if (failure_) return std::unexpected(*failure_);
    TRY_VOID(changed_.wait(deadline));
  }
  return {};
}

Result<void> RaftMetadata::change(raft::Configuration next, Instant deadline) {
  const Term term = raft_.term();
  TRY(index, raft_.change(std::move(next)));
  touch();
  return wait_applied(index, term, deadline);
}

}  // namespace perdure::metadata
