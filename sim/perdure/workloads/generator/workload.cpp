#include "sim/perdure/workloads/generator/workload.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <ranges>

#include "engine/io/fibers.h"
#include "sim/framework/world/guests.h"
#include "sim/perdure/check/final_checks.h"
#include "sim/perdure/cluster/serving.h"
#include "sim/perdure/cluster/shard_view.h"
#include "sim/perdure/workloads/flow/flow_checker.h"
#include "sim/perdure/workloads/generator/client.h"
#include "sim/perdure/workloads/generator/draw.h"
#include "sim/perdure/workloads/generator/endpoint.h"
#include "sim/perdure/workloads/generator/teams.h"

namespace perdure::sim::generator {
namespace {

constexpr Duration poll_interval = std::chrono::milliseconds(250);
// Invocations that wait for each other under two limits go on only when one of them is suspended.
constexpr std::chrono::milliseconds inactivity_timeout_max(5000);
// A restored cluster gets the first operations again, which meet the results that it has inherited.
constexpr std::ptrdiff_t operations_after_restore = 25;

// An old release refuses to register them.
void remove_eager_keys(Application& application) {
  for (text::Service& service : *application.mutable_service()) {
    service.mutable_options()->clear_eager_key();
    for (text::Handler& handler : *service.mutable_handler())
      handler.mutable_options()->clear_eager_key();
  }
}

class GeneratedWorkload final : public ClusterWorkload {
 public:
  // Hundreds of invocations may be queued for one object when the faults end.
  Duration heal_timeout() const override { return std::chrono::minutes(15); }

  void configure(Experiment& experiment, const FleetShape& shape, node::Options& options) override {
    const Duration span = experiment.setting_ms("time.chaos_ms", chaos_of_servers(experiment));
    Application drawn =
        draw_application(experiment.universe().dice("generator"), span, &experiment.choices());
    if (!shape.upgraded_in.empty()) remove_eager_keys(drawn);
    CHECK(application_.ParseFromString(experiment.application(drawn.SerializeAsString())));
    CHECK(validate(application_).has_value());
    Dice dice = experiment.dice("generator.options");
    options.protocol_v7 = experiment.setting("limit.protocol_v7", dice.below(4) != 0) != 0;
    auto& inactivity = options.invocation_defaults.inactivity_timeout;
    inactivity = experiment.setting_ms("limit.inactivity_timeout_ms",
                                       std::min(inactivity, inactivity_timeout_max));
    const std::uint64_t partitions =
        experiment.setting("limit.topic_partitions", dice.between(1, 3));
    options.kafka = &broker_.emplace(
        experiment.universe(), static_cast<std::int32_t>(std::max<std::uint64_t>(partitions, 1)),
        [this](const std::string& /*group*/, const io::KafkaCommit& commit) { check(commit); });
    admit_teams(options);
    purges_ = experiment.extra("limit.final_purge", dice.below(3) == 0) != 0;
    committed_.resize(broker_->partitions().size());
  }

  void deploy(const SimulatedCluster& cluster) override {
    cluster_.emplace(cluster);
    Universe& universe = cluster.experiment.universe();
    audit_.emplace(universe, application_);
    follow_log();
    // In a burst of changes, a leader may decide by a version that is gone at its next record.
    universe.recorder.watch([this](std::string_view /*host*/, std::string_view mark) {
      if (mark == "node.schema.seen") schemas_->sample();
    });
    const HandlerProtocol deployment = draw_handler_protocol(cluster.experiment);
    endpoint_.emplace(Endpoint{application_, deployment.options, *audit_, cluster.timeline});
    universe.add_host({.name = "handlers", .helper = true}).start(serve(*endpoint_));
    universe.add_host({.name = "client", .helper = true})
        .start(on_shard_0([this, http1 = deployment.uses_http1](io::World& world) {
          Client client(world, *cluster_, *audit_, *schemas_, *broker_);
          if (is_deployed() || set_up(client, http1)) run_client(world, client);
        }));
  }

  bool is_deployed() const override { return phase_ >= Phase::deployed; }
  std::vector<std::string> helpers() const override { return {"handlers"}; }

  void start() override {
    phase_ = Phase::running;
    broker_->set_flaky(true);
  }

  bool can_move() const override { return true; }

  void abandon() override {
    for (const char* name : {"client", "handlers"})
      cluster_->experiment.universe().host(name).crash(Death::process_crash);
  }

