#include "net/cpus.h"

#include <sched.h>

#include <algorithm>
#include <array>
#include <fstream>
#include <thread>

#include "engine/base/number.h"
#include "net/cgroup.h"

namespace perdure::net {
namespace {

std::uint32_t cpus_in_affinity_mask() {
  // The call fails if the mask is smaller than the kernel's, which has at most 8,192 CPUs.
  std::array<cpu_set_t, 8192 / CPU_SETSIZE> mask = {};
  if (::sched_getaffinity(0, sizeof mask, mask.data()) != 0) {
    return std::thread::hardware_concurrency();
  }
  return static_cast<std::uint32_t>(CPU_COUNT_S(sizeof mask, mask.data()));
}

// Both versions give microseconds. "No quota" is "max" in v2 and -1 in v1.
std::optional<std::uint32_t> cpu_quota_in(const std::string& folder) {
  std::string quota_text, period_text;
  if (!(std::ifstream(folder + "/cpu.max") >> quota_text >> period_text)) {
    std::ifstream(folder + "/cpu.cfs_quota_us") >> quota_text;
    std::ifstream(folder + "/cpu.cfs_period_us") >> period_text;
  }
  const std::uint64_t quota = number_in(quota_text).value_or(0);
  const std::uint64_t period = number_in(period_text).value_or(0);
  if (quota == 0 || period == 0) return std::nullopt;
  return static_cast<std::uint32_t>(std::min<std::uint64_t>((quota - 1) / period + 1, UINT32_MAX));
}

}  // namespace

std::optional<std::uint32_t> cgroup_cpu_limit(const std::string& root) {
  std::optional<std::uint32_t> lowest;
  for (const std::string& folder : cgroup_folders("cpu", root)) {
    const std::optional<std::uint32_t> quota = cpu_quota_in(folder);
    if (quota && (!lowest || *quota < *lowest)) lowest = quota;
  }
  return lowest;
}

std::uint32_t usable_cpus(const std::string& root) {
  const std::uint32_t limit = cgroup_cpu_limit(root).value_or(UINT32_MAX);
  return std::max(std::min(cpus_in_affinity_mask(), limit), 1U);
}

}  // namespace perdure::net
