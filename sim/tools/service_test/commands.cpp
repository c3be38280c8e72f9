#include "sim/tools/service_test/commands.h"

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <filesystem>
#include <iostream>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "engine/base/bytes.h"
#include "engine/base/number.h"
#include "engine/wire/values.h"
#include "sim/framework/cli/extension.h"
#include "sim/framework/cli/report.h"
#include "sim/framework/trace/story_file.h"
#include "sim/tools/service_test/campaign.h"
#include "sim/tools/service_test/endpoint_flags.h"
#include "sim/tools/service_test/schedule.h"
#include "sim/tools/service_test/serve_command.h"
#include "sim/tools/service_test/triage.h"

namespace perdure::sim::service_test {
namespace {

class TestCommand final : public cli::Verb {
 public:
  explicit TestCommand(CLI::App& command) : endpoint_(command, "30s") {
    endpoint_.add_upgrade_options(command);
    add_workload_options(command);
    add_fault_options(command);
    add_campaign_options(command);
  }

  int run() override {
    auto endpoint = endpoint_.options();
    if (!endpoint) return report_error(endpoint.error());
    if (workload_.real_clock) endpoint->moves_clock = false;
    if (const auto ready = complete_options(*endpoint); !ready) return report_error(ready.error());
    return run_campaign(*endpoint, workload_, campaign_);
  }

 private:
  void add_workload_options(CLI::App& command) {
    auto* client = command
                       .add_option("--client", workload_.client,
                                   "The handler that each client calls once, with {\"client\": N}")
                       ->type_name("HANDLER");
    command.add_option("--calls", calls_file_, "A file of calls that each client makes instead")
        ->type_name("FILE")
        ->excludes(client);
    command.add_option("--clients", clients_, "Number of clients (default: 3, or 1 with --calls)")
        ->type_name("N")
        ->check(CLI::Range(1u, clients_max));
    command
        .add_option("--check", workload_.check,
                    "The handler that runs last; a terminal error fails the seed")
        ->type_name("HANDLER");
    command
        .add_option("--setup", workload_.setup,
                    "The handler that runs first, to reset state outside of Perdure")
        ->type_name("HANDLER");
    command
        .add_option("--allow-unfinished", workload_.allow_unfinished,
                    "Services or handlers that may still be waiting at the end")
        ->type_name("NAME...")
        ->delimiter(',');
    command
        .add_option("--max-steps", workload_.steps_max,
                    "Steps of one invocation; a seed gets ten times as many")
        ->type_name("N")
        ->check(CLI::Range(1, 1'000'000))
        ->capture_default_str();
    command
        .add_option("--background-timers", workload_.background_timers,
                    "Timers in a row to wait for between the clients and the check")
        ->type_name("N")
        ->check(CLI::Range(0, 1'000'000))
        ->capture_default_str();
    command
        .add_option("--admin", admin_,
                    "Send this to the admin API before the clients start, to set a\nlimit or a "
                    "schedule: 'PUT /schedules/daily {...}'")
        ->type_name("REQUEST")
        ->allow_extra_args(false);
  }

  void add_fault_options(CLI::App& command) {
    command
        .add_option("--cancel", workload_.cancel,
                    "Cancel some invocations of these services or handlers; * is a\nwildcard")
        ->type_name("PATTERN...")
        ->delimiter(',');
    command
        .add_option("--restarts", restarts_,
                    "Restarts of the process behind --run: lenient (the default)\nallows for fakes "
                    "in its memory; strict; off")
        ->type_name("MODE");
    command.add_flag_callback(
        "--no-streaming", [this] { workload_.streaming = false; },
        "Call handlers only in request-response mode");
    endpoint_.add_clock_flag(command);
    command.add_flag("--real-clock", workload_.real_clock, "The same as --no-process-clock");
  }

