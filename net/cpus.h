// Finds how many CPUs this process may use, from which the default numbers of threads follow.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace perdure::net {

// Returns the lowest CPU quota of the process's cgroup (v1 or v2) and its ancestors, rounded up to
// whole CPUs, or nothing if there is none. Tests give a `root` that is put before every path.
std::optional<std::uint32_t> cgroup_cpu_limit(const std::string& root = "");

// Returns the number of CPUs in the calling thread's affinity mask, which reflects `taskset` and
// cpusets, or the cgroup's limit if that is lower. At least 1.
std::uint32_t usable_cpus(const std::string& root = "");

}  // namespace perdure::net
