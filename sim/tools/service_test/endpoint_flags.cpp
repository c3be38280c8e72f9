#include "sim/tools/service_test/endpoint_flags.h"

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <csignal>
#include <utility>

#include "engine/base/number.h"
#include "engine/wire/values.h"

namespace perdure::sim::service_test {

Result<std::chrono::milliseconds> positive_time(std::string_view option, const std::string& text) {
  const auto time = wire::duration_value(number_in(text) ? text + "s" : text);
  if (time && time->count() > 0 && *time <= std::chrono::days(365)) return *time;
  return fail(Code::invalid,
              fmt::format("invalid {} '{}'; give a time such as 90s or 10m", option, text));
}

EndpointFlags::EndpointFlags(CLI::App& command, std::string default_timeout)
    : timeout_(std::move(default_timeout)) {
  command.add_option("--endpoint", options_.first.url, "The URL of the running service")
      ->type_name("URL");
  command
      .add_option("--run", options_.first.command,
                  "Start the service with this shell command, and stop it at the\nend; PORT is "
                  "set to a free port, or to that of --endpoint")
      ->type_name("COMMAND");
  command.add_option("--timeout", timeout_, "Real time for the service to start, and for a step")
      ->type_name("TIME")
      ->capture_default_str();
}

void EndpointFlags::add_clock_flag(CLI::App& command) {
  options_.moves_clock = true;
  command.add_flag_callback(
      "--no-process-clock", [this] { options_.moves_clock = false; },
      "Do not move the wall clock of the process behind --run");
}

void EndpointFlags::add_upgrade_options(CLI::App& command) {
  command
      .add_option("--upgrade-to", options_.upgrade.url,
                  "Switch to this second version of the service in mid-flight")
      ->type_name("URL");
  command.add_option("--upgrade-run", options_.upgrade.command, "Start the second version")
      ->type_name("COMMAND");
}

Result<EndpointOptions> EndpointFlags::options() const {
  if (!options_.first.given()) {
    return fail(Code::invalid, "give the service's URL as --endpoint, or its command as --run");
  }
  ::signal(SIGPIPE, SIG_IGN);
  EndpointOptions options = options_;
  TRY(timeout, positive_time("--timeout", timeout_));
  options.timeout = timeout;
  return options;
}

}  // namespace perdure::sim::service_test
