#include "sim/perdure/cluster/drill_deployments.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "engine/io/fibers.h"
#include "engine/io/trace.h"
#include "sim/framework/world/guests.h"
#include "sim/framework/world/shard.h"
#include "sim/perdure/cluster/settling.h"
#include "sim/perdure/cluster/shard_view.h"
#include "sim/perdure/fakes/handlers/serve_handlers.h"
#include "sim/perdure/workloads/requests.h"

namespace perdure::sim {
namespace {

class UnwatchedDrill final : public HandlerWatch {
 public:
  void mismatched(std::string_view /*invocation*/, std::string_view /*detail*/) override {
    UNREACHABLE();
  }
  void replayed(std::string_view /*invocation*/, std::string_view /*frames*/) override {}
  void ran(std::string_view /*invocation*/, std::string_view /*name*/) override {}
  void awakeable(std::string_view /*token*/, std::string_view /*id*/) override {}
  void ended(std::string_view /*invocation*/) override {}
};

sdk::Service drill_echo(Host& /*host*/) {
  return sdk::service("Echo").handler(
      "echo", [](sdk::Context& /*context*/, const sdk::Bytes& input) { return input; });
}

sdk::Service drill_steps(Host& host) {
  return sdk::service("Drill").handler("step", [&host](sdk::Context& context) {
    return context.run("step", [&] {
      const io::World& world = host.shard(0).world();
      world.trace.event(io::Level::info, "drill.step.began",
                        {{"invocation", context.invocation_id()}});
      return world.fibers.sleep_until(world.fibers.now() + std::chrono::seconds(1)).has_value();
    });
  });
}

auto knows_service(std::string name) {
  return [name = std::move(name)](Host* node) {
    const std::vector<ShardView> shards = shards_on(*node);
    return !shards.empty() && std::ranges::all_of(shards, [&name](const ShardView& shard) {
      return shard.schema() != nullptr && shard.schema()->find_service(name) != nullptr;
    });
  };
}

void register_host(io::World& world, const std::string& node, const std::string& host) {
  const Asked request{.authority = node + ":9070",
                      .method = "POST",
                      .target = "/deployments",
                      .headers = {{"content-type", "application/json"}},
                      .body = R"({"uri":"http://)" + host + R"(:9080"})"};
  while (world.fibers.sleep_until(world.fibers.now() + std::chrono::milliseconds(200))) {
    const Result<Answered> response =
        ask(world, request, world.fibers.now() + std::chrono::seconds(10));
    if (response && response->status / 100 == 2) return;
  }
}

void deploy_on(const std::string& name, sdk::Service (*service)(Host&), Universe& universe,
               const Fleet& fleet) {
  static UnwatchedDrill watch;
  Host& host = universe.add_host({.name = name, .helper = true});
  host.start(serve_handlers([service, &host] { return std::vector{service(host)}; }, {}, watch));
  universe.add_host({.name = name + "_operator", .helper = true})
      .start(on_shard_0([&fleet, &host](io::World& world) {
        register_host(world, fleet.names().front(), host.name());
      }));
}

}  // namespace

Host* deploy_stub(Experiment& experiment, const Fleet& fleet, const std::string& name,
                  StubOptions options) {
  Universe& universe = experiment.universe();
  const auto is_known = knows_service(options.service);
  Host& host = universe.add_host({.name = name, .helper = true});
  host.start(stub_deployment(std::move(options)));
  universe.add_host({.name = name + "_operator", .helper = true})
      .start(on_shard_0(
          [&fleet, name](io::World& world) { register_host(world, fleet.names().front(), name); }));
  const bool is_registered = comes_to_be(experiment, rest_at_most, "liveness.served", [&] {
    return std::ranges::all_of(fleet.hosts(), is_known) ? "" : "a deployment cannot be registered";
  });
  return is_registered ? &host : nullptr;
}

std::optional<Answered> ask_until_answered(io::World& world, const Asked& asked, Instant deadline) {
  while (world.fibers.now() < deadline) {
    Result<Answered> response = ask(world, asked, deadline);
    if (response && !response->is_for_now()) return *std::move(response);
    if (!world.fibers.sleep_until(world.fibers.now() + std::chrono::milliseconds(100))) break;
  }
  return std::nullopt;
}

std::optional<std::string> deploy_for_drill(Experiment& experiment, const Fleet& fleet) {
  const bool has_echo = std::ranges::any_of(fleet.hosts(), knows_service("Echo"));
  if (!has_echo) deploy_on("echo", drill_echo, experiment.universe(), fleet);
  deploy_on("steps", drill_steps, experiment.universe(), fleet);
  const bool are_known = comes_to_be(experiment, rest_at_most, "liveness.served", [&fleet] {
    return std::ranges::all_of(fleet.hosts(), knows_service("Echo")) &&
                   std::ranges::all_of(fleet.hosts(), knows_service("Drill"))
               ? ""
               : "a deployment cannot be registered";
  });
  return are_known ? std::optional(has_echo ? "handlers" : "echo") : std::nullopt;
}

}  // namespace perdure::sim
