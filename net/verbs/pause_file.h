// The file in which `perdure export --pause` lists what it has paused, one id on each line.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "engine/base/result.h"

namespace perdure::net {

// These block. Errors: not_found if there is no such file; invalid.
Result<std::set<std::string>> read_pause_file(const std::string& path);
// Creates the file if needed, and returns when the lines are durable.
Result<void> append_to_pause_file(const std::string& path, const std::vector<std::string>& ids);

}  // namespace perdure::net
