// Searches for a mutant with a budget of CPU time, and without any knowledge of where it is. The
// time is shared between the default seeds and samples of each sweep.
#pragma once

#include <filesystem>

#include "sim/tools/mutation/result.h"

namespace perdure::sim::exam {

struct TimedSearch {
  double cpu_seconds = 0;
  std::filesystem::path plain;   // the program without any mutant
  std::filesystem::path folder;  // for temporary files
};

// Runs one process at a time. Several threads may call it.
PlantResult search_for(const Plant& mutant, const Planted& built, const TimedSearch& search);

}  // namespace perdure::sim::exam
