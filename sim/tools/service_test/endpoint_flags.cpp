#include "sim/tools/service_test/endpoint_flags.h"

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <csignal>
#include <utility>

#include "engine/base/number.h"
#include "engine/wire/values.h"

namespace perdure::sim::service_test {
namespace {

constexpr std::size_t endpoints_max = 16;

// The n-th URL is that of the n-th command.
Result<std::vector<EndpointOptions::Version>> pair_up(const std::vector<std::string>& urls,
                                                      const std::vector<std::string>& commands) {
  if (!urls.empty() && !commands.empty() && urls.size() != commands.size()) {
    return fail(Code::invalid,
                fmt::format("{} --run and {} --endpoint do not pair up; give only commands, only "
                            "URLs, or one URL for each command, in the same order",
                            commands.size(), urls.size()));
  }
  std::vector<EndpointOptions::Version> versions(std::max(urls.size(), commands.size()));
  if (versions.size() > endpoints_max) {
    return fail(Code::invalid, fmt::format("{} endpoints are too many; give at most {}",
                                           versions.size(), endpoints_max));
  }
  if (versions.size() > 1 && std::ranges::count(urls, "") + std::ranges::count(commands, "") > 0)
    return fail(Code::invalid, "one --run or --endpoint is empty; give it a value or leave it out");
  for (std::size_t i = 0; i < urls.size(); ++i) versions[i].url = urls[i];
  for (std::size_t i = 0; i < commands.size(); ++i) versions[i].command = commands[i];
  return versions;
}

}  // namespace

Result<std::chrono::milliseconds> positive_time(std::string_view option, const std::string& text) {
  const auto time = wire::duration_value(number_in(text) ? text + "s" : text);
  if (time && time->count() > 0 && *time <= std::chrono::days(365)) return *time;
  return fail(Code::invalid,
              fmt::format("invalid {} '{}'; give a time such as 90s or 10m", option, text));
}

EndpointFlags::EndpointFlags(CLI::App& command, std::string default_timeout)
    : timeout_(std::move(default_timeout)) {
  command.add_option("--endpoint", urls_, "The URL of the running service; repeat it for several")
      ->type_name("URL")
      ->allow_extra_args(false);
  command
      .add_option("--run", commands_,
                  "Start the service with this shell command, and stop it at the\nend; PORT is "
                  "set to a free port, or to that of --endpoint.\nRepeat it for services that call "
                  "each other")
      ->type_name("COMMAND")
      ->allow_extra_args(false);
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
  TRY(versions, pair_up(urls_, commands_));
  if (versions.empty() || !versions.front().given()) {
    return fail(Code::invalid, "give the service's URL as --endpoint, or its command as --run");
  }
  ::signal(SIGPIPE, SIG_IGN);
  EndpointOptions options = options_;
  options.first = versions.front();
  options.others.assign(versions.begin() + 1, versions.end());
  TRY(timeout, positive_time("--timeout", timeout_));
  options.timeout = timeout;
  return options;
}

}  // namespace perdure::sim::service_test
