// Runs each mutant only on seeds that execute it. One run of the seeds, with no mutant enabled,
// shows that for all mutants of a binary: each reports the mark "mutant.NUMBER" where it stands.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "sim/tools/mutation/examiner.h"

namespace perdure::sim::exam {

inline constexpr std::uint32_t survey_number = UINT32_MAX;  // in place of a mutant's number

class Survey {
 public:
  // Runs seeds with the mutant enabled. It may stop after a failure.
  using Run = std::function<std::vector<SeedSeen>(const std::vector<std::uint64_t>& seeds)>;

  // A seed that passes without any mutant.
  void add(std::uint64_t seed, std::string scenario, std::string digest,
           const std::map<std::string, std::uint64_t>& marks);

  // Runs the first `seeds_max` seeds that execute the mutant. Any seed may execute one that has a
  // binary of its own. A seed that no longer ends counts as a finding.
  PlantResult examine(const Plant& mutant, const Planted& built, std::uint64_t seeds_max,
                      const Run& run) const;

 private:
  struct Seed {
    std::string scenario, digest;
    std::vector<std::uint64_t> executed;  // the numbers of mutants
  };
  std::map<std::uint64_t, Seed> seeds_;
};

}  // namespace perdure::sim::exam
