// Scenarios that are `generated` with some of its choices (sim/framework/world/choices.h) forced.
#include <fmt/format.h>

#include <cstdint>
#include <initializer_list>
#include <string_view>
#include <utility>

#include "sim/framework/world/choices.h"
#include "sim/perdure/workloads/generator/workload.h"
#include "sim/perdure/workloads/scripts/expiring_promises.h"
#include "sim/perdure/workloads/scripts/expiring_state.h"
#include "sim/perdure/workloads/scripts/scoped_objects.h"

namespace perdure::sim {
namespace {

// Positions in the ranges of draw.cpp.
constexpr std::uint64_t with_feature = 0, the_most = choice_positions - 1;
constexpr std::uint64_t kind_object = choice_positions / 2, kind_workflow = choice_positions - 1;

Verdict run_preset(Config config,
                   std::initializer_list<std::pair<std::string_view, std::uint64_t>> choices) {
  for (const auto& [name, position] : choices)
    config.plan.settings.try_emplace(fmt::format("choice.generator.{}#0", name), position);
  return generator::run_generated(config);
}

}  // namespace

Verdict scoped_objects(const Config& config) {
  return run_preset(config, {{"scopes", the_most},
                             {"services", the_most},
                             {"service_A", kind_object},
                             {"service_B", kind_workflow},
                             {"step.ATTACH", the_most},
                             {"step.RESOLVE_PROMISE", the_most},
                             {"query", with_feature}});
}

Verdict expiring_promises(const Config& config) {
  return run_preset(config, {{"service_A", kind_workflow},
                             {"service_B", kind_workflow},
                             {"step.AWAIT_PROMISE", the_most},
                             {"step.RESOLVE_PROMISE", the_most}});
}

Verdict expiring_state(const Config& config) {
  return run_preset(config, {{"service_A", kind_object},
                             {"service_B", kind_object},
                             {"step.SET", the_most},
                             {"set_time_to_live", with_feature},
                             {"release", with_feature}});
}

}  // namespace perdure::sim
