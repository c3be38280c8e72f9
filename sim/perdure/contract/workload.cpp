#include "sim/perdure/contract/workload.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>

#include "sim/framework/network/network.h"
#include "sim/framework/world/choices.h"
#include "sim/framework/world/guests.h"
#include "sim/perdure/check/final_checks.h"
#include "sim/perdure/cluster/harness.h"
#include "sim/perdure/cluster/settling.h"
#include "sim/perdure/cluster/shard_view.h"
#include "sim/perdure/contract/alarms.h"
#include "sim/perdure/contract/cases.h"
#include "sim/perdure/workloads/requests.h"

namespace perdure::sim::contract {
namespace {

using std::chrono::seconds;

struct NamedCase {
  std::string_view name;
  Session::Case body = nullptr;
  int copies = 1;
};

constexpr auto cases_under_faults = std::to_array<NamedCase>({{"Service", check_service_settings},
                                                              {"Limit", check_limit_settings},
                                                              {"Rule", check_rule_settings},
                                                              {"Schedule", check_schedule_settings},
                                                              {"Kafka", check_kafka_settings}});
constexpr auto calm_cases = std::to_array<NamedCase>({{"Retries", check_retries, 4},
                                                      {"Timeouts", check_timeouts, 2},
                                                      {"Timers", check_timers},
                                                      {"Order", check_delayed_order},
                                                      {"Pause", check_invocation_pauses},
                                                      {"Flow", check_flow_pauses, 2},
                                                      {"Split", check_deployments},
                                                      {"Register", check_registration},
                                                      {"Burst", check_concurrent_registrations},
                                                      {"Retention", check_retention, 2},
                                                      {"State", check_state},
                                                      {"Actions", check_actions, 2},
                                                      {"Journal", check_journal},
                                                      {"Ticks", check_ticks},
                                                      {"Missing", check_missing_target},
                                                      {"Removed", check_removed_handler},
                                                      {"Hooks", check_hooks},
                                                      {"Labels", check_labels},
                                                      {"Repair", check_retry_in_place, 2},
                                                      {"Signals", check_signals},
                                                      {"Cancel", check_prompt_cancel},
                                                      {"Delivery", check_delivery},
                                                      {"Views", check_cluster_views}});

constexpr auto knobs_of_capacity = std::to_array<std::string_view>(
    {"invoker.bytes", "log.window_bytes", "log.window_records", "processor.pending_records_max"});

constexpr Rule can_clean_up = {"http_api.md#manage-invocations", "kill ends an invocation."};
constexpr Duration phase_poll = std::chrono::milliseconds(100);
constexpr Duration calm_cases_begin_within = seconds(1), reconnected_within = seconds(2);

constexpr Duration renewed_within = seconds(4);

// A node that is stopping still runs, but the others no longer use it.
bool are_all_healthy(const Fleet& fleet) {
  const auto sees_all_healthy = [](Host* host) {
    const ShardView shard = shards_on(*host).front();
    const auto is_healthy = [&shard](const membership::NodeEntry& node) {
      return node.state == membership::NodeState::gone || shard.state()->is_usable(node.id);
    };
    return shard.defects_of_nodes().empty() &&
           std::ranges::all_of(shard.state()->nodes().nodes, is_healthy);
  };
  return fleet.unformed().empty() && std::ranges::all_of(fleet.hosts(), sees_all_healthy);
}

// Removes what could keep the cluster busy.
void clean_up(Session& s) {
  const Json schedules = s.admin_ok("GET /schedules"),
             subscriptions = s.admin_ok("GET /subscriptions");
  for (const Json& each : schedules.at("schedules"))
    s.admin_ok("DELETE /schedules/" + each.at("name").get<std::string>());
  for (const Json& each : subscriptions.at("subscriptions"))
    s.admin_ok("DELETE /subscriptions/" + each.at("id").get<std::string>());
  const auto kill_all = [&s] {
    Json unfinished = s.rows("SELECT id FROM sys_invocation_status WHERE status != 'completed'");
    for (const Json& row : unfinished)
      s.admin("PATCH /invocations/" + row.at("id").get<std::string>() + "/kill");
    return unfinished;
  };
  s.eventually(can_clean_up, kill_all, Json::array());
}

class ContractWorkload final : public ClusterWorkload {
 public:
  explicit ContractWorkload(Coverage* coverage) : coverage_(coverage) {}

  std::optional<FeatureFaults> feature_faults() const override {
    return FeatureFaults{.lasts = seconds(6), .upgrades = false};
  }
  Duration heal_timeout() const override { return seconds(90); }

  void configure(Experiment& experiment, const FleetShape& shape, node::Options& options) override {
    Dice dice = experiment.dice("contract.options");
    options.protocol_v7 = true;
    // The cases must not wait for each other, as they would on a server at its limits.
    for (const std::string_view knob : knobs_of_capacity)
      CHECK(experiment.choices().force(fmt::format("knob.{}#0", knob), choice_positions - 1));
    options.concurrent_invocations_max = std::max(options.concurrent_invocations_max, 200U);
    if (dice.below(2) == 0) options.invocation_defaults.retry_max_attempts = dice.between(2, 8);
    options.kafka =
        &broker_.emplace(experiment.universe(), static_cast<std::int32_t>(dice.between(1, 3)),
                         [](const std::string&, const io::KafkaCommit&) {});
    setup_ = {.shape = shape, .options = options, .uses_scopes = dice.below(3) != 0};
  }

