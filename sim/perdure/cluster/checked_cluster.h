// The nodes of one simulated cluster, with the checks that hold under any workload. Every scenario
// gets its cluster from here, most of them through run_on_cluster() in harness.h.
#pragma once

#include <optional>

#include "sim/framework/scenario.h"
#include "sim/perdure/check/observers.h"
#include "sim/perdure/cluster/fleet.h"
#include "sim/perdure/model/leader_rules.h"
#include "sim/perdure/model/timeline.h"

namespace perdure::sim {

// The replicas, the reference model and the metadata group are always checked.
struct ClusterChecks {
  // Follows each invocation, and inspects the nodes' memory at drawn times, which adds events.
  bool invocations = true;
  // This check sees all hosts of a run, so it cannot be used beside a second running cluster.
  bool epochs = true;
};

// The experiment must end first, because its fibers use the checks.
class CheckedCluster {
 public:
  CheckedCluster(Experiment& experiment, FleetShape shape, ClusterChecks checks = {});
  // The same, and start().
  CheckedCluster(Experiment& experiment, FleetShape shape, ClusterChecks checks,
                 const node::Options& options, const Fleet::Prepare& prepare);
  CheckedCluster(const CheckedCluster&) = delete;
  CheckedCluster& operator=(const CheckedCluster&) = delete;

  void start(const node::Options& options, const Fleet::Prepare& prepare = {});
  // The cluster is lost for good. Later events are those of another, so it reports nothing more.
  void abandon() { is_abandoned_ = true; }
  bool is_abandoned() const { return is_abandoned_; }
  // The host's present volume has a metadata group of its own.
  void ignore_raft_member_on(const Host& host);

  const FleetShape& shape() const { return shape_; }
  const Fleet& fleet() const { return fleet_.value(); }  // after start()
  Replicas& replicas() { return replicas_; }
  Timeline& timeline() { return timeline_.value(); }  // with ClusterChecks::invocations
  const Epochs& epochs() const { return epochs_; }
  const RaftGroup& metadata_group() const { return group_; }

 private:
  Experiment& experiment_;
  const FleetShape shape_;
  bool is_abandoned_ = false;
  const History::Report report_;
  Epochs epochs_;
  Replicas replicas_;
  RaftGroup group_;
  std::optional<Timeline> timeline_;
  std::optional<LeaderRules> leaders_;
  std::optional<Fleet> fleet_;
};

}  // namespace perdure::sim
