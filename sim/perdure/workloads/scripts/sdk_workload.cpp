#include "sim/perdure/workloads/scripts/sdk_workload.h"

#include <fmt/format.h>

#include <utility>

#include "engine/io/random.h"
#include "sim/framework/world/guests.h"
#include "sim/perdure/cluster/serving.h"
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

Verdict SdkWorkload::run(const Config& config, std::vector<sdk::Service> (*services)(),
                         std::set<faults::Kind> excluded) {
  // Lost disks need the budget that only the scenario `cluster` keeps.
  excluded.insert(
      {faults::Kind::wipe_disk, faults::Kind::bit_rot, faults::Kind::misdirected_write});
  Experiment& run = experiment_.emplace(config, std::move(excluded));
  const auto report = [&run](Finding finding) { run.report(std::move(finding)); };
  Universe& universe = run.universe();
  run.explore_races(Trigger::Where::cluster);
  shape_ = draw_fleet(run);
  Replicas replicas(universe, report, shape_.copies);
  Timeline timeline(universe, replicas);
  LeaderRules leaders(universe, timeline);
  RaftGroup group(report);
  MismatchWatch watch(report);
  node::Options options = draw_node_options(run);
  configure(options);
  const Fleet fleet(run, shape_, options, replicas, group);
  hosts_ = fleet.hosts();
  nodes_ = fleet.names();
  for (Host* host : fleet.hosts()) keep_looking_inside(universe, *host, &leaders);
  universe.add_host({.name = "handlers", .helper = true})
      .start(serve_handlers(services, draw_deployment(run), watch));

  const Duration heal = run.setting_ms("time.heal_ms", seconds(300));
  const auto finishes = [&] { return run.heal(heal, [this] { return running_ == 0; }); };
  run.have_fair_weather(true);
  register_services();
  if (finishes() && run.heal(heal, [&] { return fleet.unformed().empty(); })) {
    run.have_fair_weather(false);
    start();
    const faults::Victims victims = {.nodes = nodes_,
                                     .helpers = {"handlers"},
                                     .marks = {"processor.leader.announced", "node.plan.changed"}};
    if (run.chaos(victims, seconds(30)) && finishes()) {
      start_final_reads();
      if (auto finding = finishes() ? check() : std::nullopt) report(std::move(*finding));
    }
  }
  Verdict verdict = run.verdict();
  verdict.drawn += fmt::format("; {} nodes, replication {}", shape_.nodes, shape_.copies);
  experiment_.reset();  // ends the fibers that use the objects above
  return verdict;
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
