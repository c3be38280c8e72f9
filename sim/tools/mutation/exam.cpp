// perdure-sim exam: plants known bugs into a copy of the code and asks whether the checks
// see them.  sim/tools/mutation does the work; here are its options and what it prints.
#include <fmt/format.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <atomic>
#include <fstream>
#include <iostream>
#include <mutex>
#include <set>
#include <thread>

#include "sim/framework/cli/report.h"
#include "sim/framework/cli/token.h"
#include "sim/framework/cli/workers.h"
#include "sim/framework/scenario.h"
#include "sim/framework/scenario_file.h"
#include "sim/tools/mutation/exam.h"
#include "sim/tools/mutation/examiner.h"
#include "sim/tools/mutation/survey.h"
#include "sim/tools/mutation/timed_search.h"
#include "sim/tools/mutation/workshop.h"

namespace perdure::sim::cli {

namespace {

namespace fs = std::filesystem;

struct ExamOptions {
  std::string plants, json, source, build, work, scenario;
  std::vector<std::string> only;
  std::uint64_t seeds = 5000, survey = 0, cpu_seconds = 0;
  std::uint32_t jobs = 1;
  bool only_check = false;  // whether each plant fits
  bool only_build = false;  // and compiles
};

// Planted beside all others: an examiner that misses it is blind, whatever it says.
constexpr std::string_view canary_text = R"(
id: "canary"  class: EASY  expect: "acked-is-durable"  kind: STMT  scenario: "journal"
description: "The self-test's journal overwrites the last byte of each batch."
edit {
  file: "sim/framework/selftest/journal.cpp"
  old: "tail_ += bytes.size();"
  new: "tail_ += bytes.size() - 1;"
}
)";

std::optional<fs::path> path_or_none(const std::string& text) {
  return text.empty() ? std::nullopt : std::optional(fs::path(text));
}

// Those of the server, a single one first; self-tests examine the simulator.
std::vector<std::string> server_scenarios() {
  std::vector<std::string> names;
  for (const Scenario& scenario : scenarios()) {
    const std::string name(scenario.name);
    if (scenario.must_find.empty() && !name.starts_with("journal")) names.push_back(name);
  }
  return names;
}

std::map<std::string, std::uint64_t> scenario_weights() {
  std::map<std::string, std::uint64_t> weights;
  for (const std::string& name : server_scenarios()) weights[name] = share_of_seeds(name);
  return weights;
}

std::vector<std::string> scenario_files() {
  std::vector<std::string> names;
  for (const Plan& plan : all_plans()) {
    if (find_scenario(plan.name) == nullptr) names.push_back(plan.name);
  }
  return names;
}

std::vector<exam::SeedSeen> outcomes_of(const WorkOrder& order) {
  std::vector<exam::SeedSeen> seen;
  run_seeds(order, [&](const SeedResult& result) {
    seen.push_back({.seed = result.seed,
                    .failed = result.outcome != Outcome::passed,
                    .check = result.check,
                    .detail = result.detail,
                    .digest = result.digest});
  });
  return seen;
}

WorkOrder order_for(const fs::path& program, std::uint32_t mutant, std::string scenario,
                    std::uint32_t jobs) {
  return {.scenario = std::move(scenario),
          .jobs = jobs,
          .twins_one_in = 0,
          .program = program.string(),
          .environment = {{"PERDURE_PLANT", std::to_string(mutant)}}};
}

std::vector<exam::SeedSeen> run_planted(const fs::path& counters, const fs::path& program,
                                        std::uint32_t plant, const std::string& scenario,
                                        std::uint64_t from, std::uint64_t to, std::uint32_t jobs,
                                        bool stop_at_failure) {
  WorkOrder order = order_for(program, plant, scenario, jobs);
  order.fail_fast = stop_at_failure;
  order.environment["PERDURE_PLANT_COUNTERS"] = counters.string();
  for (std::uint64_t seed = from; seed < to; ++seed) order.seeds.push_back(seed);
  return outcomes_of(order);
}

class Exam {
 public:
  explicit Exam(const ExamOptions& options)
      : options_(options), terminal_(::isatty(STDERR_FILENO) != 0) {}

