// Maps the settings of Restate 1.8 to ours. The server never applies Restate's settings itself: a
// leftover RESTATE_BASE_DIR must not point it at Restate's data.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "net/config/toml_file.h"

namespace perdure::net {

// Returns a configuration file of ours with the settings that correspond to `file` and to the
// RESTATE_* variables, which override the file. Comments name every other key and variable.
std::string translate_restate(const std::vector<TomlEntry>& file,
                              std::span<const std::string> environment);

// Whether Restate takes a setting from this entry of the environment.
bool is_read_by_restate(std::string_view entry);

// Returns lines that name our setting for each key of `file` that only Restate has, or "" if
// there is no such key.
std::string restate_file_hint(const std::vector<TomlEntry>& file);

// Returns a sentence for each variable that configures a Restate server.
std::vector<std::string> restate_variable_warnings(std::span<const std::string> environment);

}  // namespace perdure::net
