// sim/perdure/check/raft_rules.h
//
// Sees the members of a Raft group themselves: how each stands, what it hears and what it says.
// A rule of the paper that is broken is reported where it is broken.  Before a client suffers
// from it two more accidents must come, which most seeds do not bring.
//
//     raft-terms     who hears of a higher term is in it; terms and commits never go back  RAFT-7
//     raft-votes     one vote a term, and for nobody who lacks what the voter has; nobody
//                    leads without a majority's votes, or begins a term unless a majority
//                    would vote for it, or a leader has appointed it                       RAFT-8
//     raft-commit    by a leader, on a majority's disks, by an entry of its own term       RAFT-9
//     raft-follower  agrees to what the leader has, and cuts off only what contradicts it  RAFT-10
//     raft-members   one voter at a time, and what came before it is committed             RAFT-11
//     raft-nonsense  nobody is told what he takes for something that no member would say
//
// Also raft-election-safety, raft-leader-completeness and raft-state-machine, which
// raft_history.h sees in traces, of what is committed and not applied yet.
//
// No disk of a member may be lost: who forgets its votes has broken no rule then.
#pragma once

#include <map>
#include <set>
#include <string_view>
#include <tuple>
#include <utility>

#include "engine/raft/raft.h"
#include "sim/perdure/check/history.h"

namespace perdure::sim {

// It is an append with an entry that is not the one which that member has in its place.
bool contradicts(const raft::Envelope&, const raft::Raft&);

class RaftRules {
 public:
  explicit RaftRules(History::Report report) : report_(std::move(report)) {}

  // A process of the member: its Raft is looked at until ends().
  void begins(NodeId, const raft::Raft&);
  void ends(NodeId node) { members_.erase(node); }
  // Before and after a message is handed to it, and before one leaves.
  void hears(NodeId, const raft::Envelope&);
  void heard(NodeId, const raft::Envelope&);
  void says(NodeId, const raft::Envelope&);
  // At any other time; of who has not begun yet nothing is known.
  void looks(NodeId node) {
    if (members_.contains(node)) look_at(node);
  }
  // Who leads in the highest term, of those who are up; nullptr when nobody does.
  const raft::Raft* leader() const;
  std::optional<NodeId> leading() const;
  void fail(std::string_view check, NodeId, std::string detail) const;
  std::string show() const;  // how each stands, a line for each

 private:
  struct Member {
    const raft::Raft* raft;
    // As it stood when it was looked at last.
    Term term;
    raft::Role role = raft::Role::follower;
    Index commit, configured_at;
    raft::Configuration configuration;
    // Before the message that it is hearing.
    Index last, durable;
    bool contradicted = false, appointed = false;
  };
  struct Committed {
    Term term;
    Term by;  // of the leader that did it
  };
  using Ballots = std::map<std::pair<Term, NodeId>, std::set<NodeId>>;  // for whom, by whom

  void look_at(NodeId);
  void look_at_campaign(NodeId, const Member&);
  void look_at_leader(NodeId, const Member&);
  void look_at_commit(NodeId, const Member&);
  bool is_on_majority(NodeId leader, const raft::Configuration&, Index) const;
  void votes(NodeId, Term, NodeId candidate);
  void agrees(NodeId, Term, const raft::AppendReply&);

  const History::Report report_;
  std::map<NodeId, Member> members_;
  std::map<Term, NodeId> leaders_;
  std::map<std::pair<Term, NodeId>, NodeId> voted_;      // by whom, for whom
  std::set<std::tuple<Term, NodeId, NodeId>> may_vote_;  // the voter, for whom
  Ballots would_vote_, have_voted_;
  std::map<std::pair<Term, NodeId>, Index> holds_;  // said to be durable
  std::map<Index, Committed> committed_;
};

}  // namespace perdure::sim