  int run() {
    if (const auto plan = open_plan(options_.scenario); !options_.scenario.empty() && !plan) {
      std::cerr << plan.error().detail << "\n";
      return bad_usage;
    }
    const auto site = exam::find_site(path_or_none(options_.source), path_or_none(options_.build),
                                      path_or_none(options_.work), options_.jobs);
    if (!site) return broken(site.error().detail);
    if (const Result<void> read = read_plants(*site); !read) {
      std::cerr << read.error().detail << "\n";
      return bad_usage;
    }
    kept_ = keep();  // before hours of work
    if (options_.only_check || !kept_) return finish();
    exam::Workshop workshop(*site, [this](const std::string& what) { say(what); });
    if (const Result<void> ready = workshop.prepare(); !ready) return broken(ready.error().detail);
    const std::vector<exam::Planted> planted = workshop.build(plants_);
    return examine(*site, workshop, planted);
  }

 private:
  int broken(const std::string& why) const {
    std::cerr << "cannot run mutation testing: " << why << "\n";
    return harness_error;
  }

  void say(const std::string& what) const {
    std::cerr << (terminal_ ? "\r\033[K" : "") << what << (terminal_ ? "" : "\n") << std::flush;
  }

  // Those that fit into plants_, all others straight into the results.
  Result<void> read_plants(const exam::Site& site) {
    const fs::path where =
        options_.plants.empty() ? site.source / "tests" / "plants" : fs::path(options_.plants);
    TRY(read, exam::load_plants(where));
    for (const std::string& refused : read.refused) {
      std::cout << refused << "\n";
      results_.push_back({.plant = {.id = fs::path(refused.substr(0, refused.find(": "))).stem()},
                          .verdict = exam::Verdict::unfit,
                          .why = refused});
    }
    const std::set<std::string> only(options_.only.begin(), options_.only.end());
    std::set<std::string> known;
    for (exam::Plant& plant : read.plants) {
      known.insert(plant.id);
      if (!only.empty() && !only.contains(plant.id)) continue;
      if (const auto why = exam::misfit(plant, site.source)) {
        std::cout << plant.id << ": " << *why << "\n";
        results_.push_back({.plant = plant, .verdict = exam::Verdict::unfit, .why = *why});
      } else {
        plants_.push_back(std::move(plant));
      }
    }
    for (const std::string& id : only) {
      if (!known.contains(id))
        return fail(Code::invalid,
                    fmt::format("--only: no mutant in {} has the id '{}'", where.string(), id));
    }
    if (options_.only_check) {
      std::cout << fmt::format("{} mutants apply to the source\n", plants_.size());
      for (const exam::Plant& plant : plants_) {
        results_.push_back({.plant = plant, .verdict = exam::Verdict::fits});
      }
      return {};
    }
    auto canary = exam::parse_plant(canary_text);
    if (!canary) return fail(Code::invalid, canary.error().detail);
    if (const auto why = exam::misfit(*canary, site.source)) {
      return fail(Code::invalid, "the built-in mutant 'canary' does not apply: " + *why);
    }
    plants_.push_back(std::move(*canary));
    return {};
  }

  int examine(const exam::Site& site, const exam::Workshop& workshop,
              const std::vector<exam::Planted>& planted) {
    const fs::path counters = site.work / fmt::format("counters.{}", ::getpid());
    const exam::RunSeeds run = [&counters](const auto&... arguments) {
      return run_planted(counters, arguments...);
    };
    const auto batch = std::ranges::find_if(planted, [](const exam::Planted& each) {
      return each.form != exam::Form::replacement && !each.program.empty();
    });
    const fs::path plain = batch != planted.end() ? batch->program : workshop.plain_program();
    if (options_.survey > 0) take_survey(plain);
    exam::Examiner examiner({.seeds_most = options_.seeds,
                             .jobs = options_.jobs,
                             .scenarios = server_scenarios(),
                             .files = scenario_files(),
                             .counters = counters,
                             .plain = plain,
                             .weights = scenario_weights(),
                             .only_scenario = options_.scenario},
                            run);
    std::cout << exam::table_head() << "\n";
    // The canary comes last, and is examined as usual.
    const std::size_t timed = options_.cpu_seconds > 0 ? plants_.size() - 1 : 0;
    search_with_budget(timed, planted,
                       {static_cast<double>(options_.cpu_seconds), plain, site.work});
    for (std::size_t i = timed; i < plants_.size(); ++i) {
      const bool is_canary = i + 1 == plants_.size();
      if (options_.only_build) {
        add({.plant = plants_[i],
             .form = planted[i].form,
             .verdict = planted[i].program.empty() ? exam::Verdict::unfit : exam::Verdict::fits,
             .why = planted[i].why_not,
             .counted = planted[i].counted});
        continue;
      }
      if (terminal_) say(fmt::format("{} of {}: {}", i + 1, plants_.size(), plants_[i].id));
      const bool is_surveyed = options_.survey > 0 && !is_canary && !planted[i].program.empty();
      exam::PlantResult result = is_surveyed ? examine_by_survey(plants_[i], planted[i])
                                             : examiner.examine(plants_[i], planted[i]);
      if (planted[i].form != exam::Form::replacement) result.number = planted[i].number;
      workshop.forget(planted[i]);
      if (is_canary) canary_sang_ = result.verdict == exam::Verdict::found;
      add(std::move(result));
    }
    std::error_code ignored;
    fs::remove(counters, ignored);
    return finish();
  }

