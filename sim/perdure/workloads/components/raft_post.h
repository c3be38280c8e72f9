// sim/perdure/workloads/components/raft_post.h
//
// Carries what the members of a Raft group say to each other, and knows what it means.  It does
// nothing that the paper does not allow, but does it in the moments in which it hurts: a network
// that knows only bytes meets those once in thousands of runs.
//
//     loses appends   for a spell, while votes pass: leader after leader is elected and writes
//                     what nobody else gets, so that logs differ as in figures 7 and 8
//     echoes          who has just become something else hears again what he heard long ago,
//                     also in an earlier life
//     hints lower     who refuses an append may name any earlier entry to go on from (§5.3), so
//                     that a leader sends what ends before the place where two logs part
//     kills           who is contradicted dies with his log half written over
//
// Not here   what befalls whoever leads: leader_trouble.h
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "engine/raft/raft.h"
#include "sim/framework/world/universe.h"

namespace perdure::sim {

class RaftPost {
 public:
  explicit RaftPost(Universe& universe) : universe_(universe), dice_(universe.dice("raft.post")) {}

  // Before and afterwards it carries everything as it is.  Each trick is in or out by a coin.
  void begin();
  void end() { tricks_ = {}, appends_lost_until_ = 0; }
  void lose_appends(Nanos lasts);

  // False: it is lost.  True: it goes, as it stands now.
  bool carries(const raft::Raft& sender, raft::Envelope&);
  // Before a message is handed to that member.
  void brings(Host&, const raft::Raft& receiver, const raft::Envelope&);
  // After it: what else the member is to hear.  `changed`: its role or term has, by that message.
  std::vector<raft::Envelope> echoes(NodeId to, bool changed);

 private:
  struct Tricks {
    bool echoes = false, hints = false, kills = false;
  };

  Universe& universe_;
  Dice dice_;
  Tricks tricks_;
  Nanos appends_lost_until_ = 0;
  // By receiver, and by kind, or heartbeats would be all that is remembered.
  std::map<NodeId, std::map<std::size_t, std::vector<raft::Envelope>>> heard_;
};

}  // namespace perdure::sim
