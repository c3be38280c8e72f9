// sim/tools/service_test/endpoint.h
//
// The real endpoints under test: finds them or starts them, and reads their manifests.
#pragma once

#include <chrono>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/base/result.h"
#include "engine/io/http.h"
#include "sim/tools/service_test/process.h"
#include "sim/tools/service_test/services.h"

namespace perdure::sim::service_test {

class ServiceClock;

struct EndpointAddress {
  io::HttpTarget target;
  std::string path, query;  // "" or "/a/b"; "" or "?a=b"
  std::string sdk;          // its x-restate-server header, after discovery
  std::string url() const { return target.scheme + "://" + target.authority + path + query; }

  // Also reads "localhost:9080" and "9080". Error: invalid.
  static Result<EndpointAddress> from_text(std::string_view text);
};

struct EndpointOptions {
  // One version of the services. With a command and no URL, it gets a free port.
  struct Version {
    std::string url, command;
    bool given() const { return !url.empty() || !command.empty(); }
  };
  Version first, upgrade;
  std::chrono::milliseconds timeout = std::chrono::seconds(30);  // of a start, and of a response
  bool show_output = false;                                      // of the commands
  bool moves_clock = true;       // of the commands, where that is possible
  Process::Variables variables;  // for the commands
  std::string clock_file;        // which the service at the URL reads (clock_file.h)
  std::vector<Version> others;   // endpoints beside `first`, which serve other services
};

class Endpoint {
 public:
  // Errors: invalid for a wrong option; failed, with a message for the user, for all else.
  static Result<Endpoint> open(const EndpointOptions& options);

  // One for each of Services::deployments(), then the upgrade if there is one.
  const std::vector<EndpointAddress>& addresses() const { return addresses_; }
  // Of the first version of a declared service.
  const EndpointAddress& address_of(std::string_view service) const {
    return addresses_.at(services_.deployment_index(service));
  }
  bool has_upgrade() const { return options_.upgrade.given(); }
  const Services& services() const { return services_; }  // of all endpoints and versions
  std::chrono::milliseconds timeout() const { return options_.timeout; }

  // Null unless the processes of all versions follow it.
  ServiceClock* clock() const { return follows_clock_ ? clock_.get() : nullptr; }

  bool can_restart() const { return !options_.first.command.empty(); }
  // Replaces the processes with new ones, which have no state in memory and start at the real time.
  // Errors: as of open().
  Result<void> restart();
  // The same as LiveHooks::restart needs it, and the clock goes on.
  Result<std::vector<std::string>> restart_in_run();
  // How the processes ended and what they last printed, to be appended to an error message.
  std::string process_report();

 private:
  explicit Endpoint(EndpointOptions options) : options_(std::move(options)) {}
  Result<void> open_versions();
  Result<Services> open_version(const EndpointOptions::Version& version);

  EndpointOptions options_;
  std::shared_ptr<ServiceClock> clock_;
  bool follows_clock_ = false;
  std::vector<EndpointAddress> addresses_;
  std::vector<std::pair<std::string, std::unique_ptr<Process>>> processes_;  // with their commands
  Services services_;
};

}  // namespace perdure::sim::service_test
