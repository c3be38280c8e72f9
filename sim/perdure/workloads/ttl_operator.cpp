#include "sim/perdure/workloads/ttl_operator.h"

#include <array>
#include <utility>

#include "engine/io/fibers.h"
#include "engine/io/random.h"
#include "sim/framework/world/guests.h"
#include "sim/perdure/workloads/requests.h"

namespace perdure::sim {
namespace {

constexpr int ttl_changes = 10;
constexpr std::uint64_t ttl_change_gap_ms_max = 4000;

void change_ttls(io::World& world, const std::vector<std::string>& nodes) {
  constexpr std::array services = {"Counter", "List", "Map"};
  constexpr std::array values = {R"("36500 days")", R"("30000 days")", "null"};
  const auto pick = [&world](const auto& choices) -> std::string {
    return choices.at(world.random.below("ttl_operator.choice", choices.size()));
  };
  for (int change = 0; change < ttl_changes; ++change) {
    const std::chrono::milliseconds gap(
        world.random.below("ttl_operator.gap", ttl_change_gap_ms_max));
    if (!world.fibers.sleep_until(world.fibers.now() + gap)) return;
    const Asked request = {.authority = pick(nodes) + ":9070",
                           .method = "PATCH",
                           .target = "/services/" + pick(services),
                           .headers = {{"content-type", "application/json"}},
                           .body = R"({"state_ttl":)" + pick(values) + "}"};
    // Any outcome is fine.
    (void)ask(world, request, world.fibers.now() + std::chrono::seconds(1));
  }
}

}  // namespace

void add_ttl_operator(Experiment& experiment, std::vector<std::string> nodes) {
  const bool drawn = experiment.dice("ttl_operator").below(4) == 0;
  if (experiment.extra("limit.state_ttl", drawn ? 1 : 0) == 0) return;
  experiment.universe()
      .add_host({.name = "ttl-operator", .helper = true})
      .start(
          on_shard_0([nodes = std::move(nodes)](io::World& world) { change_ttls(world, nodes); }));
}

}  // namespace perdure::sim