  void move_to(const SimulatedCluster& restored) override {
    Universe& universe = restored.experiment.universe();
    for (const char* name : {"client", "handlers"}) {
      universe.host(name).crash(Death::process_crash);
      universe.host(name).restart_after(0);
    }
    cluster_.emplace(restored);
    audit_->forget_log();
    follow_log();
    endpoint_.emplace(Endpoint{application_, endpoint_->options, *audit_, restored.timeline});
    operations_max_ = operations_after_restore;
    phase_ = Phase::deployed;
  }

  void stop() override {
    phase_ = Phase::stopping;
    broker_->set_flaky(false);
    broker_->rebalance(Duration(0));
    cluster_->fleet.finish_upgrade();  // Scoped calls and subscriptions wait for it.
  }

  bool is_finished() const override { return phase_ == Phase::finished; }

  bool ends_all_work() const override { return true; }

  void check_end() override {
    Experiment& experiment = cluster_->experiment;
    const std::vector<Host*>& nodes = cluster_->fleet.hosts();
    if (!leaves_nothing_undone(experiment, nodes, &cluster_->timeline)) return;
    restart_from_disks(experiment, nodes);
    phase_ = Phase::reading;
    if (!experiment.heal(cluster_->heal, [this] { return phase_ == Phase::read; })) return;
    check_for_leaked_rows(experiment, nodes, /*abandoned=*/0);
  }

 private:
  enum class Phase { deploying, deployed, running, stopping, finished, reading, read };

  void follow_log() {
    std::set<std::string> services;
    for (const text::Service& service : application_.service()) services.insert(service.name());
    flow_.emplace(cluster_->experiment.universe(), schemas_.emplace(cluster_->fleet.hosts()),
                  std::move(services));
    schemas_->on_version([this](const wire::Schema& schema) { audit_->settings().see(schema); });
    cluster_->replicas.on_committed([this](const CommittedRecord& committed) {
      audit_->follow(committed);
      flow_->follow(committed);
      audit_->settings().follow(committed, schemas_->settled());
      check_consumers();
    });
  }

  bool set_up(Client& client, bool uses_http1) {
    const std::string body = fmt::format(R"({{"uri":"http://handlers:9080","use_http_11":{},)"
                                         R"("additional_headers":{{"x-first":"yes"}}}})",
                                         uses_http1);
    std::optional<Answered> response;
    while (!(response = client.admin("POST /deployments", body)) || response->status == 409) {
      if (!client.sleep(poll_interval)) return false;
    }
    if (response->status / 100 != 2) {
      cluster_->experiment.report(
          {.check = "api-matches-log", .subject = "registration", .detail = response->body});
      return false;
    }
    for (const Operation& operation : application_.setup()) client.perform(operation);
    phase_ = Phase::deployed;
    return true;
  }

  void run_client(io::World& world, Client& client) {
    while (phase_ == Phase::deployed) {
      if (!client.sleep(std::chrono::milliseconds(10))) return;
    }
    io::Group operations(world.fibers);
    operations.start("generated.operations", [&] { run_operations(world, client); });
    // This goes on until the run ends, because a request that timed out may take effect much later.
    do {
      const bool has_sent_all = phase_ > Phase::running && operations.size() == 0;
      const bool is_delivered =
          has_sent_all && audit_->have_all_records_arrived() && is_all_committed();
      set_subscription(client, application_.has_kafka_sink() && !is_delivered);
      if (phase_ == Phase::running) continue;
      delete_schedules(client);
      client.resume_all();
      if (phase_ == Phase::stopping) finish_if_done(world, client, is_delivered);
      if (phase_ != Phase::reading) continue;
      for (const text::Service& service : application_.service()) client.read_back(service);
      if (purges_ && application_.service_size() > 0)
        client.purge_all(application_.service(0).name());
      phase_ = Phase::read;
    } while (client.sleep(poll_interval));
    operations.join();
  }

  void run_operations(io::World& world, Client& client) {
    std::multimap<Instant, const Operation*> by_time;
    for (const Operation& operation : application_.operation()) {
      by_time.emplace(world.fibers.now() + std::chrono::microseconds(operation.at_us()),
                      &operation);
    }
    io::Group running(world.fibers);
    for (const auto& [at, operation] : std::views::take(by_time, operations_max_)) {
      if (!world.fibers.sleep_until(at)) break;
      running.start(
          "generated.operation", [&client, operation] { client.perform(*operation); },
          io::Stack::large);
    }
    running.join();
  }

