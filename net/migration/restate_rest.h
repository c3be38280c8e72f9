// Finds out whether a Restate cluster has stayed at rest while it was read. Its SQL has no snapshot
// across tables, so what matters is hashed before and after.
//
// Timers cannot be stopped, and what they do follows from the journals, so the hashes leave it out.
// They also leave out what Restate's own purge removes: results, and the rows of ended workflows.
//
// All calls park, and throw as restate_values.h says. Error: conflict, if it is not at rest.
#pragma once

#include <cstdint>
#include <vector>

#include "net/migration/server_client.h"

namespace perdure::migration {

Result<void> check_nothing_runs(const ServerClient& admin);

class RestWatch {
 public:
  explicit RestWatch(const ServerClient& admin) : admin_(admin) {}

  Result<void> begin();
  Result<void> check_unchanged() const;

 private:
  struct Sample {
    std::vector<std::uint64_t> digests;
    WallTime last_completion;
  };
  Result<Sample> sample() const;

  const ServerClient& admin_;
  std::vector<std::uint64_t> ended_workflows_;  // hashes, sorted
  Sample before_;
};

}  // namespace perdure::migration
