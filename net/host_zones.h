// Chooses the server's time zone database, and reports the choice.
#pragma once

#include <span>
#include <string>

#include "engine/io/trace.h"

namespace perdure::net {

// Uses the host's database, in TZDIR or else /usr/share/zoneinfo, if it is newer than the embedded
// one. Logs the version in use. Call it before a shard opens.
void choose_time_zones(std::span<const std::string> environment, io::Trace& trace);

// The metric `perdure_build_info`, whose labels are the versions of the program and of its zones.
std::string prometheus_of_versions();

}  // namespace perdure::net
