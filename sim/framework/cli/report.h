// sim/framework/cli/report.h
//
// What a campaign of seeds came to: the lines on the terminal, the JUnit file, the JSON
// lines, and the exit code.
#pragma once

#include <cstdint>
#include <fstream>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "sim/framework/cli/result.h"
#include "sim/framework/cli/token.h"

namespace perdure::sim::cli {

// simulation.md 4.10, in the order of their weight.
enum ExitCode {
  all_passed = 0,
  check_failed = 1,
  inconclusive = 2,  // only verdicts that a checker could not reach in its budget
  nondeterminism = 3,
  harness_error = 4,
  mark_missed = 5,
  bad_usage = 64,
  interrupted = 130,
};

std::string xml_escaped(std::string_view text);

Token token_of(const SeedResult& result);
// The gravest of them.
ExitCode exit_code_of(const std::vector<SeedResult>& results);

// What a campaign must reach, and how often.  What is expected of many seeds together is not
// asked of a schedule, which is one.
std::map<std::string, std::uint64_t> required_marks(const Plan& plan);
std::set<std::string> trigger_marks(const Plan& plan);  // at which it has faults

class Report {
 public:
  struct Options {
    std::string scenario;                        // as it was asked for; results have their own
    std::uint64_t seeds = 0;                     // how many will come
    std::string junit, json;                     // files; "" for none
    std::map<std::string, std::uint64_t> marks;  // required: so many hits in the campaign
    bool progress = false;                       // on a terminal
    // If set, it names the file that replays a failure, and the caller prints failures itself.
    std::function<std::string(const SeedResult&)> recording_of = {};
    bool counts_branches = false;         // of a sweep, instead of seeds
    std::set<std::string> triggers = {};  // Each of these marks should fire in some run.
  };
  explicit Report(Options options);

  bool can_write() const;           // both files; asked before hours of work
  std::string write_error() const;  // names a file that cannot be written; "" if there is none
  void add(const SeedResult& result);
  void skip(const std::string& scenario, std::string why) {  // The first reason counts.
    skipped_.try_emplace(scenario, std::move(why));
  }
  // Prints the last lines, writes the files.
  ExitCode finish(double wall_seconds);

  bool has_reached_all() const;  // the required marks
  std::uint64_t failed() const { return failures_.size(); }
  const std::vector<SeedResult>& failures() const { return failures_; }

 private:
  struct Sums {
    std::uint64_t passed = 0, failed = 0, events = 0, sim_ms = 0, wall_us = 0;
  };

  std::string_view units() const { return options_.counts_branches ? "branches" : "seeds"; }
  void print_progress(const SeedResult& last) const;
  void print_unfired_triggers() const;
  void print_sums(double wall_seconds) const;
  void write_junit();
  void write_suite(std::ostream& out, const std::string& scenario, const Sums& sums) const;

  const Options options_;
  std::ofstream json_, junit_;
  Sums all_;
  std::map<std::string, Sums> by_scenario_;
  std::vector<SeedResult> failures_;
  std::map<std::string, std::string> skipped_;        // why, by scenario
  std::map<std::string, std::uint64_t> by_identity_;  // check, subject and scenario
  std::map<std::string, std::uint64_t> marks_;
  // A seed has the mark "property.NAME" if that applies to it, with hits if it was evaluated.
  struct PropertySeeds {
    std::uint64_t applicable = 0, evaluated = 0;
  };
  std::map<std::string, PropertySeeds> properties_;
  std::map<std::string, std::map<std::string, std::uint64_t>> longest_waits_ms_;  // by scenario
};

}  // namespace perdure::sim::cli
