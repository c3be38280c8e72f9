// sim/tools/service_test/runner.h
//
// Runs schedules against live endpoints, each in a process of its own, so that a crash of the
// simulator costs one run.
#pragma once

#include <cstdint>
#include <vector>

#include "sim/tools/service_test/endpoint.h"
#include "sim/tools/service_test/recording.h"

namespace perdure::sim::service_test {

class Runner {
 public:
  // With a command, each job gets its own endpoint. Errors: invalid for a wrong option or name,
  // failed for an endpoint that does not work.
  static Result<Runner> open(const EndpointOptions& options, Workload workload, std::uint32_t jobs);

  const Endpoint& endpoint() const { return endpoints_.front(); }
  const Workload& workload() const { return workload_; }

  // Whether each run gets a newly started endpoint. It can be set only if the endpoint can restart.
  bool isolated() const { return isolated_; }
  void isolate(bool isolated) { isolated_ = isolated; }
  Result<void> restart();  // all endpoints, now

  // Runs as many schedules at once as there are jobs. A recording of a run that passed has no
  // responses. Error: failed, if the endpoint or the simulator broke, so that no verdict exists.
  Result<std::vector<Recording>> run_all(const std::vector<Plan>& schedules);
  Result<Recording> run(const Plan& schedule);

 private:
  Workload workload_;
  std::vector<Endpoint> endpoints_;
  std::vector<bool> used_;  // since its last start, by endpoint
  bool isolated_ = false;
};

}  // namespace perdure::sim::service_test
