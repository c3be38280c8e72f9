// The simulator's side of engine/base/probe.h. A probe is the mark "probe.NAME" of the shard that
// reaches it, so reports count it, scenario files can require it, and a fault can strike at it.
#pragma once

#include <span>
#include <string_view>

#include "engine/io/trace.h"

namespace perdure::sim {

// The marks of all probes in this program, sorted.
std::span<const std::string_view> probe_marks();

// Probes on this thread become debug events of `trace`. Null discards them.
void send_probes_to(io::Trace* trace);

}  // namespace perdure::sim