  void add_campaign_options(CLI::App& command) {
    auto* seeds = command.add_option("--seeds", campaign_.seeds, "Run seeds 1 to N")
                      ->type_name("N")
                      ->check(CLI::Range(1, 100'000'000))
                      ->capture_default_str();
    auto* range =
        command.add_option("--seed-range", range_, "Run these seeds instead; 7:9 means 7 and 8")
            ->type_name("RANGE")
            ->excludes(seeds);
    command
        .add_option("--from-commit", commit_,
                    "Derive the seeds after 1 and 2 from this commit hash")
        ->type_name("HASH")
        ->excludes(range);
    command.add_option("--time-budget", time_budget_, "Start no new seed after this time")
        ->type_name("TIME");
    command
        .add_option("--jobs", campaign_.jobs,
                    "Seeds at a time, 1 to 64; with --run, each gets its own process")
        ->type_name("N")
        ->check(CLI::Range(1, 64))
        ->capture_default_str();
    command.add_flag("--keep-going,!--fail-fast", campaign_.keep_going,
                     "Continue after a failure, or stop at the first (the default)");
    command.add_flag("--shrink,!--no-shrink", campaign_.shrink,
                     "Reduce a failure to the faults that it needs (the default), or not");
    command
        .add_option("--out", campaign_.directory,
                    "Where to write recordings of failures (default: here)")
        ->type_name("DIR");
    command.add_option("--junit", campaign_.junit, "Write a JUnit XML report")->type_name("FILE");
    command.add_option("--json", campaign_.json, "Write one line of JSON for each seed")
        ->type_name("FILE");
  }

  Result<void> complete_options(const EndpointOptions& endpoint) {
    TRY_VOID(read_calls());
    TRY_VOID(read_restarts(endpoint));
    for (const std::string& text : admin_) {
      TRY(request, AdminRequest::from_text(text));
      workload_.admin.push_back(std::move(request));
    }
    workload_.clients = clients_ > 0 ? clients_ : workload_.calls.empty() ? 3 : 1;
    if (!time_budget_.empty()) {
      TRY(budget, positive_time("--time-budget", time_budget_));
      campaign_.time_budget = budget;
    }
    if (!commit_.empty()) campaign_.first_seed = 1 + (hash64(commit_) >> 24);
    campaign_.sweeps_first = !commit_.empty();
    TRY_VOID(read_range());
    if (campaign_.jobs == 1) return {};
    for (const EndpointOptions::Version& version : {endpoint.first, endpoint.upgrade}) {
      if (version.url.empty()) continue;
      if (version.command.empty() && workload_.setup.empty() && endpoint.first.command.empty()) {
        continue;
      }
      return fail(Code::invalid, "with --jobs, seeds would share the endpoint at " + version.url +
                                     " and its state; give only a command, or use --jobs 1");
    }
    return {};
  }

  Result<void> read_restarts(const EndpointOptions& endpoint) {
    if (restarts_.empty()) return {};
    const std::string mode = wire::keyword_of(restarts_);
    const Result<bool> on =
        mode == "strict" || mode == "lenient" ? true : wire::boolean_value(mode);
    if (!on)
      return fail(Code::invalid,
                  "invalid --restarts '" + restarts_ + "'; give lenient, strict or off");
    if (*on && endpoint.first.command.empty()) return fail(Code::invalid, "--restarts needs --run");
    campaign_.restarts = !*on               ? Restarts::off
                         : mode == "strict" ? Restarts::strict
                                            : Restarts::lenient;
    return {};
  }

  Result<void> read_calls() {
    constexpr std::uintmax_t bytes_max = 64u << 20;
    std::error_code error;
    // No handler's name is the path of a file, so --client may name the file too.
    if (std::filesystem::is_regular_file(workload_.client, error)) {
      calls_file_ = std::exchange(workload_.client, "");
    }
    if (calls_file_.empty()) {
      if (!workload_.client.empty()) return {};
      return fail(Code::invalid, "say what to call: --client Service/handler, or --calls FILE");
    }
    if (std::filesystem::file_size(calls_file_, error) > bytes_max) {
      return fail(Code::invalid, fmt::format("cannot read {}: {}", calls_file_,
                                             error ? error.message() : "it is larger than 64 MiB"));
    }
    TRY(text, trace::read_file(calls_file_));
    TRY(calls, parse_calls(calls_file_, text));
    // A key may be any text, so this is no error.
    const auto has_variable = [](const Call& call) {
      const std::size_t at = call.path.find_first_of("${");
      return at != std::string::npos &&
             !std::string_view(call.path).substr(at).starts_with("{client}");
    };
    if (const auto call = std::ranges::find_if(calls, has_variable); call != calls.end())
      fmt::print(stderr, "warning: {}: only {{client}} is replaced in a call\n", call->origin);
    workload_.calls = std::move(calls);
    return {};
  }

  Result<void> read_range() {
    if (range_.empty()) return {};
    const std::string_view range = range_;
    const std::size_t colon = range.find(':');
    const auto first = number_in(range.substr(0, colon));
    const auto end = number_in(range.substr(colon + 1));
    if (!first || !end || *end <= *first) {
      return fail(Code::invalid, fmt::format("invalid --seed-range '{}'; give FIRST:END with FIRST "
                                             "< END, for example 100:200",
                                             range));
    }
    campaign_.first_seed = *first;
    campaign_.seeds = *end - *first;
    return {};
  }

