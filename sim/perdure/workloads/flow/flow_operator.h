// The operator of the flow workload. It sets limits, changes them, pauses and resumes services,
// deployments and queues, and cancels, kills, pauses and resumes invocations, most of which wait.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "sim/framework/scenario.h"
#include "sim/perdure/workloads/flow/flow_checker.h"
#include "sim/perdure/workloads/flow/flow_client.h"

namespace perdure::sim {

class FlowOperator {
 public:
  // A rule for every scope would hold back other workloads, so it is set only if `is_alone`.
  FlowOperator(Experiment& experiment, LimitHistory& limits, const FlowChecker& records,
               bool is_alone);

  // Registers the handlers and sets the first limits. Returns false if the run is over.
  bool set_up(FlowClient& client);
  void operate_until(FlowClient& client, const bool& stop);
  // Makes one try to end each pause in the schema, and that of each paused invocation.
  void resume_all(FlowClient& client);
  // The same for a restored cluster, about whose invocations nothing is known.
  bool resume_restored(FlowClient& client);

 private:
  struct Change {
    std::string method, target, body;
  };
  std::vector<FlowCounter> subjects() const;
  std::string draw_limits(FlowClient& client, const FlowCounter& subject) const;
  Change setting_of(FlowClient& client, const FlowCounter& subject) const;
  void change_limit(FlowClient& client);
  void pause_for_a_while(FlowClient& client);
  void intervene(FlowClient& client);
  std::optional<wire::InvocationId> draw_live(FlowClient& client) const;
  std::string deployment() const;

  Experiment& experiment_;
  LimitHistory& limits_;
  const FlowChecker& records_;
  const bool is_alone_;
  // Each is a percentage: of the subjects that get a limit, and of the limits that have a rate.
  std::uint64_t rules_ = 0, cluster_limits_ = 0, rates_ = 0;
  std::uint64_t concurrency_max_ = 0;
  Duration change_gap_, pause_gap_, intervention_gap_;  // the longest; 0: never
  std::set<wire::InvocationId> ever_paused_;
};

}  // namespace perdure::sim
