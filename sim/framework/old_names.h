// Former names that the simulator still accepts, and the names that it prints in their place.
// The former fields of scenario files are in sim/framework/old_fields.h.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "engine/base/result.h"

namespace perdure::sim {

// Replaces former subcommands and flags. `arguments` does not include the program name.
// Errors: invalid, if a flag is given under both of its names.
Result<std::vector<std::string>> current_arguments(std::vector<std::string> arguments);

std::string_view current_scenario_name(std::string_view name);

// A Plan keys a renamed setting by its former name, because a value drawn from a range is seeded
// by the key. Files and messages use the current name. Other names pass through both functions.
std::string setting_key(std::string_view name);
std::string current_setting_name(std::string_view key);

// These convert a host name, or a link such as "n1>features1". Point faults are seeded by the
// former name, so that a seed keeps its schedule.
std::string current_host_names(std::string_view text);
std::string former_host_names(std::string_view text);

}  // namespace perdure::sim
