// sim/perdure/model/leader_rules.h
//
// Compares what a leader does with what the log says that it should do.  A failover derives all
// work again, so a lost wake-up must be seen while that leader still leads.
//
//     leader-follows-log   an attempt runs only for an invocation that is running, and the invoker
//                          knows every invocation that is
#pragma once

#include <map>
#include <tuple>

#include "sim/framework/world/host.h"
#include "sim/perdure/model/timeline.h"

namespace perdure::sim {

class LeaderRules {
 public:
  LeaderRules(Universe& universe, Timeline& timeline) : universe_(universe), timeline_(timeline) {}

  // Between events only.  The host was started with node_guest().
  void check(Host& host);

 private:
  // A leader that steps down forgets invocations shortly before it stops leading.  So one counts as
  // lost only if the leader goes on applying records for seconds.
  struct Suspicion {
    Nanos seen_at = 0;
    Lsn applied;
    std::uint32_t times = 0;
  };
  using Subject = std::tuple<wire::InvocationId, Epoch, Lsn>;  // running since that LSN

  void report(const Host& host, const wire::InvocationId& id, std::string_view what);

  Universe& universe_;
  Timeline& timeline_;
  std::map<Subject, Suspicion> suspicions_;
};

}  // namespace perdure::sim
