// Runs a workload on a cluster of any shape, under every kind of fault.
//
//     form ─► faults, lost disks, an operator ─► heal ─► one failover ─► repairs ─► final checks
//                                            └─► all nodes are lost ─► restore ─► heal ─► ...
//
// In some seeds the faults end early, but for one that lasts (check/liveness.h).
// The harness checks what holds for any workload: the log, the replicas, the model, the leaders.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "sim/framework/scenario.h"
#include "sim/perdure/cluster/fleet.h"
#include "sim/perdure/model/timeline.h"

namespace perdure::sim {

struct SimulatedCluster {
  Experiment& experiment;
  const FleetShape& shape;
  const Fleet& fleet;
  Replicas& replicas;
  Timeline& timeline;
  Duration heal;  // the time for all work to finish once the faults have stopped
};

// A scenario for one feature runs under the swarm's faults alone: no disk is lost, there is no
// operator or backup, and only the fault drill follows.
struct FeatureFaults {
  Duration lasts = std::chrono::seconds(30);
  std::vector<std::string> crash_marks = {};  // where a crash is most likely to show a bug
  std::set<faults::Kind> excluded = {};
  bool upgrades = true;  // whether some seeds start with an earlier release
};

// The harness calls these between events, in this order. It stops at the first finding.
class ClusterWorkload {
 public:
  virtual ~ClusterWorkload() = default;

  virtual std::optional<FeatureFaults> feature_faults() const { return std::nullopt; }
  virtual Duration heal_timeout() const = 0;  // unless a scenario file sets it
  virtual void configure(Experiment& experiment, const FleetShape& shape,
                         node::Options& options) = 0;
  // The nodes are starting. Without feature_faults(), one of the handlers must be Echo/echo.
  virtual void deploy(const SimulatedCluster& cluster) = 0;
  virtual bool is_deployed() const = 0;
  virtual void start() = 0;
  virtual std::vector<std::string> helpers() const = 0;  // its hosts that faults may hit
  // If it can move, some seeds with backups replace the cluster by a restored one. The inherited
  // records reach the observers of `restored` after this call.
  virtual bool can_move() const { return false; }
  virtual void move_to(const SimulatedCluster& /*restored*/) { UNREACHABLE(); }
  // Takes its clients and handlers down before such a move, so that the cluster comes to rest.
  virtual void abandon() { UNREACHABLE(); }
  virtual void stop() = 0;
  virtual bool is_finished() const = 0;
  // Whether no invocation runs or waits once it has finished. The nodes must then give back all
  // that they took (check/resources.h).
  virtual bool ends_all_work() const { return false; }
  virtual void check_end() = 0;  // see final_checks.h
};

// All fibers have ended when this returns.
Verdict run_on_cluster(const Config& config, ClusterWorkload& workload);

}  // namespace perdure::sim