  void search_with_budget(std::size_t count, const std::vector<exam::Planted>& built,
                          const exam::TimedSearch& search) {
    std::atomic<std::size_t> next = 0;
    std::mutex reporting;
    const auto work = [&] {
      for (std::size_t i = next++; i < count; i = next++) {
        exam::PlantResult result = built[i].program.empty()
                                       ? exam::PlantResult{.plant = plants_[i],
                                                           .verdict = exam::Verdict::unfit,
                                                           .why = built[i].why_not}
                                       : exam::search_for(plants_[i], built[i], search);
        if (built[i].form != exam::Form::replacement) result.number = built[i].number;
        const std::scoped_lock lock(reporting);
        add(std::move(result));
      }
    };
    std::vector<std::jthread> threads;
    while (threads.size() < std::min<std::size_t>(options_.jobs, count)) threads.emplace_back(work);
  }

  std::string surveyed_scenario() const {
    return options_.scenario.empty() ? std::string(default_scenario()) : options_.scenario;
  }

  void take_survey(const fs::path& program) {
    say(fmt::format("finding the mutants that each of {} seeds executes", options_.survey));
    WorkOrder order = order_for(program, exam::survey_number, surveyed_scenario(), options_.jobs);
    for (std::uint64_t seed = 1; seed <= options_.survey; ++seed) order.seeds.push_back(seed);
    run_seeds(order, [this](const SeedResult& result) {
      if (result.outcome != Outcome::passed) {
        std::cout << fmt::format("seed {} is left out: it fails without any mutant\n", result.seed);
        return;
      }
      survey_.add(result.seed, result.scenario, result.digest, result.marks);
      slowest_seed_ = std::max(slowest_seed_, std::chrono::seconds(result.wall_us / 1'000'000 + 1));
    });
  }

  exam::PlantResult examine_by_survey(const exam::Plant& mutant, const exam::Planted& built) const {
    return survey_.examine(
        mutant, built, options_.seeds, [&](const std::vector<std::uint64_t>& seeds) {
          WorkOrder order =
              order_for(built.program, built.number, surveyed_scenario(), options_.jobs);
          order.seeds = seeds;
          order.fail_fast = true;
          order.patience = 3 * slowest_seed_;
          return outcomes_of(order);
        });
  }

  void add(exam::PlantResult result) {
    if (terminal_) std::cerr << "\r\033[K" << std::flush;
    std::cout << exam::table_line(result) << "\n" << std::flush;
    results_.push_back(std::move(result));
    kept_ = keep();
  }

  // Whole at any time, should somebody stop us.
  bool keep() const {
    if (options_.json.empty()) return true;
    std::ofstream file(options_.json);
    file << exam::to_json(results_, source_id());
    return !!file.flush();
  }

  int finish() const {
    const auto passed = std::ranges::count_if(results_, &exam::PlantResult::good);
    const auto failed = static_cast<std::ptrdiff_t>(results_.size()) - passed;
    std::uint64_t noise = 0;
    for (const exam::PlantResult& result : results_) noise += result.noise;
    if (noise > 0) {
      std::cout << fmt::format(
          "{} failures were ignored because the same seed also fails without the mutant\n", noise);
    }
    if (!canary_sang_)
      std::cout << "the built-in mutant 'canary' was not detected, so these results are invalid\n";
    std::cout << fmt::format("{} passed, {} failed\n", passed, failed);
    if (!kept_)
      std::cerr << "cannot write " << options_.json
                << "; check that its directory exists, is writable and has free space\n";
    if (!canary_sang_ || !kept_) return harness_error;
    return failed == 0 ? all_passed : check_failed;
  }

