#include "sim/perdure/workloads/scripts/cluster.h"

#include <optional>

#include "sim/perdure/check/history_export.h"
#include "sim/perdure/cluster/harness.h"
#include "sim/perdure/cluster/serving.h"
#include "sim/perdure/workloads/flow/flow_workload.h"
#include "sim/perdure/workloads/schedule_client.h"
#include "sim/perdure/workloads/scripts/topic_workload.h"

namespace perdure::sim {
namespace {

std::vector<std::string> ingress_of(const Fleet& fleet) {
  std::vector<std::string> ingress;
  for (const std::string& name : fleet.names()) ingress.push_back(name + ":8080");
  return ingress;
}

// The scripted workloads side by side, each with services of its own.
class ScriptedWorkloads final : public ClusterWorkload {
 public:
  const History& history() const { return history_; }

  Duration heal_timeout() const override { return std::chrono::seconds(180); }

  void configure(Experiment& experiment, const FleetShape& shape, node::Options& options) override {
    if (shape.upgraded_in.empty()) topics_.enable_sometimes(experiment, options);
  }

  void deploy(const SimulatedCluster& cluster) override {
    cluster_.emplace(cluster);
    journals_.set_clock([&loop = cluster.experiment.universe().loop] { return loop.now(); });
    journals_.forward_to(cluster.timeline);
    add_handlers(cluster.experiment, journals_, cluster.fleet.names(), is_registered_);
  }

  bool is_deployed() const override { return is_registered_; }

  void start() override {
    Experiment& experiment = cluster_->experiment;
    const Fleet& fleet = cluster_->fleet;
    const bool upgrades = !cluster_->shape.upgraded_in.empty();
    clients_.emplace(experiment, draw_workload(experiment, {.ingress = ingress_of(fleet)}),
                     history_, journals_);
    tour_.emplace(experiment,
                  tour_options(experiment, {.nodes = fleet.names(), .has_older_release = upgrades}),
                  history_, journals_);
    races_.emplace(experiment, cluster_->timeline, fleet.names());
    schedules_.emplace(experiment);
    flow_.emplace(experiment, cluster_->replicas, fleet.hosts(),
                  upgrades ? FlowWorkload::Use::never : FlowWorkload::Use::sometimes);
    clients_->start();
    tour_->start();
    races_->start();
    schedules_->start(fleet.names());
    topics_.start(cluster_->replicas, fleet.names());
    flow_->start();
  }

  std::vector<std::string> helpers() const override { return {"handlers", "client1"}; }

  void stop() override {
    races_->stop();
    flow_->stop();
    schedules_->finish(cluster_->fleet.names());
    topics_.finish(cluster_->fleet.names());
  }

  bool is_finished() const override {
    return clients_->finished() && tour_->finished() && races_->finished() && flow_->finished() &&
           schedules_->finished() && topics_.finished();
  }

  void check_end() override {
    judge_the_end(cluster_->experiment, cluster_->fleet.hosts(), cluster_->heal, history_,
                  *clients_, *tour_, &cluster_->timeline, &*races_);
  }

 private:
  std::optional<SimulatedCluster> cluster_;
  const History::Report report_ = [this](Finding finding) {
    cluster_->experiment.report(std::move(finding));
  };
  History history_{report_};
  Journals journals_{report_};
  bool is_registered_ = false;
  TopicWorkload topics_;
  std::optional<Workload> clients_;
  std::optional<Tour> tour_;
  std::optional<RaceWorkload> races_;
  std::optional<BackgroundSchedules> schedules_;
  std::optional<FlowWorkload> flow_;
};

}  // namespace

Verdict cluster(const Config& config) {
  ScriptedWorkloads workloads;
  Verdict verdict = run_on_cluster(config, workloads);
  const History& history = workloads.history();
  if (config.history) *config.history = json_lines(history.operations(), history.final_reads());
  return verdict;
}

}  // namespace perdure::sim
