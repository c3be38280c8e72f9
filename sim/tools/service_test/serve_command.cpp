#include "sim/tools/service_test/serve_command.h"

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <filesystem>
#include <functional>
#include <iostream>
#include <memory>
#include <utility>

#include "sim/framework/cli/report.h"
#include "sim/tools/service_test/campaign.h"
#include "sim/tools/service_test/endpoint_flags.h"
#include "sim/tools/service_test/external_test.h"
#include "sim/tools/service_test/gateway.h"
#include "sim/tools/service_test/history.h"
#include "sim/tools/service_test/schedule.h"
#include "sim/tools/service_test/service_clock.h"
#include "sim/tools/service_test/text.h"
#include "sim/tools/service_test/totals.h"

namespace perdure::sim::service_test {
namespace {

class ServeCommand final : public cli::Verb {
 public:
  explicit ServeCommand(CLI::App& command) : endpoint_(command, "30s") {
    command.add_option("--seed", seed_, "Decides the faults; 0 has none")
        ->type_name("N")
        ->check(CLI::Range(std::int64_t{0}, INT64_MAX))
        ->capture_default_str();
    command.add_option("--steps", steps_, "Spread the faults over the first N steps of handlers")
        ->type_name("N")
        ->check(CLI::Range(0, 100'000'000))
        ->capture_default_str();
    command.add_flag("--manual-time", workload_.manual_time,
                     "Let time pass only on POST /simulation/advance");
    command
        .add_flag("--restart", restarts_, "Restart the process behind --run in every fifth seed")
        ->needs("--run");
    command.add_flag_callback(
        "--no-streaming", [this] { workload_.streaming = false; },
        "Call handlers only in request-response mode");
    command.add_flag_callback(
        "--no-retries", [this] { workload_.retries = false; },
        "Kill an invocation at its first error, unless it has a retry policy");
    endpoint_.add_clock_flag(command);
    command
        .add_option("--clock-file", clock_file_,
                    "Keep the time in this file, which the service reads as its clock")
        ->type_name("FILE")
        ->excludes("--run");
    command
        .add_option("--history", history_file_,
                    "Hand on what the seeds of one test have seen in this file")
        ->type_name("FILE");
    command
        .add_option("--max-steps", workload_.steps_max,
                    "Steps of one invocation; a seed gets ten times as many")
        ->type_name("N")
        ->check(CLI::Range(1, 1'000'000))
        ->capture_default_str();
    command
        .add_option("--out", directory_,
                    "Where to write the recording of a failure (default: here)")
        ->type_name("DIR");
  }

  int run() override {
    const Result<int> code = serve();
    return code ? *code : report_error(code.error());
  }

 private:
  Result<int> serve() const {
    TRY(options, endpoint_.options());
    Gateway gateway(options.timeout);
    TRY_VOID(gateway.listen());
    options.variables = {{"RESTATE_INGRESS_URL", gateway.for_service().ingress},
                         {"RESTATE_ADMIN_URL", gateway.for_service().admin}};
    options.clock_file = clock_file_;
    TRY(history, history_file_.empty() ? History() : read_history(history_file_));
    TRY(endpoint, Endpoint::open(options));
    const ServiceClock* const clock = endpoint.clock();
    const auto lead = clock != nullptr ? clock->now() - real_now() : std::chrono::milliseconds(0);
    std::cout << fmt::format("ready ingress={} admin={} service-ingress={}\n",
                             gateway.for_test().ingress, gateway.for_test().admin,
                             gateway.for_service().ingress)
              << std::flush;
    Recording run = record_test(endpoint, gateway, history);
    gateway.refuse_until_end("the simulation has ended: " + run.result.detail);
    if (run.result.outcome == cli::Outcome::harness) {
      return fail(Code::failed, run.result.detail + endpoint.process_report());
    }
    if (!history_file_.empty()) TRY_VOID(write_history(history_file_, history));
    if (run.passed()) {
      std::cout << fmt::format("passed steps={}\n",
                               run.result.marks[std::string(workload_attempts_mark)]);
      for (const auto& [subject, note] : history.notes) std::cout << note << "\n";
      if (seed_ != 0) std::cout << undisturbed_text(history.steps);
      return cli::all_passed;
    }
    std::cout << failure_text(run) << "\n";
    if (run.result.check == "test-failed" && lead > std::chrono::seconds(1)) {
      std::cout << fmt::format(
          "Earlier runs had put the service's clock {} ahead of the test's. Take the times that "
          "the test sends or expects from the simulation's now().\n",
          time_text(lead));
    }
    std::cout << std::flush;
    // Tests run side by side, so the seed alone would not give each its own file.
    const std::string file = std::filesystem::path(directory_) /
                             fmt::format("fail-{}-{:.8}.json", seed_, run.result.digest);
    std::error_code ignored;  // write_recording() reports it
    std::filesystem::create_directories(directory_, ignored);
    TRY_VOID(write_recording(file, run));
    std::cout << "perdure-sim replay " << shell_quoted(file) << "\n";
    return cli::exit_code_of({run.result});
  }

  Recording record_test(Endpoint& endpoint, Gateway& gateway, History& history) const {
    Plan schedule = seed_ == 0 ? schedule_without_faults(0) : draw_schedule(seed_, steps_, false);
    spare_first_node(schedule);
    if (restarts_) add_restart(schedule, steps_);
    LiveResponses responses(endpoint,
                            {.restart = [&] { return endpoint.restart_in_run(); },
                             .outside_requests = [&] { return gateway.service_requests(); }});
    // The run without faults has shown which waits the test ends, so those get ample time.
    const bool follows = seed_ != 0 && !history_file_.empty();
    gateway.skipping() = {
        .let_service_run = std::bind_front(&LiveResponses::let_service_run, &responses),
        .outside_wait = (follows ? 4 : 1) * outside_wait_max,
        .unanswered = std::move(history.unanswered)};
    Simulated run = simulate_external(endpoint.services(), workload_, schedule, responses, gateway);
    Recording recording = recording_of(endpoint, workload_, schedule, run, responses);
    recording.test_inputs = std::move(gateway.recorded());
    history.unanswered = std::exchange(gateway.skipping(), {}).unanswered;
    for (const auto& [step, was_disturbed] : run.steps) history.steps[step] |= was_disturbed;
    history.notes.merge(run.notes);
    if (!recording.clock_moved && run.verdict.marks.contains(std::string(skip_mark))) {
      history.notes.emplace("clock", real_clock_note);
    }
    return recording;
  }

  EndpointFlags endpoint_;
  Workload workload_{.clients = 0, .external = true};
  std::uint64_t seed_ = 0, steps_ = 20;
  bool restarts_ = false;
  std::string directory_, clock_file_, history_file_;
};

}  // namespace

cli::VerbEntry serve_command() {
  return {.name = "serve",
          .story = "Give a test in your own test runner a simulated cluster.",
          .make = [](CLI::App& command) -> std::unique_ptr<cli::Verb> {
            return std::make_unique<ServeCommand>(command);
          },
          .details =
              "The packages for npm, pip and Go start this for you. It registers the service and\n"
              "prints the URLs of the ingress and the admin API. It ends when its standard input\n"
              "closes, and any text that it has read there counts as the test's failure.",
          .examples = "  perdure-sim serve --run \"node app.js\" --seed 7"};
}

}  // namespace perdure::sim::service_test
