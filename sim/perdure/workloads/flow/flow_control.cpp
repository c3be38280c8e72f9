#include "sim/perdure/workloads/flow/flow_control.h"

#include <fmt/format.h>

#include <functional>
#include <optional>

#include "sim/perdure/check/at_rest.h"
#include "sim/perdure/cluster/harness.h"
#include "sim/perdure/cluster/shard_view.h"
#include "sim/perdure/workloads/flow/flow_workload.h"

namespace perdure::sim {
namespace {

// Longer than the minute for which a leader may sleep before it erases a rate counter.
constexpr Duration flow_rest_timeout = std::chrono::seconds(90);

std::string flow_held_by(const Fleet& fleet) {
  for (Host* const host : fleet.hosts()) {
    if (std::string held = held_at_rest(*host); !held.empty()) return held;
    for (const ShardView& shard : shards_on(*host)) {
      const processor::Handlers::FlowLoad load = shard.flow_load();
      if (load.waiting + load.lanes + load.slots + load.permit_requests == 0) continue;
      return fmt::format("{} counts {} waiting invocations, {} lanes, {} slots and {} requests",
                         host->name(), load.waiting, load.lanes, load.slots, load.permit_requests);
    }
  }
  return "";
}

void expect_nothing_left(Experiment& experiment, std::string check,
                         const std::function<std::string()>& left) {
  Loop& loop = experiment.universe().loop;
  const Nanos deadline = loop.now() + nanos(flow_rest_timeout);
  while (!loop.stopped() && !left().empty()) {
    if (loop.now() >= deadline) {
      return experiment.report({.check = std::move(check), .subject = "flow", .detail = left()});
    }
    loop.run(loop.now() + 250 * millisecond);
  }
}

class FlowScenario final : public ClusterWorkload {
 public:
  // The oldest release refuses limits, so there are no upgrades.
  std::optional<FeatureFaults> feature_faults() const override {
    return FeatureFaults{.lasts = std::chrono::seconds(25),
                         .crash_marks = {"processor.leader.announced", "invoker.attempt.started",
                                         "processor.outbox.delayed", "node.checkpoint.done"},
                         .upgrades = false};
  }
  Duration heal_timeout() const override { return std::chrono::seconds(400); }
  void configure(Experiment&, const FleetShape&, node::Options&) override {}
  void deploy(const SimulatedCluster& cluster) override {
    cluster_.emplace(cluster);
    tenants_.emplace(cluster.experiment, cluster.replicas, cluster.fleet.hosts(),
                     FlowWorkload::Use::alone);
  }
  bool is_deployed() const override { return true; }
  void start() override {
    Experiment& experiment = cluster_->experiment;
    experiment.have_fair_weather(true);
    tenants_->start();
    experiment.heal(cluster_->heal, [this] { return tenants_->is_set_up(); });
    experiment.have_fair_weather(false);
  }
  std::vector<std::string> helpers() const override { return {std::string(gates_host)}; }
  void stop() override { tenants_->stop(); }
  bool is_finished() const override { return tenants_->finished(); }
  void check_end() override {
    Experiment& experiment = cluster_->experiment;
    expect_nothing_left(experiment, "debt-remains", [this] { return tenants_->leftover(); });
    expect_nothing_left(experiment, "memory-remains",
                        [this] { return flow_held_by(cluster_->fleet); });
  }

 private:
  std::optional<SimulatedCluster> cluster_;
  std::optional<FlowWorkload> tenants_;
};

}  // namespace

Verdict flow_control(const Config& config) {
  FlowScenario scenario;
  return run_on_cluster(config, scenario);
}

}  // namespace perdure::sim
