#include "sim/perdure/cluster/checked_cluster.h"

#include <memory>
#include <utility>

#include "sim/perdure/cluster/close_trace.h"
#include "sim/perdure/cluster/diagnosis.h"
#include "sim/perdure/cluster/serving.h"

namespace perdure::sim {

CheckedCluster::CheckedCluster(Experiment& experiment, FleetShape shape, ClusterChecks checks)
    : experiment_(experiment),
      shape_(std::move(shape)),
      report_([this](Finding finding) {
        if (!is_abandoned_) experiment_.report(std::move(finding));
      }),
      epochs_(report_),
      replicas_(experiment.universe(), report_, shape_.copies),
      group_(report_) {
  Universe& universe = experiment.universe();
  if (checks.invocations) leaders_.emplace(universe, timeline_.emplace(universe, replicas_));
  if (checks.epochs) epochs_.attach(universe.recorder);
}

CheckedCluster::CheckedCluster(Experiment& experiment, FleetShape shape, ClusterChecks checks,
                               const node::Options& options, const Fleet::Prepare& prepare)
    : CheckedCluster(experiment, std::move(shape), checks) {
  start(options, prepare);
}

void CheckedCluster::start(const node::Options& options, const Fleet::Prepare& prepare) {
  CHECK(!fleet_);
  fleet_.emplace(experiment_, shape_, options, replicas_, group_, prepare);
  const auto events = std::make_shared<PartitionEvents>(experiment_.universe().recorder);
  experiment_.add_diagnosis([this, events](Finding& finding) {
    if (!is_abandoned_)
      diagnose_cluster(finding, fleet_->hosts(), timeline_ ? &*timeline_ : nullptr, *events);
  });
  if (!leaders_) return;
  for (Host* host : fleet_->hosts()) keep_looking_inside(experiment_.universe(), *host, &*leaders_);
}

void CheckedCluster::ignore_raft_member_on(const Host& host) {
  group_.ignore(raft_member_name(host));
}

}  // namespace perdure::sim
