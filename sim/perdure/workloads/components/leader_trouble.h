// sim/perdure/workloads/components/leader_trouble.h
//
// What befalls whoever leads a Raft group, because that is where the group can be hurt: chance
// that knows nobody hits the leader once in five times, and his successor hardly ever.
//
//     cut off      the others do not hear him, or he does not hear them; clients reach him still;
//                  his disk may stand still as long, and longer
//     in company   one of the others is cut off with him
//     struck dumb  his process stands still for a while, or ends, or ends with its next turn
//     all in vain  nobody gets his entries, nor those of his successors (raft_post.h)
//
// Meanwhile one of them all may die in the moment in which it promises something.
//
// Lengths are some election timeouts: as long as it takes until somebody else may lead.
#pragma once

#include <string>
#include <vector>

#include "sim/framework/world/universe.h"
#include "sim/perdure/check/raft_rules.h"
#include "sim/perdure/workloads/components/raft_post.h"

namespace perdure::sim {

class LeaderTrouble {
 public:
  // All of them outlive the run.
  LeaderTrouble(Universe& universe, const RaftRules& rules, RaftPost& post,
                Duration election_timeout)
      : universe_(universe),
        rules_(rules),
        post_(post),
        timeout_(nanos(election_timeout)),
        dice_(universe.dice("raft.trouble")) {}

  // At chosen times, `every` so often on the average, until end().
  void begin(Duration every);
  void end();
  // In fair weather: while one of the others does not hear him he must lead on.  Then he falls
  // silent and all others notice at once, or he hears nobody while all hear him; and one of them
  // must lead soon.  False: it was not so, and
  // that has been reported.
  bool drill();

 private:
  void befall();
  void cut_off(Host& leader);
  void stop(Host& leader);
  void stop_as_it_promises();
  bool all_hold_all() const;
  bool leads_later_than(Term) const;
  bool settles();
  bool leads_on_unheard_by_one();
  bool is_replaced();

  Universe& universe_;
  const RaftRules& rules_;
  RaftPost& post_;
  const Nanos timeout_;
  Dice dice_;
  Nanos every_ = 0;
};

}  // namespace perdure::sim
