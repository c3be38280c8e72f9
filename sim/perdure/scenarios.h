// Perdure's scenarios, as the framework gets them (sim/framework/system.h).
#pragma once

#include <span>
#include <string_view>

#include "sim/framework/scenario.h"
#include "sim/framework/scenario_texts.h"

namespace perdure::sim {

std::span<const Scenario> built_in_scenarios();
std::span<const std::string_view> swept_procedures();  // some of those scenarios
std::span<const std::string_view> default_mix();
std::string_view focus_table();
std::span<const ScenarioText> embedded_scenario_files();  // cmake/texts.cmake generates this

}  // namespace perdure::sim
