#include "sim/perdure/cluster/echo_deployment.h"

#include <algorithm>
#include <vector>

#include "engine/io/fibers.h"
#include "sim/framework/world/guests.h"
#include "sim/perdure/cluster/settling.h"
#include "sim/perdure/cluster/shard_view.h"
#include "sim/perdure/fakes/handlers/serve_handlers.h"
#include "sim/perdure/workloads/requests.h"

namespace perdure::sim {
namespace {

class UnwatchedEcho final : public HandlerWatch {
 public:
  void mismatched(std::string_view /*invocation*/, std::string_view /*detail*/) override {
    UNREACHABLE();
  }
  void replayed(std::string_view /*invocation*/, std::string_view /*frames*/) override {}
  void ran(std::string_view /*invocation*/, std::string_view /*name*/) override {}
  void awakeable(std::string_view /*token*/, std::string_view /*id*/) override {}
  void ended(std::string_view /*invocation*/) override {}
};

std::vector<sdk::Service> echo_services() {
  return {sdk::service("Echo").handler(
      "echo", [](sdk::Context& /*context*/, const sdk::Bytes& input) { return input; })};
}

bool knows_echo(Host* node) {
  const std::vector<ShardView> shards = shards_on(*node);
  return !shards.empty() && std::ranges::all_of(shards, [](const ShardView& shard) {
    return shard.schema() != nullptr && shard.schema()->find_service("Echo") != nullptr;
  });
}

void register_echo(io::World& world, const std::string& node) {
  const Asked request{.authority = node + ":9070",
                      .method = "POST",
                      .target = "/deployments",
                      .headers = {{"content-type", "application/json"}},
                      .body = R"({"uri":"http://echo:9080"})"};
  while (world.fibers.sleep_until(world.fibers.now() + std::chrono::milliseconds(200))) {
    const Result<Answered> response =
        ask(world, request, world.fibers.now() + std::chrono::seconds(10));
    if (response && response->status / 100 == 2) return;
  }
}

}  // namespace

std::optional<std::string> deploy_echo(Experiment& experiment, const Fleet& fleet) {
  if (std::ranges::any_of(fleet.hosts(), knows_echo)) return "handlers";
  static UnwatchedEcho watch;
  Universe& universe = experiment.universe();
  universe.add_host({.name = "echo", .helper = true})
      .start(serve_handlers(echo_services, {}, watch));
  universe.add_host({.name = "echo_operator", .helper = true})
      .start(
          on_shard_0([&fleet](io::World& world) { register_echo(world, fleet.names().front()); }));
  const bool is_known = comes_to_be(experiment, rest_at_most, "liveness.served", [&fleet] {
    return std::ranges::all_of(fleet.hosts(), knows_echo) ? ""
                                                          : "a deployment cannot be registered";
  });
  return is_known ? std::optional("echo") : std::nullopt;
}

}  // namespace perdure::sim
