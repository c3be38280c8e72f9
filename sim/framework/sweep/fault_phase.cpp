#include "sim/framework/sweep/fault_phase.h"

#include <algorithm>

#include "sim/framework/sweep/sweep.h"

namespace perdure::sim {
namespace {

// The first faults are scheduled, so the budget knows them.
bool is_tolerated(Budget budget, const SweepRules& rules, const SecondFault& fault) {
  if (fault.is_lasting()) return rules.tolerates_lasting_fault && budget.nothing_lost();
  return budget.spend(faults::WipeDisk{.host = fault.host()}).has_value();
}

}  // namespace

faults::Schedule draw_first_fault(Dice dice, const std::vector<std::string>& nodes,
                                  Duration phase) {
  if (nodes.empty()) return {};
  const std::string& node = nodes[dice.below(nodes.size())];
  const Duration at = phase * static_cast<int>(dice.between(10, 40)) / 100;
  const std::uint64_t kind = dice.below(4);
  const SecondFault first = kind == 0                       ? SecondFault{.name = "none"}
                            : kind == 1 && nodes.size() > 1 ? isolation(node, nodes)
                                                            : outage(node);
  faults::Schedule schedule;
  for (const faults::Fault& fault : first.faults) schedule.push_back({.at = at, .fault = fault});
  return schedule;
}

bool sweep_fault_phase(Experiment& experiment, const std::vector<std::string>& nodes,
                       const faults::Schedule& schedule, Duration phase) {
  const SweepRules& rules = experiment.sweep_rules();
  Procedure procedure{.nodes = nodes,
                      .goals = {},
                      .tolerates =
                          [&experiment, &rules](const std::vector<SecondFault>& permanent) {
                            return is_tolerated(experiment.budget(), rules, permanent.back());
                          },
                      .adjust_faults =
                          [&experiment](const IoStep& /*step*/, std::vector<SecondFault>& all) {
                            std::erase_if(all, [&](const SecondFault& each) {
                              return std::ranges::any_of(
                                  each.faults, [&](const faults::Fault& fault) {
                                    return experiment.forbids(kind_of(fault));
                                  });
                            });
                          },
                      .lasts_min = phase};
  for (const SweepRules::Goal& goal : rules.goals) {
    procedure.goals.push_back({.check = goal.check,
                               .within = goal.within,
                               .missing = [&goal](Nanos /*since*/) { return goal.missing(); }});
  }
  Sweep& sweep = experiment.sweep();
  sweep.begin(std::move(procedure));
  for (faults::Misfortune each : schedule) {
    const Duration* const lasts = lasting(each.fault);
    if (!each.on_mark.empty() || lasts_for_ever(each.fault)) continue;
    sweep.expect_faults_for(std::min(phase, each.at + (lasts != nullptr ? *lasts : Duration())));
  }
  return sweep.run();
}

}  // namespace perdure::sim
