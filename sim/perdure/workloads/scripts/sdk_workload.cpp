#include "sim/perdure/workloads/scripts/sdk_workload.h"

#include <fmt/format.h>

#include <utility>

#include "engine/io/random.h"
#include "sim/framework/world/guests.h"
#include "sim/perdure/cluster/harness.h"
#include "sim/perdure/fakes/handlers/serve_handlers.h"
#include "sim/perdure/workloads/requests.h"

namespace perdure::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// A follower's abandoned attempt and the leader's attempt share an id but not a journal, so only a
// replay that the SDK rejects is an error here.
class MismatchWatch final : public HandlerWatch {
 public:
  explicit MismatchWatch(History::Report report) : report_(std::move(report)) {}
  void mismatched(std::string_view invocation, std::string_view detail) override {
    report_({.check = "journal-mismatch",
             .subject = "handler",
             .detail = fmt::format("{}: {}", invocation, detail)});
  }
  void replayed(std::string_view /*invocation*/, std::string_view /*frames*/) override {}
  void ran(std::string_view /*invocation*/, std::string_view /*name*/) override {}
  void awakeable(std::string_view /*token*/, std::string_view /*id*/) override {}
  void ended(std::string_view /*invocation*/) override {}

 private:
  const History::Report report_;
};

DeploymentOptions draw_deployment(Experiment& experiment) {
  Dice dice = experiment.dice("handlers.mischief");
  const auto rate = [&](std::string_view name) {
    return static_cast<double>(experiment.setting(name, 10'000 * dice.below(3))) / 1e6;
  };
  DeploymentOptions options;
  options.mischief.error = rate("handlers.error_ppm");
  options.mischief.vanish = rate("handlers.vanish_ppm");
  options.mischief.suspend = rate("handlers.suspend_ppm");
  if (experiment.setting("handlers.wire", dice.below(3)) >= 2) {
    options.mode = sdk::Mode::request_response;
  }
  return options;
}

}  // namespace

class SdkWorkload::InHarness final : public ClusterWorkload {
 public:
  InHarness(SdkWorkload& clients, std::vector<sdk::Service> (*services)(),
            std::set<faults::Kind> excluded)
      : clients_(clients), services_(services), excluded_(std::move(excluded)) {}

  std::optional<FeatureFaults> feature_faults() const override {
    return FeatureFaults{.crash_marks = {"processor.leader.announced", "node.plan.changed"},
                         .excluded = excluded_};
  }
  Duration heal_timeout() const override { return seconds(300); }
  void configure(Experiment& experiment, const FleetShape& shape, node::Options& options) override {
    clients_.experiment_ = &experiment;
    clients_.shape_ = shape;
    clients_.configure(options);
  }
  void deploy(const SimulatedCluster& cluster) override {
    heal_ = cluster.heal;
    clients_.hosts_ = cluster.fleet.hosts();
    clients_.nodes_ = cluster.fleet.names();
    cluster.experiment.universe()
        .add_host({.name = "handlers", .helper = true})
        .start(serve_handlers(services_, draw_deployment(cluster.experiment), watch_));
    clients_.register_services();
  }
  bool is_deployed() const override { return is_finished(); }
  void start() override { clients_.start(); }
  std::vector<std::string> helpers() const override { return {"handlers"}; }
  void stop() override {}  // The clients end by themselves.
  bool is_finished() const override { return clients_.running_ == 0; }
  void check_end() override {
    clients_.start_final_reads();
    if (!clients_.experiment().heal(heal_, [this] { return is_finished(); })) return;
    if (auto finding = clients_.check()) clients_.experiment().report(std::move(*finding));
  }

 private:
  SdkWorkload& clients_;
  std::vector<sdk::Service> (*const services_)();
  const std::set<faults::Kind> excluded_;
  MismatchWatch watch_{
      [this](Finding finding) { clients_.experiment().report(std::move(finding)); }};
  Duration heal_ = {};
};

Verdict SdkWorkload::run(const Config& config, std::vector<sdk::Service> (*services)(),
                         std::set<faults::Kind> excluded) {
  InHarness workload(*this, services, std::move(excluded));
  return run_on_cluster(config, workload);
}

void SdkWorkload::register_services() {
  run_on("operator", [this](io::World& world) {
    const std::string body = R"({"uri":"http://handlers:9080"})";
    while (!post(world, 9070, "/deployments", {{"content-type", "application/json"}}, body)) {
      if (!pause(world, milliseconds(200))) return;
    }
  });
}

void SdkWorkload::run_on(std::string host, std::function<void(io::World&)> client) {
  ++running_;
  experiment()
      .universe()
      .add_host({.name = std::move(host), .helper = true})
      .start(on_shard_0([this, client = std::move(client)](io::World& world) {
        client(world);
        --running_;
      }));
}

bool SdkWorkload::pause(io::World& world, Duration longest) {
  const auto span =
      world.random.below("client.gap", static_cast<std::uint64_t>(longest.count()) + 1);
  return world.fibers.sleep_until(world.fibers.now() + Duration(span)).has_value();
}

std::optional<std::string> SdkWorkload::post(io::World& world, int port, std::string target,
                                             io::Headers headers, std::string body) {
  const std::string& node = nodes_[world.random.below("client.ingress", nodes_.size())];
  const auto answer = ask(world,
                          {.authority = fmt::format("{}:{}", node, port),
                           .method = "POST",
                           .target = std::move(target),
                           .headers = std::move(headers),
                           .body = std::move(body)},
                          world.fibers.now() + seconds(3));
  if (!answer || answer->status / 100 != 2) return std::nullopt;
  return answer->body;
}

}  // namespace perdure::sim
