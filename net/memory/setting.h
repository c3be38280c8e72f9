// The setting `memory`: its spellings, its default, and how it shapes the other settings.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "engine/base/result.h"
#include "engine/io/trace.h"
#include "net/options.h"

namespace perdure::net {

struct AvailableMemory {
  std::uint64_t bytes = 0;
  bool is_cgroup_limit = false;  // Otherwise it is the machine's, which other programs use too.
};
AvailableMemory available_memory();

Option memory_setting();
bool follows_memory(std::string_view setting);  // whether its default depends on `memory`

// Sets `serve.settings.memory` and every limit that was not given, and lowers a number of shards
// that was not given. Error: invalid, if a given `memory` is too small for the other settings. A
// default that is too small only adds a warning, so that an upgrade cannot keep a server down.
Result<void> apply_memory(Serve& serve, AvailableMemory available);

void log_memory_plan(io::Trace& trace, const MemoryPlan& plan);
std::string prometheus_of_memory(const MemoryPlan& plan);

}  // namespace perdure::net
