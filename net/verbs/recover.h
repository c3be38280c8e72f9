// The work of `perdure cluster recover`, which `perdure export` also uses.
#pragma once

#include <string>
#include <vector>

#include "net/tools/recover.h"
#include "net/world.h"

namespace perdure::net {

struct RecoverArguments {
  std::vector<std::string> from;
  std::string data_dir, backup;
  bool best_effort = false;
};

// Fills the directory of `process`. Call it on shard 0. Parks.
Result<tools::Recovered> recover_directories(Process& process, const RecoverArguments& arguments);

}  // namespace perdure::net
