// Says what a power cut has taken from a disk, for the trace.
#pragma once

#include <string>
#include <vector>

#include "sim/framework/disk/disk_store.h"

namespace perdure::sim {

// Cuts the power, and returns a line for each name and each file that has changed.
std::vector<std::string> lose_power_and_explain(DiskStore& disk);

}  // namespace perdure::sim