  EndpointFlags endpoint_;
  Workload workload_{.strict_admin = true};
  CampaignOptions campaign_;
  std::uint32_t clients_ = 0;  // 0: not given
  std::string calls_file_, range_, commit_, time_budget_, restarts_;
  std::vector<std::string> admin_;
};

// Wraps `replay` or `shrink`, and takes over when the argument is a recording.
class RecordingCommand final : public cli::Verb {
 public:
  RecordingCommand(CLI::App& command, std::unique_ptr<cli::Verb> wrapped)
      : command_(command),
        wrapped_(std::move(wrapped)),
        shrinks_(command.get_name() == "shrink"),
        wrapped_options_(command.get_options()),
        endpoint_(command, shrinks_ ? "30s" : "1h") {  // a replay may stand at a breakpoint
    endpoint_.add_upgrade_options(command);
    if (!shrinks_) command.add_flag("--steps", steps_, "Print every step of every handler");
    for (CLI::Option* option : command.get_options()) {
      if (std::ranges::count(wrapped_options_, option) == 0) {
        option->group("For a recording from `test`");
      }
    }
  }

  int run() override {
    const auto path = command_.get_option("token")->as<std::string>();
    if (!is_recording(path)) {
      if (!endpoint_.given() && !steps_) return wrapped_->run();
      return report_error({Code::invalid, path + " is not a recording from `perdure-sim test`"});
    }
    const Result<int> code = run_recording(path);
    return code ? *code : report_error(code.error());
  }

 private:
  Result<int> run_recording(const std::string& path) {
    const std::set<std::string> usable = {"token", "--verbose", "--out", "--budget", "--tries"};
    for (const CLI::Option* option : wrapped_options_) {
      if (option->count() == 0 || usable.contains(option->get_name())) continue;
      return fail(Code::invalid, option->get_name() + " does not apply to a recording");
    }
    TRY(recording, read_recording(path));
    if (shrinks_) return shrink_live(path, recording);
    if (endpoint_.given()) return replay_live(recording);
    TRY(replayed, replay(recording));
    const bool is_exact = replayed.verdict.digest == recording.result.digest;
    recording.result = cli::result_of(recording.result.seed, replayed.verdict);
    return print_result(recording, replayed.events,
                        is_exact ? "replayed exactly, without the endpoint"
                                 : "replayed without the endpoint; another build made the "
                                   "recording, so times and ids differ");
  }

  Result<EndpointOptions> endpoint_for(const Recording& recording) const {
    if (recording.workload.external) {
      return fail(Code::invalid, fmt::format("this recording is from a test runner; to repeat it "
                                             "live, run that test with PERDURE_SIM_SEED={}",
                                             recording.result.seed));
    }
    TRY(options, endpoint_.options());
    if (const std::size_t count = recording.services.deployments().size();
        count > 1 + options.others.size()) {
      return fail(
          Code::invalid,
          fmt::format("the recorded run has {} endpoints; give a --run or an --endpoint for each",
                      count));
    }
    options.moves_clock = recording.clock_moved;
    const bool upgrades = recording.schedule.settings.contains(upgrade_setting);
    if (upgrades == options.upgrade.given()) return options;
    return fail(Code::invalid,
                upgrades ? "the recorded run has an upgrade; give --upgrade-to or --upgrade-run"
                         : "the recorded run has no upgrade; give only one version");
  }

  Result<int> replay_live(const Recording& recorded) const {
    TRY(options, endpoint_for(recorded));
    options.show_output = true;
    TRY(endpoint, Endpoint::open(options));
    TRY_VOID(check_workload(endpoint.services(), recorded.workload));
    std::string events;
    LiveHooks hooks;
    if (endpoint.can_restart()) hooks.restart = [&] { return endpoint.restart_in_run(); };
    const Recording live = record(endpoint, recorded.workload, recorded.schedule, &events, hooks);
    if (live.result.outcome == cli::Outcome::harness) return fail(Code::failed, live.result.detail);
    return print_result(
        live, events,
        fmt::format("ran the recorded schedule live, with {}: {}", faults_text(live),
                    live.fails_like(recorded) ? "it fails as recorded"
                    : live.passed()           ? "the recorded failure did not happen"
                                              : "it fails in another way"));
  }

