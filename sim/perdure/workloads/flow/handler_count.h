// Checks flow control by what the handlers see.
//
//     flow-limit    more invocations worked at once than a concurrency limit allows
//     flow-paused   an attempt began for an invocation that has been paused since it was created
//
// A deposed leader's attempt, or one of a killed invocation, may still work at the handler. So a
// piece of work counts only once its result is in the journal: the invocation had its slot then,
// and has had it since before the work began. That makes the count exact under every fault.
#pragma once

#include <map>
#include <set>
#include <vector>

#include "sim/perdure/workloads/flow/flow_checker.h"

namespace perdure::sim {

class HandlerCount {
 public:
  HandlerCount(Universe& universe, LimitHistory& limits, const FlowChecker& records)
      : universe_(universe), limits_(limits), records_(records) {}

  void attempt_began(const wire::InvocationId& id);
  // A piece of work may be reported again by each attempt that replays it.
  void worked(const wire::InvocationId& id, Nanos from, Nanos until);

 private:
  struct Work {
    Nanos from = 0, until = 0;
    wire::InvocationId id;
    friend auto operator<=>(const Work&, const Work&) = default;
  };

  void check_at(const FlowCounter& counter, const std::vector<Work>& overlapping, Nanos time);

  Universe& universe_;
  LimitHistory& limits_;
  const FlowChecker& records_;
  std::map<FlowCounter, std::set<Work>> work_;
};

}  // namespace perdure::sim