  void deploy(const SimulatedCluster& cluster) override {
    cluster_.emplace(cluster);
    setup_.nodes = cluster.fleet.names();
    // The client keeps the state of all cases.
    cluster.experiment.universe().helpers_trigger_faults = false;
    cluster.experiment.universe()
        .add_host({.name = "contract", .helper = true})
        .start(on_shard_0([this](io::World& world) { run(world); }));
  }

  bool is_deployed() const override { return phase_ > Phase::starting; }
  std::vector<std::string> helpers() const override { return {}; }
  void start() override { phase_ = Phase::faults; }
  void stop() override { phase_ = Phase::healing; }
  bool is_finished() const override { return phase_ == Phase::healed; }

  void check_end() override {
    Experiment& experiment = cluster_->experiment;
    Universe& universe = experiment.universe();
    // A cut that has healed holds back the frames of its connections until its planned end.
    universe.network().reset_connections_among(universe.hosts());
    (void)universe.run_until(universe.loop.now() + nanos(reconnected_within), [] { return false; });
    if (!stops_moving_replicas(experiment, cluster_->fleet) || !keeps_its_leaders()) return;
    phase_ = Phase::calm;
    const Alarms alarms(universe);
    if (!experiment.heal(cluster_->heal, [this] { return phase_ == Phase::done; })) return;
    alarms.check_counters();
    leaves_nothing_undone(experiment, cluster_->fleet.hosts(), &cluster_->timeline);
  }

 private:
  enum class Phase { starting, started, faults, healing, healed, calm, done };

  // A write that began on a slow disk keeps its duration, so it can outlast the faults.
  bool writes_a_checkpoint() const {
    for (Host* host : cluster_->fleet.hosts()) {
      for (const ShardView& shard : shards_on(*host)) {
        if (!shard.replicas() || shard.has_stopped()) continue;
        for (const auto& [number, replica] : shard.replicas()->all()) {
          if (replica->partition() != nullptr && replica->partition()->dirt().running) return true;
        }
      }
    }
    return false;
  }

  // A node that was sick has a time of probation, and leaders then renew their loglets.
  bool keeps_its_leaders() {
    Universe& universe = cluster_->experiment.universe();
    Nanos changed_at = universe.loop.now();
    std::uint64_t changes = 0;
    return comes_to_be(cluster_->experiment, 2 * rest_at_most, "liveness.at-rest", [&] {
      for (Host* node : cluster_->fleet.hosts()) {
        if (!node->up()) node->restart();  // A planned stop has outlasted the faults.
      }
      const std::uint64_t before =
          std::exchange(changes, universe.recorder.hits("processor.leader.ended"));
      if (before != changes || !are_all_healthy(cluster_->fleet)) changed_at = universe.loop.now();
      if (writes_a_checkpoint()) return "a checkpoint is being written";
      return universe.loop.now() < changed_at + nanos(renewed_within)
                 ? "leaders change, or a node is sick"
                 : "";
    });
  }

  void run(io::World& world) {
    Endpoint endpoint(world, coverage_);
    const auto pause = [&world] {
      return world.fibers.sleep_until(world.fibers.now() + phase_poll);
    };
    Result<Answered> document = fail(Code::not_found, "");
    while (!document || document->status != 200) {
      (void)pause();
      document =
          ask(world,
              {.authority = setup_.nodes.front() + ":9070", .method = "GET", .target = "/openapi"},
              world.fibers.now() + seconds(1));
    }
    ApiDocument api(Json::parse(document->body), coverage_);
    Universe& universe = cluster_->experiment.universe();
    const Surroundings around = {world, universe, setup_, endpoint, *broker_, &api};
    Dice dice = universe.dice("contract.cases");
    io::Group cases(world.fibers);
    const auto start_case = [&](const NamedCase& each, bool is_calm, Duration delay) {
      cases.start(
          "contract.case",
          [&, each, is_calm, delay, name = fmt::format("{}{}", each.name, ++cases_)] {
            if (world.fibers.sleep_until(world.fibers.now() + delay))
              Session::run(each.body, around, name, is_calm);
          },
          io::Stack::large);
    };

    for (phase_ = Phase::started; phase_ < Phase::healing; (void)pause()) {
      if (phase_ == Phase::faults && cases.size() < 2 && dice.below(4) == 0)
        start_case(cases_under_faults[dice.below(cases_under_faults.size())], false, Duration());
    }
    cases.join();
    for (phase_ = Phase::healed; phase_ < Phase::calm;) (void)pause();
    const auto soon = [&dice] { return Duration(dice.below(nanos(calm_cases_begin_within))); };
    for (const NamedCase& each : cases_under_faults) start_case(each, true, soon());
    for (const NamedCase& each : calm_cases) {
      for (int copy = 0; copy < each.copies; ++copy) start_case(each, true, soon());
    }
    cases.join();
    Session::run(check_pruning, around, "Prune", true);
    Session::run(clean_up, around, "CleanUp", true);
    phase_ = Phase::done;
    (void)world.fibers.sleep_until(io::never);  // The endpoint must outlive its exchanges.
  }

  Coverage* const coverage_;
  std::optional<SimulatedCluster> cluster_;
  std::optional<Broker> broker_;
  Setup setup_;
  Phase phase_ = Phase::starting;
  int cases_ = 0;
};

}  // namespace

Verdict run_contract(const Config& config) {
  ContractWorkload workload(nullptr);
  return run_on_cluster(config, workload);
}

Verdict run_contract(const Config& config, Coverage& coverage) {
  ContractWorkload workload(&coverage);
  return run_on_cluster(config, workload);
}

}  // namespace perdure::sim::contract