  const ExamOptions& options_;
  const bool terminal_;
  std::vector<exam::Plant> plants_;  // that fit; the last is the canary
  std::vector<exam::PlantResult> results_;
  exam::Survey survey_;
  std::chrono::seconds slowest_seed_{5};  // of the survey
  bool canary_sang_ = true, kept_ = true;
};

class ExamVerb final : public Verb {
 public:
  explicit ExamVerb(CLI::App& command) {
    command
        .add_option("--mutants", options_.plants,
                    "A mutant file, or a directory of them (default: tests/plants)")
        ->type_name("PATH");
    command.add_option("--only", options_.only, "Test only the mutants with these ids")
        ->type_name("ID,...")
        ->delimiter(',');
    command.add_option("--seeds", options_.seeds, "Maximum number of seeds for each mutant")
        ->type_name("N")
        ->capture_default_str();
    command
        .add_option("--scenario", options_.scenario,
                    "Give each mutant exactly what `run --scenario NAME --seeds N` runs")
        ->type_name("NAME");
    command.add_option("--jobs", options_.jobs, "Number of parallel processes, 1 to 64")
        ->type_name("N")
        ->check(CLI::Range(1, 64))
        ->capture_default_str();
    command.add_option("--json", options_.json, "Write the results as JSON")->type_name("FILE");
    command
        .add_option("--source", options_.source,
                    "The source tree (default: the one this program was built from)")
        ->type_name("DIR");
    command
        .add_option("--build", options_.build,
                    "Its build directory (default: the one that holds this program)")
        ->type_name("DIR");
    command
        .add_option("--work", options_.work,
                    "Where to build the mutants (default: a temporary directory)")
        ->type_name("DIR");
    auto* check = command.add_flag("--check", options_.only_check,
                                   "Only check that each mutant applies to the source");
    auto* build =
        command
            .add_flag("--only-build", options_.only_build, "Only check that each mutant compiles")
            ->excludes(check);
    command
        .add_option("--survey", options_.survey,
                    "Of seeds 1 to N, give each mutant only those that execute its code")
        ->type_name("N")
        ->check(CLI::Range(1, 1'000'000))
        ->excludes(check)
        ->excludes(build);
    command
        .add_option("--cpu-seconds", options_.cpu_seconds,
                    "Give each mutant N seconds of the default seeds and of all sweeps")
        ->type_name("N")
        ->check(CLI::Range(1, 1'000'000))
        ->excludes(check, build, "--survey", "--scenario", "--seeds");
  }
  int run() override { return Exam(options_).run(); }

 private:
  ExamOptions options_;
};

}  // namespace

std::unique_ptr<Verb> make_exam(CLI::App& command) { return std::make_unique<ExamVerb>(command); }

VerbEntry mutate_subcommand() {
  return {"mutate", "Mutation testing: build with known bugs and see if the checks find them.",
          make_exam,
          "A mutant is a small edit of the source, defined in a .txtpb file. The source tree is\n"
          "not modified. A built-in mutant, `canary`, verifies the procedure itself.\n"
          "\n"
          "Columns of the result table:\n"
          "  class        seeds allowed: EASY 50, MEDIUM 500, HARD 5000; CONTROL is harmless\n"
          "  seed         the first seed that detected the mutant\n"
          "  median       the median number of seeds needed to detect it\n"
          "  detected by  the check that failed, or the likely reason why none did\n"
          "  executed     how often the mutated code ran\n"
          "  differed     how often its value differed, or runs that differed/runs compared\n"
          "  seeds run    how many seeds each scenario ran, and which one found the mutant",
          "  perdure-sim mutate --check\n"
          "  perdure-sim mutate --only P05,S01 --seeds 40 --jobs 2\n"
          "  perdure-sim mutate --mutants DIR --scenario servers --seeds 60"};
}

}  // namespace perdure::sim::cli
