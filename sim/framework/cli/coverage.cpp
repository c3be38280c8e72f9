// perdure-sim coverage: which marks a campaign reached, from its --json file.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <iostream>
#include <map>
#include <sstream>

#include <fmt/format.h>

#include "engine/base/text_file.h"
#include "sim/framework/cli/report.h"
#include "sim/framework/cli/verbs.h"
#include "sim/framework/scenario_file.h"
#include "sim/framework/trace/story_file.h"
#include "sim/framework/world/probes.h"

namespace perdure::sim::cli {
namespace {

struct Reached {
  std::uint64_t hits = 0, seeds = 0;
  std::string first_seed;  // with its scenario
};

class Coverage final : public Verb {
 public:
  explicit Coverage(CLI::App& command) {
    command.add_option("files", files_, "Files written by `run --json`")
        ->required()
        ->check(CLI::ExistingFile);
    command.add_option("--require", required_, "Marks that some seed must have reached")
        ->type_name("MARK...");
    command.add_flag("--scenarios", scenarios_,
                     "Also require every mark that a built-in scenario file names");
    command.add_flag("--probes", probes_, "Also require every probe of the engine");
  }

  int run() override {
    std::uint64_t seeds = 0;
    std::map<std::string, Reached> marks;
    for (const std::string& file : files_) {
      Result<std::string> text = trace::read_file(file);
      if (text) text = text_of_file(*std::move(text));
      if (!text) {
        std::cerr << file << ": " << text.error().detail << "\n";
        return bad_usage;
      }
      std::istringstream in(*text);
      for (std::string line; std::getline(in, line);) {
        const auto result = from_json(line);
        if (!result) {
          std::cerr
              << file
              << " has a line that is not a seed result; give a file written by `run --json`\n";
          return bad_usage;
        }
        ++seeds;
        for (const auto& [mark, hits] : result->marks) {
          Reached& reached = marks[mark];
          if (reached.seeds++ == 0) {
            reached.first_seed = fmt::format("{} {}", result->scenario, result->seed);
          }
          reached.hits += hits;
        }
      }
    }
    std::cout << fmt::format("{:>10} {:>7} {:>24}  mark\n", "hits", "seeds", "first seed");
    for (const auto& [mark, reached] : marks) {
      std::cout << fmt::format("{:>10} {:>7} {:>24}  {}\n", reached.hits, reached.seeds,
                               reached.first_seed, mark);
    }
    std::vector<std::string> wanted = required_;
    if (scenarios_) {
      for (const Plan& plan : all_plans()) {
        wanted.insert(wanted.end(), plan.reaches.begin(), plan.reaches.end());
        for (const auto& expected : plan.expects) wanted.push_back(expected.mark);
      }
    }
    if (probes_) wanted.insert(wanted.end(), probe_marks().begin(), probe_marks().end());
    std::ranges::sort(wanted);
    wanted.erase(std::ranges::unique(wanted).begin(), wanted.end());
    std::uint64_t missed = 0;
    for (const std::string& mark : wanted) {
      if (marks.contains(mark)) continue;
      ++missed;
      std::cout << "never reached: " << mark << "\n";
    }
    std::cout << fmt::format("{} marks reached in {} seeds; {} required marks not reached\n",
                             marks.size(), seeds, missed);
    return missed == 0 ? all_passed : mark_missed;
  }

 private:
  std::vector<std::string> files_, required_;
  bool scenarios_ = false, probes_ = false;
};

}  // namespace

std::unique_ptr<Verb> make_coverage(CLI::App& command) {
  return std::make_unique<Coverage>(command);
}

}  // namespace perdure::sim::cli
