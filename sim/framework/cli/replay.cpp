// perdure-sim replay: runs one seed again, and prints what failed and what led to it.
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <csignal>
#include <iostream>
#include <sstream>

#include <fmt/format.h>

#include "sim/framework/cli/last_fault.h"
#include "sim/framework/cli/report.h"
#include "sim/framework/cli/self.h"
#include "sim/framework/cli/told.h"
#include "sim/framework/cli/verbs.h"
#include "sim/framework/trace/story_file.h"
#include "sim/framework/trace/view.h"
#include "sim/framework/trace/why.h"

namespace perdure::sim::cli {
namespace {

class Replay final : public Verb {
 public:
  explicit Replay(CLI::App& command) {
    command.add_option("token", token_, "A replay token from `run`, or a schedule file")
        ->required();
    command
        .add_option("--break-at", break_at_,
                    "Raise SIGTRAP for a debugger before this event, given as event:N")
        ->type_name("EVENT");
    if (self().has_guest_processes) {
      command
          .add_option("--debug", debugged_,
                      "Under gdb, follow this process, such as n1.2 or client1.1/7")
          ->type_name("PROCESS");
    }
    command.add_option("--history", history_, "Write the client operations as JSON lines")
        ->type_name("FILE");
    command.add_flag("-v,--verbose", verbose_,
                     "Also print the setup, the end of the trace and the whole finding");
    command.add_flag("--force", force_, "Accept a token from another commit; the run may differ");
  }

  int run() override {
    const auto seed = find_seed(token_, force_);
    if (!seed) {
      std::cerr << seed.error().detail << "\n";
      return bad_usage;
    }
    if (!debugged_.empty() && (!is_under_debugger() || !break_at_.empty())) {
      std::cerr
          << "--debug needs a debugger, as in `gdb --args`, and cannot be used with --break-at\n";
      return bad_usage;
    }
    Config config;
    if (!break_at_.empty()) {
      const auto event = event_number(break_at_);
      if (!event) {
        std::cerr << event.error().detail << "\n";
        return bad_usage;
      }
      config.break_at_event = *event;
      config.break_reached = stop_here;
    }
    std::cout << seed->title() << std::flush;
    std::string history;
    config.history = &history;
    const auto story = break_at_.empty() ? tell(*seed, config) : tell_here(*seed, config);
    if (break_at_.empty()) compare_without_last_fault(*seed, *story);
    if (!story->about.passed() && !verbose_) print_finding(*story);
    if (verbose_) print_tail(*story);
    const bool is_compiled_in =
        default_scenario() == every_server && !seed->plan.name.starts_with('/');
    const Comparison comparison =
        compare_with_token(seed->token, story->about.digest, source_id(), is_compiled_in);
    std::cout << comparison.text;
    const int verdict = verbose_ ? print_verdict(story->about) : print_summary(story->about);
    const auto kept = keep_history(history);
    if (break_at_.empty() && is_under_debugger()) run_for_debugger(*seed, story->about);
    if (kept) return comparison.is_nondeterminism ? nondeterminism : verdict;
    std::cerr << kept.error().detail << "\n";
    return harness_error;
  }

 private:
  // The first run was in a child process, which a debugger does not follow.
  void run_for_debugger(const OneSeed& seed, const trace::About& about) const {
    std::cout << "\nrunning the seed again in this process, for the debugger\n";
    if (self().has_guest_processes)
      std::cout << "in gdb, first enter: handle SIGSYS nostop noprint\n";
    std::cout.flush();
    self().is_debugged = true;
    self().debugged_incarnation =
        !debugged_.empty() ? debugged_ : about.detail.substr(0, about.detail.find_first_of(" ,:"));
    (void)seed.run({});
  }

  Result<void> keep_history(const std::string& lines) const {
    if (history_.empty()) return {};
    if (lines.empty()) {
      return fail(Code::invalid,
                  "cannot write --history: this scenario records no client history, or the run did "
                  "not finish");
    }
    return trace::write_file(history_, lines);
  }

  void print_finding(const trace::Story& story) const {
    constexpr std::size_t causes_max = 5, faults_max = 5;
    const trace::About& about = story.about;
    std::cout << fmt::format("failed: {} ({})\n", about.check, about.subject);
    std::istringstream detail(about.detail);
    // The stacks of a death or a deadlock are indented, and are what the reader needs.
    const std::size_t detail_lines_max = about.detail.contains("\n    ") ? 60 : 5;
    std::size_t lines = 0;
    for (std::string line; std::getline(detail, line);) {
      if (++lines <= detail_lines_max) std::cout << line << "\n";
    }
    if (lines > detail_lines_max) std::cout << "(" << lines - detail_lines_max << " more lines)\n";
    if (!about.context.empty()) std::cout << "\n" << about.context;
    const bool colour = ::isatty(STDOUT_FILENO) != 0;
    const auto faults = trace::chosen(story, {.kinds = {trace::What::fault}});
    const std::size_t shown = std::min(faults.size(), faults_max);
    if (shown > 0) std::cout << fmt::format("\nlast {} of {} faults:\n", shown, faults.size());
    for (const std::uint64_t number : std::span(faults).last(shown)) {
      std::cout << trace::line_of(story, number, colour) << "\n";
    }
    if (!about.departure.empty()) std::cout << "\n" << about.departure;
    if (const std::uint64_t found = trace::origin_of_failure(story); found != 0) {
      std::cout << "\n" << trace::name_of_origin(about) << ":\n";
      std::istringstream causes(trace::why(story, found, causes_max, /*all=*/false, colour));
      for (std::string line; std::getline(causes, line);) {
        if (!line.starts_with('(')) std::cout << line << "\n";  // the notes name flags of `why`
      }
    }
    std::cout << fmt::format("\nfor more, add --verbose, or run `{}`\n",
                             command_text({"shrink", token_}));
  }

  static int print_summary(const trace::About& about) {
    std::cout << fmt::format("{} events, {:.3f} simulated seconds, digest {}\n{}\n", about.events,
                             static_cast<double>(about.time) / 1e9,
                             about.digest.empty() ? "none" : about.digest,
                             about.passed() ? "passed\n1 passed, 0 failed" : "0 passed, 1 failed");
    return exit_code_of(about);
  }

  static void print_tail(const trace::Story& story) {
    constexpr std::size_t tail_lines = 60;
    const auto numbers = trace::chosen(story, {});
    const std::size_t skipped = numbers.size() - std::min(numbers.size(), tail_lines);
    std::cout << trace::column_heads();
    for (std::size_t i = skipped; i < numbers.size(); ++i) {
      std::cout << trace::line_of(story, numbers[i], ::isatty(STDOUT_FILENO) != 0) << "\n";
    }
  }

  // For the debugger that waits for the signal: the last events before this one.
  static void stop_here(const Loop& loop) {
    constexpr std::size_t shown = 20;
    const std::vector<Happened> recent = loop.recent();
    for (std::size_t i = recent.size() - std::min(shown, recent.size()); i < recent.size(); ++i) {
      const Happened& each = recent[i];
      std::cerr << fmt::format("{:>12.6f} {:>8}  host {}.{} fiber {} {}\n",
                               static_cast<double>(each.at) / 1e9, each.event, each.life.host,
                               each.life.incarnation, each.fiber, name_of(each.kind));
    }
    std::raise(SIGTRAP);
  }

  std::string token_, break_at_, history_, debugged_;
  bool force_ = false, verbose_ = false;
};

}  // namespace

std::unique_ptr<Verb> make_replay(CLI::App& command) { return std::make_unique<Replay>(command); }

}  // namespace perdure::sim::cli
