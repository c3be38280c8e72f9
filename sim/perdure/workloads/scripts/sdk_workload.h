// sim/perdure/workloads/scripts/sdk_workload.h
//
// Runs clients against a simulated cluster whose services are written with the C++ SDK:
//
//     register the services ──► start(), under faults ──► start_final_reads() ──► check()
//
// Each phase ends when its clients have returned.  A client that never returns is reported as
// liveness.stuck.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "engine/io/http.h"
#include "engine/io/world.h"
#include "sdk/sdk.h"
#include "sim/framework/scenario.h"
#include "sim/perdure/cluster/fleet.h"

namespace perdure::sim {

class SdkWorkload {
 public:
  virtual ~SdkWorkload() = default;

  // Call this once.  The run has no faults of the kinds in `excluded`.
  Verdict run(const Config& config, std::vector<sdk::Service> (*services)(),
              std::set<faults::Kind> excluded = {});

 protected:
  virtual void configure(node::Options& /*options*/) {}  // before the nodes start
  virtual void start() = 0;
  virtual void start_final_reads() = 0;
  virtual std::optional<Finding> check() const { return std::nullopt; }

  Experiment& experiment() { return *experiment_; }
  Nanos now() { return experiment().universe().loop.now(); }
  const std::vector<Host*>& hosts() const { return hosts_; }  // of the nodes
  bool has_older_release() const { return !shape_.upgraded_in.empty(); }
  // Runs `client` on a new host.
  void run_on(std::string host, std::function<void(io::World&)> client);
  // Sleeps for a random time.  False: the run is over.
  static bool pause(io::World& world, Duration longest);
  // The body of a 2xx response from a node drawn at random.
  std::optional<std::string> post(io::World& world, int port, std::string target,
                                  io::Headers headers = {}, std::string body = {});

 private:
  class InHarness;
  void register_services();

  Experiment* experiment_ = nullptr;  // during run()
  FleetShape shape_;
  std::vector<std::string> nodes_;
  std::vector<Host*> hosts_;
  std::uint64_t running_ = 0;  // clients
};

}  // namespace perdure::sim
