// A seed's focus: it first draws a few rare marks, and forces the choices that they need.
//
// A table has one line for each target: the mark, the scenario, and the percentage of that
// scenario's focused seeds that draw it. Each indented line below is a need: a choice
// (world/choices.h) and the positions that it may take, from the first number to below the second.
//
//     probe.wal.size_limit_reached log_cluster 40
//       knobs#0 334 1000
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/result.h"

namespace perdure::sim {

struct FocusTarget {
  struct Need {
    std::string choice;
    std::uint64_t from = 0, to = 0;
  };
  std::string mark, scenario;
  std::uint64_t percent = 0;
  std::vector<Need> needs = {};
};

// Error: invalid, with the line.
Result<std::vector<FocusTarget>> parse_focus_table(std::string_view text);

struct Focus {
  std::vector<std::string> marks;
  std::map<std::string, std::uint64_t> choices;
};

// A quarter of the seeds have none. A target is left out if it contradicts one that was drawn
// before it.
Focus draw_focus(std::span<const FocusTarget> table, std::string_view scenario, std::uint64_t seed);

}  // namespace perdure::sim
