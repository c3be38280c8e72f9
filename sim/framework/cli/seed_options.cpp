#include "sim/framework/cli/seed_options.h"

#include <CLI/CLI.hpp>
#include <iostream>
#include <map>
#include <sstream>

#include "engine/base/bytes.h"
#include "engine/base/number.h"

namespace perdure::sim::cli {

constexpr double budget_seconds_max = 10'000 * 3600;

void SeedOptions::add_to(CLI::App& command, const std::string& unit) {
  auto* const count = command.add_option("--seeds", seeds, "Run seeds 1 to N")
                          ->type_name("N")
                          ->capture_default_str();
  seeds_option = count;
  command.add_option("--seed-range", range, "Run these seeds instead; 100:200 means 100 to 199")
      ->type_name("RANGE")
      ->excludes(count);
  command.add_option("--from-commit", commit, "Derive the first seed from this commit hash")
      ->type_name("HASH");
  command
      .add_option(
          "--time-budget", budget_seconds,
          "Start no new " + unit + " after this time, such as 90s, 10m or 2h; 0 is no limit")
      ->type_name("TIME")
      ->transform(CLI::AsNumberWithUnit(
          std::map<std::string, double>{{"ms", 0.001}, {"s", 1}, {"m", 60}, {"h", 3600}},
          CLI::AsNumberWithUnit::CASE_INSENSITIVE, "TIME"));
  command.add_option("--jobs", jobs, "Number of worker processes, 1 to 64")
      ->type_name("N")
      ->check(CLI::Range(1, 64))
      ->capture_default_str();
  command.add_option("--junit", junit, "Write a JUnit XML report")->type_name("FILE");
  command.add_option("--json", json, "Write one line of JSON for each " + unit)->type_name("FILE");
  command.add_flag("--keep-going,!--fail-fast", keep_going,
                   "Continue after a failure (the default), or stop at the first");
}

Result<SeedOptions::Range> SeedOptions::seed_range() const {
  // Each commit gets other seeds, and all who run it get the same.
  const std::uint64_t first = 1 + (commit.empty() ? 0 : hash64(commit) >> 24);
  Range chosen{.first = first, .end = first + seeds};
  if (budget_seconds < 0 || budget_seconds > budget_seconds_max)
    return fail(Code::invalid, "--time-budget must be from 0 to 10000h");
  if (range.empty()) return chosen;
  if (!commit.empty()) std::cerr << "warning: --from-commit has no effect with --seed-range\n";
  char colon = 0, rest = 0;
  std::istringstream text(range);
  if (!(text >> chosen.first >> colon >> chosen.end) || colon != ':' || text >> rest ||
      chosen.end < chosen.first) {
    return fail(Code::invalid, "invalid --seed-range '" + range +
                                   "'; give FIRST:END with FIRST <= END, for example 100:200");
  }
  return chosen;
}

std::optional<std::chrono::steady_clock::time_point> SeedOptions::deadline() const {
  if (budget_seconds == 0) return std::nullopt;
  return std::chrono::steady_clock::now() + std::chrono::duration_cast<std::chrono::nanoseconds>(
                                                std::chrono::duration<double>(budget_seconds));
}

void SeedOptions::warn_if_given(const std::string& schedule) const {
  if (seeds_option->count() == 0 && range.empty() && commit.empty()) return;
  std::cerr << "warning: " << schedule
            << " runs only with its own seed; remove its `seed` field to run others\n";
}

CLI::Option* add_count(CLI::App& command, const std::string& name, std::uint64_t& count,
                       const std::string& help) {
  const auto parse = [name, &count](const std::string& text) {
    count = text == "all" ? UINT64_MAX : number_in(text).value_or(0);
    if (count == 0)
      throw CLI::ValidationError(name, "'" + text + "' is neither a number from 1 nor `all`");
  };
  return command.add_option_function<std::string>(name, parse, help)->type_name("N");
}

}  // namespace perdure::sim::cli