  int print_result(const Recording& run, const std::string& events, const std::string& how) const {
    if (steps_ || command_.count("--verbose") > 0) std::cout << events;
    if (!run.passed()) std::cout << failure_text(run) << "\n";
    std::cout << how << (run.passed() ? "\n1 passed, 0 failed\n" : "\n0 passed, 1 failed\n");
    return cli::exit_code_of({run.result});
  }

  Result<int> shrink_live(const std::string& path, const Recording& recorded) const {
    TRY(options, endpoint_for(recorded));
    TRY(runner, Runner::open(options, recorded.workload, 1));
    Triage triage(runner, [](const std::string& line) { std::cout << line << "\n"; });
    TRY_VOID(triage.calibrate());
    runner.isolate(runner.endpoint().can_restart());
    TRY(live, runner.run(recorded.schedule));
    if (!live.fails_like(recorded)) {
      std::cout << "the schedule no longer fails as recorded, so there is nothing to shrink\n";
      return cli::all_passed;
    }
    ShrinkBudget budget;
    budget.time = std::chrono::seconds(command_.get_option("--budget")->as<std::uint32_t>());
    budget.runs = command_.get_option("--tries")->as<std::uint64_t>();
    TRY(small, triage.shrink(std::move(live), budget));
    std::string out = command_.get_option("--out")->as<std::string>();
    if (out.empty()) out = std::filesystem::path(path).replace_extension().string() + "-small.json";
    TRY_VOID(write_recording(out, small));
    std::cout << fmt::format("{}\nbefore: {}\nafter:  {}\nwrote {}\n", failure_text(small),
                             faults_text(recorded), faults_text(small), out);
    return cli::all_passed;
  }

  CLI::App& command_;
  const std::unique_ptr<cli::Verb> wrapped_;
  const bool shrinks_;
  const std::vector<CLI::Option*> wrapped_options_;
  EndpointFlags endpoint_;
  bool steps_ = false;
};

Result<std::unique_ptr<trace::Story>> trace_of_recording(const std::string& path) {
  TRY(recording, read_recording(path));
  auto story = std::make_unique<trace::Story>();
  TRY(replayed, replay(recording, story.get()));
  const Verdict& verdict = replayed.verdict;
  const Finding finding = verdict.finding.value_or(Finding());
  trace::About& about = story->about;
  about.token = path;
  about.build = recording.source;
  about.scenario = recording.schedule.name;
  about.tale = recording.schedule.story;
  about.seed = recording.result.seed;
  about.drawn = verdict.drawn;
  about.events = verdict.events;
  about.time = verdict.time;
  about.digest = verdict.digest;
  about.check = finding.check;
  about.subject = finding.subject;
  about.detail = finding.detail;
  return story;
}

}  // namespace

void add_commands() {
  cli::Extension& extension = cli::extension();
  extension.verbs.push_back(
      {.name = "test",
       .story = "Test your own services, in any language, under faults.",
       .make = [](CLI::App& command) -> std::unique_ptr<cli::Verb> {
         return std::make_unique<TestCommand>(command);
       },
       .details =
           "A simulated cluster calls the real endpoint of any Restate SDK. It finds handlers "
           "that\n"
           "are not deterministic, deadlock, never finish or fail for ever, and it repeats run\n"
           "closures. A failure is written to a recording, which `replay` and `trace` read "
           "without\n"
           "the endpoint.\n"
           "\n"
           "A HANDLER is Service/handler or Object/key/handler. A file of calls has one on each\n"
           "line, followed by its body; {client} stands for the client's number:\n"
           "  Cart/c{client}/add {\"item\": \"tea\"}\n"
           "  Signup/ann/run/send\n"
           "  sleep 2h",
       .examples =
           "  perdure-sim test --run \"node app.js\" --client Bank/client --check Bank/check\n"
           "  perdure-sim test --run \"node shop.js\" --run \"python bank.py\" --calls calls.txt\n"
           "  perdure-sim test --endpoint http://127.0.0.1:9080 --calls calls.txt --seeds 200"});
  extension.verbs.push_back(serve_command());
  extension.wrap = [](CLI::App& command, std::unique_ptr<cli::Verb>& verb) {
    if (command.get_name() != "replay" && command.get_name() != "shrink") return;
    verb = std::make_unique<RecordingCommand>(command, std::move(verb));
  };
  extension.owns = is_recording;
  extension.trace = trace_of_recording;
}

}  // namespace perdure::sim::service_test
