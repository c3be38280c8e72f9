// Clients that invoke limited services in several scopes, while an operator changes the limits:
//
//     set up ──► clients and operator, under faults ──► stop() ──► all invocations end ──► probes
//
// flow_checker.h checks the records, handler_count.h the handlers, and flow_probes.h the cluster
// after the faults. An invocation that never ends is reported as liveness.stuck.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "sim/framework/scenario.h"
#include "sim/perdure/workloads/flow/flow_operator.h"
#include "sim/perdure/workloads/flow/gate_handlers.h"

namespace perdure::sim {

class FlowWorkload {
 public:
  enum class Use {
    never,      // as in a cluster whose nodes run an older release
    sometimes,  // beside other workloads: in a share of the seeds, or with the setting `limit.flow`
    alone
  };
  FlowWorkload(Experiment& experiment, Replicas& replicas, std::vector<Host*> nodes, Use use);

  void start();
  bool is_set_up() const { return is_set_up_; }
  void stop() { is_stopping_ = true; }
  // After stop(): every invocation has ended, and the probes have passed.
  bool finished() const { return running_ == 0; }
  // Once finished: describes a flow row that is left; empty if there is none.
  std::string leftover() const { return records_.leftover(); }

  // A restore takes invocations back in time, so this ends the checks of records and handlers.
  void forget_history();
  // Awaits every request on the restored nodes and runs the probes there, until finished().
  // Between events only.
  void audit_restored(std::vector<Host*> nodes);

 private:
  wire::Target draw_target(FlowClient& client) const;
  void run_clients(FlowClient& client);
  bool submit(FlowClient& client, wire::Target target, std::string steps);
  void run_with_resumes(FlowClient& client, const std::function<bool()>& body);
  bool run_probes(FlowClient& client);
  void run_audit(FlowClient& client);

  Experiment& experiment_;
  Replicas& replicas_;
  std::vector<Host*> nodes_;
  const bool is_alone_;
  LimitHistory limits_;
  FlowChecker records_;
  HandlerCount count_;
  Gates gates_;
  std::optional<FlowOperator> operator_;  // absent: this workload does not run
  std::uint64_t operations_ = 0, backlog_ = 0, callers_percent_ = 0;
  Duration gap_;
  std::vector<GateRequest> requests_;
  std::uint32_t running_ = 0;
  bool is_set_up_ = false, is_stopping_ = false, is_restored_ = false;
};

}  // namespace perdure::sim
