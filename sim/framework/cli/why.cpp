// perdure-sim why: from one event back along its causes, in words.
//
//     perdure-sim why S2-af70091c2d3e-3fa2c1d0-journal-77120              why it failed
//     perdure-sim why S2-af70091c2d3e-3fa2c1d0-journal-77120 event:84131
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <iostream>

#include <fmt/format.h>

#include "sim/framework/cli/report.h"
#include "sim/framework/cli/told.h"
#include "sim/framework/cli/verbs.h"
#include "sim/framework/trace/why.h"

namespace perdure::sim::cli {
namespace {

class Why final : public Verb {
 public:
  explicit Why(CLI::App& command) {
    command
        .add_option("token", token_,
                    "A replay token, a schedule file, or a file from `trace --out`")
        ->required();
    command.add_option("event", event_, "The event to explain, as event:N (default: the failure)");
    command.add_option("--links", links_, "Maximum number of lines")
        ->type_name("N")
        ->capture_default_str();
    command.add_flag("--all", all_,
                     "Also show scheduler steps: fiber switches, timers and loop turns");
    command.add_flag("--force", force_, "Accept a token from another commit; the run may differ");
  }

  int run() override {
    const auto done = explain();
    if (done) return all_passed;
    std::cerr << done.error().detail << "\n";
    return bad_usage;
  }

 private:
  Result<void> explain() {
    std::optional<std::uint64_t> event;
    if (!event_.empty()) {
      TRY(number, event_number(event_));
      event = number;
    }
    TRY(story, find_story(token_, force_));
    if (!event && story->about.passed()) {
      return fail(Code::invalid,
                  "the run passed, so there is no failure to explain; name an event, as event:N");
    }
    const std::uint64_t moment =
        event ? trace::face_of_event(*story, *event) : trace::origin_of_failure(*story);
    if (moment == 0 && !event) {
      return fail(Code::invalid,
                  "a deadline has passed, and no event of the trace belongs to what is stuck; "
                  "`replay` shows the state at that time, or name an event, as event:N");
    }
    if (moment == 0) {
      return fail(Code::invalid, fmt::format("event {} does not exist; the run has {} events",
                                             *event, story->about.events));
    }
    std::cout << fmt::format("{:>12} {:>8}  {}\n", "time (s)", "event",
                             event || !story->about.is_stall()
                                 ? "what happened, latest first"
                                 : trace::name_of_origin(story->about));
    std::cout << trace::why(*story, moment, links_, all_, ::isatty(STDOUT_FILENO) != 0);
    return {};
  }

  std::string token_, event_;
  std::size_t links_ = 40;
  bool all_ = false, force_ = false;
};

}  // namespace

std::unique_ptr<Verb> make_why(CLI::App& command) { return std::make_unique<Why>(command); }

}  // namespace perdure::sim::cli
