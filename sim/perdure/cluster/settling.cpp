#include "sim/perdure/cluster/settling.h"

namespace perdure::sim {
namespace {

constexpr Duration between_moves_at_most = std::chrono::milliseconds(2500);
constexpr Duration look_again = std::chrono::milliseconds(100);

}  // namespace

bool comes_to_be(Experiment& experiment, Duration within, std::string_view check,
                 const std::function<std::string()>& still_wrong) {
  Universe& universe = experiment.universe();
  const Nanos latest = universe.loop.now() + nanos(within);
  std::string wrong = still_wrong();
  while (!wrong.empty() && !universe.loop.stopped()) {
    if (universe.loop.now() >= latest) {
      experiment.report({.check = std::string(check), .subject = "cluster", .detail = wrong});
      break;
    }
    (void)universe.run_until(universe.loop.now() + nanos(look_again), [] { return false; });
    wrong = still_wrong();
  }
  return wrong.empty() && !universe.loop.stopped();
}

bool comes_to_rest(Experiment& experiment, const Fleet& fleet) {
  return comes_to_be(experiment, rest_at_most, "liveness.at-rest",
                     [&fleet] { return fleet.unrest(); });
}

bool stops_moving_replicas(Experiment& experiment, const Fleet& fleet) {
  const auto& loop = experiment.universe().loop;
  Nanos rests_since = loop.now();
  return comes_to_be(experiment, rest_at_most, "liveness.at-rest", [&]() -> std::string {
    const std::string unformed = fleet.unformed();
    if (!unformed.empty()) rests_since = loop.now();
    return loop.now() - rests_since >= nanos(between_moves_at_most)
               ? fleet.unrest()
               : "replicas keep moving: " + unformed;
  });
}

}  // namespace perdure::sim
