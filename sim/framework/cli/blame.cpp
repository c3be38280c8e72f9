// perdure-sim blame: when did the failure of this seed become inevitable?
//
// The run is repeated, but from some time on all random choices are new, and the faults that have
// not begun are moved or left out. Before the damage is done, that saves some runs, and afterwards
// none:
//
//     share of runs that   1 |                 ________
//     still fail             |       _________|
//                          0 |______/         ^ the damage is done
//                              0 s            12.4 s      18 s: detected
//
// A bisection follows noise as readily as a step, so further runs must confirm both ends.
#include <CLI/CLI.hpp>
#include <cmath>
#include <iostream>

#include <fmt/format.h>

#include "sim/framework/cli/child.h"
#include "sim/framework/cli/report.h"
#include "sim/framework/cli/told.h"
#include "sim/framework/cli/verbs.h"
#include "sim/framework/trace/view.h"

namespace perdure::sim::cli {
namespace {

constexpr std::uint64_t confirming_runs_min = 30;
constexpr double significance = 0.01;
constexpr Nanos resolution = 100 * microsecond;
constexpr std::size_t entries_shown_max = 12;

double seconds(Nanos time) { return static_cast<double>(time) / 1e9; }

// Fisher's exact test: the chance of at least so many failures in the later of two equal samples,
// if the time made no difference.
double chance_of_rise(std::uint64_t before, std::uint64_t after, std::uint64_t runs) {
  const auto log_choose = [](std::uint64_t n, std::uint64_t k) {
    const auto log_factorial = [](std::uint64_t x) {
      return std::lgamma(static_cast<double>(x + 1));
    };
    return log_factorial(n) - log_factorial(k) - log_factorial(n - k);
  };
  const std::uint64_t failures = before + after;
  double chance = 0;
  for (std::uint64_t later = after; later <= std::min(runs, failures); ++later) {
    chance += std::exp(log_choose(runs, later) + log_choose(runs, failures - later) -
                       log_choose(2 * runs, failures));
  }
  return chance;
}

class Blame final : public Verb {
 public:
  explicit Blame(CLI::App& command) {
    command.add_option("token", what_, "A replay token from `run`, or a schedule file")->required();
    command.add_option("--tries", tries_, "Number of runs at each step of the bisection")
        ->type_name("N")
        ->check(CLI::Range(1, 10'000))
        ->capture_default_str();
    command.add_flag("--force", force_, "Accept a token from another commit; the run may differ");
  }

  int run() override {
    const auto seed = find_seed(what_, force_);
    if (!seed) {
      std::cerr << seed.error().detail << "\n";
      return bad_usage;
    }
    seed_ = &*seed;
    const auto story = tell(*seed);  // It also dates the death of a process.
    const trace::About& about = story->about;
    if (about.passed()) {
      std::cout << "the seed passes, so there is no failure to locate\n";
      return all_passed;
    }
    identity_ = identity_of({.check = about.check, .subject = about.subject});
    std::cout << fmt::format("failure: {}, detected at {:.6f} s\n", identity_, seconds(about.time));
    Nanos open = 0, decided = about.time + 1;
    if (count_failures(open, tries_) == tries_) {
      return cannot_tell("it fails whatever the random choices are, so no one moment decides it");
    }
    while (decided - open > resolution) {
      const Nanos middle = open + (decided - open) / 2;
      (count_failures(middle, tries_) == tries_ ? decided : open) = middle;
    }
    return confirm(*story, open, decided);
  }

 private:
  int confirm(const trace::Story& story, Nanos open, Nanos decided) {
    std::cout << "confirming with further runs:\n";
    const std::uint64_t runs = std::max(confirming_runs_min, 3 * tries_);
    const std::uint64_t before = count_failures(open, runs), after = count_failures(decided, runs);
    if (10 * after < 9 * runs || chance_of_rise(before, after, runs) > significance) {
      return cannot_tell(
          "the share of failing runs rises gradually. Shrink the seed first, or raise --tries");
    }
    if (decided > story.about.time) {
      return cannot_tell(
          "new choices can avoid the failure until it is detected, so start at that moment with "
          "`why`");
    }
    std::cout << fmt::format(
        "the failure became inevitable between {:.6f} s and {:.6f} s of simulated time, where the "
        "failing runs rise from {} to {} of {}\n",
        seconds(open), seconds(decided), before, after, runs);
    print_entries(story, open, decided);
    return all_passed;
  }

  static int cannot_tell(std::string_view why) {
    std::cout << "cannot tell when the failure became inevitable: " << why << "\n";
    return inconclusive;
  }

  static void print_entries(const trace::Story& story, Nanos from, Nanos until) {
    std::size_t shown = 0;
    for (std::uint64_t number = 1; number <= story.size(); ++number) {
      const trace::Moment& moment = story.moment(number);
      const bool is_io = moment.what == trace::What::disk || moment.what == trace::What::send;
      if (moment.at < from || moment.at >= until || !(is_io || trace::is_transition(moment.what)))
        continue;
      if (++shown <= entries_shown_max) std::cout << trace::line_of(story, number, false) << "\n";
    }
    if (shown > entries_shown_max) std::cout << "(" << shown - entries_shown_max << " more)\n";
  }

  std::uint64_t count_failures(Nanos from, std::uint64_t runs) {
    std::uint64_t same = 0;
    for (std::uint64_t i = 0; i < runs; ++i) {
      const ChildRun run =
          run_in_child(seed_->plan, {.seed = seed_->token.seed,
                                     .reseed_at = from,
                                     .reseed_salt = ++salts_ * 0x9E3779B97F4A7C15u});
      const bool fails = run.result.outcome != Outcome::passed;
      same += fails && identity_of(run.result) == identity_ ? 1 : 0;
    }
    std::cout << fmt::format("  new random choices from {:>12.6f} s: {:>2} of {} runs fail\n",
                             seconds(from), same, runs)
              << std::flush;
    return same;
  }

  std::string what_, identity_;
  const OneSeed* seed_ = nullptr;
  std::uint64_t tries_ = 10, salts_ = 0;
  bool force_ = false;
};

}  // namespace

std::unique_ptr<Verb> make_blame(CLI::App& command) { return std::make_unique<Blame>(command); }

}  // namespace perdure::sim::cli