  // Takes one step towards having a subscription, or towards having none.
  void set_subscription(Client& client, bool is_wanted) const {
    const wire::Schema& schema = client.schema();
    if (is_wanted != schema.subscriptions.empty()) return;
    if (!is_wanted) {
      client.admin("DELETE /subscriptions/" + schema.subscriptions.front().id);
    } else if (schema.kafka_clusters.empty()) {
      client.admin("POST /kafka-clusters",
                   R"({"name":"sim","properties":{"bootstrap.servers":"broker:9092",)"
                   R"("auto.offset.reset":"earliest"}})");
    } else {
      const text::Target& sink = application_.kafka_sink();
      client.admin("POST /subscriptions",
                   fmt::format(R"({{"source":"kafka://sim/topic","sink":"service://{}/{}"}})",
                               sink.service(), sink.handler()));
    }
  }

  void delete_schedules(Client& client) const {
    std::vector<std::string> names;
    for (const auto& [number, state] : audit_->partitions()) {
      for (const auto& [id, each] : state->schedules)
        names.push_back(each.progress.definition.name);
    }
    for (const std::string& name : names) client.admin("DELETE /schedules/" + name);
  }

  void finish_if_done(io::World& world, Client& client, bool is_delivered) {
    std::string awaited = is_delivered ? unfinished_work() : "requests or Kafka records";
    if (awaited.empty() && !client.are_jobs_done()) awaited = "a job";
    if (awaited.empty()) phase_ = Phase::finished;
    world.trace.event(io::Level::debug, "generated.waits", {{"for", awaited}});
  }

  std::string unfinished_work() const {
    WallTime now = WallTime::max();
    for (Host* node : cluster_->fleet.hosts())
      now = std::min(now, node->clocks().wall(cluster_->experiment.universe().loop.now()));
    for (const auto& [number, state] : audit_->partitions()) {
      if (!state->live.empty()) return state->live.begin()->first.text();
      if (!state->outbox.empty()) return "an outbox";
      if (!state->schedules.empty()) return "a schedule";
      if (!has_current_hooks(*state, schemas_->latest())) return "the copy of the hooks";
      if (!has_expired_all(*state, schemas_->latest(), now)) return "state expiry";
    }
    return "";
  }

  bool is_all_committed() const {
    return std::ranges::equal(
        broker_->partitions(), committed_, [](const auto& partition, std::int64_t offset) {
          return partition.records.empty() || offset > partition.records.back().offset;
        });
  }

  void check(const io::KafkaCommit& commit) {
    const auto partition = static_cast<std::size_t>(commit.partition);
    committed_.at(partition) = std::max(committed_.at(partition), commit.offset);
    check_delivered(partition, commit.offset, "is committed");
  }

  void check_consumers() {
    if (!application_.has_kafka_sink()) return;
    for (Host* node : cluster_->fleet.hosts()) {
      for (const ShardView& shard : shards_on(*node)) {
        for (const wire::ConsumerStatus& consumer : shard.kafka_consumers()) check(consumer);
      }
    }
  }

  void check(const wire::ConsumerStatus& consumer) {
    for (const wire::TopicPartitionStatus& each : consumer.partitions) {
      check_delivered(each.partition, static_cast<std::int64_t>(each.delivered.value_or(0)),
                      "counts as delivered");
    }
  }

  void check_delivered(std::size_t partition, std::int64_t offset, std::string_view claim) {
    for (const io::KafkaRecord& record : broker_->partitions().at(partition).records) {
      if (record.offset >= offset || audit_->has_arrived(record.value)) continue;
      cluster_->experiment.report(
          {.check = "kafka-commit",
           .subject = "kafka",
           .detail = fmt::format("offset {} of partition {} {} before offset {} is applied", offset,
                                 partition, claim, record.offset)});
    }
  }

  Application application_;
  std::ptrdiff_t operations_max_ = PTRDIFF_MAX;
  bool purges_ = false;
  Phase phase_ = Phase::deploying;
  std::optional<SimulatedCluster> cluster_;
  std::optional<Broker> broker_;
  std::vector<std::int64_t> committed_;  // offsets, by partition of the topic
  std::optional<Audit> audit_;
  std::optional<LimitHistory> schemas_;
  std::optional<FlowChecker> flow_;
  std::optional<Endpoint> endpoint_;
};

}  // namespace

Verdict run_generated(const Config& config) {
  GeneratedWorkload workload;
  return run_on_cluster(config, workload);
}

}  // namespace perdure::sim::generator
