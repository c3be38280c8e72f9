// The command-line options that say where the endpoints are.
#pragma once

#include <chrono>
#include <string>
#include <string_view>
#include <vector>

#include "sim/framework/cli/verb.h"
#include "sim/tools/service_test/endpoint.h"

namespace perdure::sim::service_test {

// "90s", "10m", or a number of seconds. Error: invalid, naming `option`.
Result<std::chrono::milliseconds> positive_time(std::string_view option, const std::string& text);

class EndpointFlags {
 public:
  EndpointFlags(CLI::App& command, std::string default_timeout);
  void add_clock_flag(CLI::App& command);  // Without it, the service's clock is not moved.
  void add_upgrade_options(CLI::App& command);

  bool given() const { return !urls_.empty() || !commands_.empty() || options_.upgrade.given(); }
  Result<EndpointOptions> options() const;  // Error: invalid.

 private:
  EndpointOptions options_{.moves_clock = false};
  std::vector<std::string> urls_, commands_;
  std::string timeout_;
};

}  // namespace perdure::sim::service_test
