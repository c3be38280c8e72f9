// The options of a subcommand that runs many seeds.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "engine/base/result.h"

namespace CLI {
class App;
class Option;
}  // namespace CLI

namespace perdure::sim::cli {

struct SeedOptions {
  std::uint64_t seeds = 0;  // Set the default before add_to().
  std::string range = {}, commit = {};
  double budget_seconds = 0;  // 0: unlimited
  std::uint32_t jobs = 1;
  std::string junit = {}, json = {};
  bool keep_going = true;

  // `unit` is what the subcommand runs, such as "seed".
  void add_to(CLI::App& command, const std::string& unit);

  struct Range {
    std::uint64_t first = 0, end = 0;
  };
  Result<Range> seed_range() const;                                       // Error: invalid.
  std::optional<std::chrono::steady_clock::time_point> deadline() const;  // counted from now
  void warn_if_given(const std::string& schedule) const;  // which has a seed of its own

  const CLI::Option* seeds_option = nullptr;
};

// Adds an option for a decimal number of at least 1, or `all`.
CLI::Option* add_count(CLI::App& command, const std::string& name, std::uint64_t& count,
                       const std::string& help);

}  // namespace perdure::sim::cli
