// sim/framework/cli/corpus.h
//
// Keeps the seeds that reached a mark which few seeds reach, and derives variants of them
// (sim/framework/triggers.h) that inject faults at that mark.  The choice does not depend on the
// order in which results arrive, so any number of workers runs the same variants.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "sim/framework/cli/result.h"

namespace perdure::sim::cli {

class Corpus {
 public:
  void add(const SeedResult& result);
  // Up to `count` seeds.  A mark gets more of them the fewer seeds have reached it.
  std::vector<std::uint64_t> variants(std::uint64_t count) const;

 private:
  std::map<std::size_t, std::set<std::uint64_t>>
      seeds_;  // that passed, by the trigger they reached
};

}  // namespace perdure::sim::cli
