// Finds the control groups of this process, whose limits say how much of the machine it may use.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace perdure::net {

// Returns the directories that may hold limits of `controller` ("memory", "cpu"): the group of this
// process, then each ancestor that is mounted. They are those of cgroup v1 if the controller is
// bound there, and otherwise those of v2. Tests give a `root` that is put before every path.
std::vector<std::string> cgroup_folders(std::string_view controller, const std::string& root = "");

// Returns the lowest memory limit of those groups in bytes, or nothing if there is none.
std::optional<std::uint64_t> cgroup_memory_limit(const std::string& root = "");

}  // namespace perdure::net
