// Reads every object that restore points need, and checks it against its checksum.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "engine/backup/repository.h"

namespace perdure::backup {

struct Verification {
  std::vector<std::string> problems;  // one for each damaged or missing object
  std::vector<bool> restorable;       // for each point, possibly from an older snapshot
  std::uint64_t bytes = 0;

  // Where the problems are.
  std::set<PartitionId> damaged_partitions = {};
  bool has_damaged_schema = false;
  std::vector<std::uint64_t> damaged_copies = {};  // of the catalog, by the number of their point
};

class Throttle;

struct VerifyOptions {
  Throttle* throttle = nullptr;
  // From then on, log objects and table files only have to exist.
  Instant read_until = io::never;
  // An object counts as missing when no listing in this time has had it.
  Duration listing_lag = {};
};

// An object that several points share is read once. `progress` is called after each partition.
// Parks. Errors: the repository's, other than corrupt.
using VerifyProgress = std::function<void(std::size_t partitions_done, std::uint64_t bytes)>;
Result<Verification> verify(Repository&, const Catalog&, const std::vector<Point>& points,
                            const VerifyProgress& progress, const VerifyOptions& options = {});

}  // namespace perdure::backup
