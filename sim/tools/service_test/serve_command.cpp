#include "sim/tools/service_test/serve_command.h"

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <filesystem>
#include <iostream>
#include <memory>

#include "sim/framework/cli/report.h"
#include "sim/tools/service_test/campaign.h"
#include "sim/tools/service_test/endpoint_flags.h"
#include "sim/tools/service_test/external_test.h"
#include "sim/tools/service_test/gateway.h"
#include "sim/tools/service_test/schedule.h"
#include "sim/tools/service_test/text.h"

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
    endpoint_.add_clock_flag(command);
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
    TRY(endpoint, Endpoint::open(options));
    std::cout << fmt::format("ready ingress={} admin={} service-ingress={}\n",
                             gateway.for_test().ingress, gateway.for_test().admin,
                             gateway.for_service().ingress)
              << std::flush;
    Recording run = record_test(endpoint, gateway);
    gateway.refuse_until_end("the simulation has ended: " + run.result.detail);
    if (run.result.outcome == cli::Outcome::harness) {
      return fail(Code::failed, run.result.detail + endpoint.process_report());
    }
    if (run.passed()) {
      std::cout << fmt::format("passed steps={}\n",
                               run.result.marks[std::string(workload_attempts_mark)]);
      return cli::all_passed;
    }
    std::cout << failure_text(run) << "\n" << std::flush;
    // Tests run side by side, so the seed alone would not give each its own file.
    const std::string file = std::filesystem::path(directory_) /
                             fmt::format("fail-{}-{:.8}.json", seed_, run.result.digest);
    std::error_code ignored;  // write_recording() reports it
    std::filesystem::create_directories(directory_, ignored);
    TRY_VOID(write_recording(file, run));
    std::cout << "perdure-sim replay " << shell_quoted(file) << "\n";
    return cli::exit_code_of({run.result});
  }

  Recording record_test(Endpoint& endpoint, Gateway& gateway) const {
    Plan schedule = seed_ == 0 ? schedule_without_faults(0) : draw_schedule(seed_, steps_, false);
    spare_first_node(schedule);
    if (restarts_) add_restart(schedule, steps_);
    LiveResponses responses(endpoint,
                            {.restart = [&] { return endpoint.restart_in_run(); },
                             .outside_requests = [&] { return gateway.service_requests(); }});
    const Simulated run =
        simulate_external(endpoint.services(), workload_, schedule, responses, gateway);
    Recording recording = recording_of(endpoint, workload_, schedule, run, responses);
    recording.test_inputs = std::move(gateway.recorded());
    return recording;
  }

  EndpointFlags endpoint_;
  Workload workload_{.clients = 0, .external = true};
  std::uint64_t seed_ = 0, steps_ = 20;
  bool restarts_ = false;
  std::string directory_;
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
