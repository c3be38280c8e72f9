// sim/tools/mutation/examiner.h
//
// Runs seeds against planted programs until a checker speaks, or long enough.
//
//     EASY      50 seeds in each of three ranges that do not touch: found in every one
//     MEDIUM    500,  HARD 5,000: found in one range
//     CONTROL   2,000, of each control others: nobody speaks
//
// A finding counts only if the same seed passes without the mutant.  A seed in which the harness
// ran out of time or events is no finding.
//
// A mutant that names no scenario gets twice its seeds in the built-in scenarios: a third in all of
// them, and the rest in those that run its code, weighted as in the default mix.  Then all
// scenario files share its seeds once, and those in which it changed something share them again.  A
// control gets its seeds once, in the built-in scenarios that run its code.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "sim/tools/mutation/result.h"

namespace perdure::sim::exam {

struct ExamOptions {
  std::uint64_t seeds_most = 5000;  // also for classes that allow more
  std::uint32_t jobs = 1;
  std::vector<std::string> scenarios;  // for plants that name none; the first is tried first
  std::vector<std::string> files;      // for those that are not found by then
  std::filesystem::path counters;      // a file of ours, for what programs count
  std::filesystem::path plain;         // the program without any plant
  std::map<std::string, std::uint64_t> weights = {};  // of scenarios; 1 if absent
  // If set, each mutant gets seeds 1 to seeds_most of this scenario and nothing else.
  std::string only_scenario = {};
};

// One seed of one program, as the examiner sees it.
struct SeedSeen {
  std::uint64_t seed = 0;
  bool failed = false;
  std::string check, detail, digest;
  bool timed_out()
      const;  // A checker gave up, so the seed has no verdict. One that never ends fails.
};
// Runs seeds [from, to) of a scenario on a program with one plant switched on; stops
// early after a failure.  Given in any order.
using RunSeeds = std::function<std::vector<SeedSeen>(
    const std::filesystem::path& program, std::uint32_t plant, const std::string& scenario,
    std::uint64_t from, std::uint64_t to, std::uint32_t jobs, bool stop_at_failure)>;

class Examiner {
 public:
  Examiner(ExamOptions options, RunSeeds run)
      : options_(std::move(options)), run_(std::move(run)) {}

  PlantResult examine(const Plant& plant, const Planted& planted);

 private:
  struct Counts {
    std::uint64_t reached = 0, mattered = 0;
  };
  Counts counts() const;
  void reset_counts() const;
  // Where a plant is looked for.
  struct Lead {
    std::string scenario;
    std::uint64_t seeds = 0, done = 0;
    bool mattered = false;  // or was reached, where more is not known
    bool reached = false;
    std::uint64_t weight = 1;
  };
  struct Search {
    PlantResult& result;
    const Planted& planted;
    Range range;
  };
  Range search(PlantResult& result, const Planted& planted, std::uint64_t from,
               std::uint64_t seeds);
  static void share_out(std::span<Lead>, std::uint64_t seeds);
  // True, of these: found.
  bool search_servers(Search&, std::uint64_t seeds);
  bool search_files(Search&, std::uint64_t seeds);
  bool take_turns(Search&, std::span<Lead>);
  bool follow(Search&, Lead&, std::uint64_t seeds);  // for so many more
  const SeedSeen& unplanted(const std::string& scenario, std::uint64_t seed);
  void compare(PlantResult& result, const std::string& scenario, const SeedSeen& seen);

  const ExamOptions options_;
  const RunSeeds run_;
  std::map<std::pair<std::string, std::uint64_t>, SeedSeen> unplanted_;
  std::uint64_t controls_ = 0;  // examined
};

}  // namespace perdure::sim::exam
