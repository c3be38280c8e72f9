// Builds the data directory of a new cluster from what is left of one whose metadata majority is
// lost. It only reads the surviving directories and the bucket.
//
//     metadata of the most advanced survivor ─► chains and schema
//     each partition: snapshot + log ─► replay to the end ─► consistent cut ─► replay to the cut
//
// The result is a restored directory (engine/backup/seed.h), which `perdure serve` then opens.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "engine/io/objects.h"
#include "engine/io/world.h"
#include "net/tools/survivor_source.h"

namespace perdure::tools {

struct RecoverOptions {
  std::vector<Survivor> survivors;
  io::Objects* bucket = nullptr;
  bool best_effort = false;  // go on without some partitions, or without a consistent cut
  std::function<void(std::size_t done, std::size_t partitions)> progress;
};

struct RecoveredPartition {
  enum class Outcome {
    complete,   // no acknowledged record can be missing
    uncertain,  // the lost nodes alone may have acknowledged later records
    truncated,  // later records are known to have existed
    empty,      // all its data is lost
  };
  Outcome outcome = Outcome::complete;
  Lsn applied;
  std::uint64_t records_lost = 0;  // at least
  std::optional<WallTime> last_record;
};

struct Recovered {
  std::string cluster_name;
  std::vector<std::string> lost_nodes;
  std::vector<RecoveredPartition> partitions;
  bool is_consistent = true;
  // Bulk jobs that do not go on: the id of each, and how to repeat it.
  std::map<std::string, std::string> unfinished_jobs = {};
};

// `world` has the new, empty directory, and is empty again after an error. Parks.
// Errors: invalid, not_found and conflict, each with its cause; corrupt; those of disk and bucket.
Result<Recovered> recover(io::World& world, const RecoverOptions&);

// What an operator needs to know, and what to do next.
std::string report_of(const Recovered&, const std::string& data_dir);

}  // namespace perdure::tools
