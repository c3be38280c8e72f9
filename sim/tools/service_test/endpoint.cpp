#include "sim/tools/service_test/endpoint.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <thread>
#include <utility>

#include "engine/base/number.h"
#include "engine/invoker/request.h"
#include "engine/wire/time_text.h"
#include "sim/tools/service_test/http_client.h"
#include "sim/tools/service_test/service_clock.h"
#include "sim/tools/service_test/text.h"

namespace perdure::sim::service_test {
namespace {

Result<HttpResponse> request_manifest(HttpClient& client, const EndpointAddress& address,
                                      std::chrono::milliseconds timeout) {
  std::string accept;
  for (int version = 1; version <= 5; ++version) {
    accept += fmt::format("{}application/vnd.restate.endpointmanifest.v{}+json",
                          accept.empty() ? "" : ", ", version);
  }
  return client.request(address.target,
                        {.method = "GET",
                         .target = address.path + "/discover" + address.query,
                         .authority = address.target.authority,
                         .headers = {{.name = "accept", .value = accept}}},
                        "", timeout);
}

// Tries HTTP/2 and then HTTP/1.1, and leaves the version that worked in `address`.
Result<Services> discover(EndpointAddress& address, std::chrono::milliseconds timeout) {
  HttpClient client;
  address.target.version = io::HttpVersion::http2;
  Result<HttpResponse> response = request_manifest(client, address, timeout);
  if (!response && response.error().code != Code::timed_out) {
    address.target.version = io::HttpVersion::http1;
    auto second = request_manifest(client, address, timeout);
    // If a TLS server does not offer HTTP/1.1, then the first error is the real one.
    if (second || second.error().code != Code::conflict) response = std::move(second);
  }
  const auto error = [&](const std::string& what) {
    return fail(Code::failed, fmt::format("the endpoint {} {}", address.url(), what));
  };
  if (!response && response.error().code == Code::timed_out) {
    return error(fmt::format("did not respond to GET /discover within {} (--timeout)",
                             wire::duration_text(timeout)));
  }
  if (!response) {
    return error(fmt::format("gives no HTTP response: {}; check that the service runs there",
                             printable(response.error().detail, 200)));
  }
  if (const int status = response->head.status; status != 200) {
    return error(fmt::format("responded to GET /discover with status {} '{}'; {}", status,
                             printable(response->body, 200),
                             status == 401 ? "start it without identity keys for this test"
                                           : "give the URL at which the SDK is mounted"));
  }
  if (const auto* sdk = io::find_header(response->head.headers, "x-restate-server"))
    address.sdk = *sdk;
  auto services = Services::from_manifest(std::move(response->body));
  if (services && address.target.version == io::HttpVersion::http1) {
    return Services::from_manifest(without_streaming(services->manifest));
  }
  if (services) return services;
  return error("did not respond to GET /discover with an SDK's manifest: " +
               printable(services.error().detail, 300));
}

std::uint16_t port_of(const EndpointAddress& address) {
  const std::string& authority = address.target.authority;
  return number_in<std::uint16_t>(std::string_view(authority).substr(authority.rfind(':') + 1))
      .value_or(address.target.scheme == "https" ? 443 : 80);
}

// With `search`, the endpoint is looked for on the ports that the process has opened.
Result<Services> await_start(Process& process, EndpointAddress& address, bool search,
                             std::chrono::milliseconds timeout) {
  constexpr std::chrono::milliseconds probe_timeout{3000};  // another port may never respond
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  std::string problem = "it listens on no TCP port; if it uses a container, also give its URL";
  while (std::chrono::steady_clock::now() < deadline) {
    if (const auto ending = process.ending()) {
      return fail(Code::failed, *ending + " before it served an endpoint");
    }
    for (const std::string& authority :
         search ? process.listening_addresses() : std::vector{address.target.authority}) {
      address.target.authority = authority;
      auto services = discover(address, search ? std::min(timeout, probe_timeout) : timeout);
      if (services) return services;
      problem = services.error().detail;
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(25));
  }
  return fail(Code::failed, fmt::format("was not ready within {} (--timeout): {}",
                                        wire::duration_text(timeout), problem));
}

std::string label_of(const EndpointOptions::Version& version) {
  return version.command.empty() ? version.url : "`" + version.command + "`";
}

// The deployments that have one of `services`, by index, each with the name of such a service.
std::map<std::size_t, std::string> overlaps(const std::vector<Services>& deployments,
                                            const Services& services) {
  std::map<std::size_t, std::string> found;
  for (std::size_t index = 0; index < deployments.size(); ++index) {
    for (const wire::Service& service : services.declared) {
      if (deployments[index].find(service.name) != nullptr) found.emplace(index, service.name);
    }
  }
  return found;
}

Result<std::size_t> replaced_by(const Services& upgrade, const std::vector<Services>& deployments) {
  if (deployments.size() == 1) return 0;
  const auto shared = overlaps(deployments, upgrade);
  if (shared.size() == 1) return shared.begin()->first;
  return fail(Code::invalid, fmt::format("the second version must replace one endpoint, but it has "
                                         "services in common with {} of them",
                                         shared.size()));
}

}  // namespace

Result<EndpointAddress> EndpointAddress::from_text(std::string_view text) {
  std::string url(text.starts_with(':') ? text.substr(1) : text);
  if (number_in<std::uint16_t>(url)) url = "127.0.0.1:" + url;
  if (!url.contains("://")) url = "http://" + url;
  const auto parts = invoker::parse_address(url);
  const bool blank = std::ranges::any_of(url, [](unsigned char c) { return c <= ' '; });
  if (!parts || blank || (parts->scheme != "http" && parts->scheme != "https")) {
    return fail(Code::invalid,
                fmt::format("'{}' is not the URL of an endpoint, such as http://127.0.0.1:9080",
                            printable(text, 200)));
  }
  EndpointAddress address;
  address.target.scheme = parts->scheme;
  address.target.authority = parts->authority;
  address.path = parts->path;
  address.query = parts->query;
  return address;
}

Result<Endpoint> Endpoint::open(const EndpointOptions& options) {
  Endpoint endpoint(options);
  if (options.moves_clock && endpoint.can_restart()) {
    TRY(clock, ServiceClock::create());
    endpoint.options_.variables.merge(clock->variables());
    endpoint.clock_ = std::move(clock);
  } else if (options.moves_clock && !options.clock_file.empty()) {
    TRY(clock, ServiceClock::open(options.clock_file));
    endpoint.clock_ = std::move(clock);
  }
  TRY_VOID(endpoint.open_versions());
  return endpoint;
}

Result<void> Endpoint::restart() {
  processes_.clear();
  if (clock_ && can_restart()) clock_->reset();
  return open_versions();
}

Result<void> Endpoint::open_versions() {
  processes_.clear();
  addresses_.clear();
  follows_clock_ = true;
  std::vector<EndpointOptions::Version> versions = options_.others;
  versions.insert(versions.begin(), options_.first);
  std::vector<Services> deployments;
  for (const EndpointOptions::Version& version : versions) {
    TRY(services, open_version(version));
    if (const auto shared = overlaps(deployments, services); !shared.empty()) {
      const auto& [other, name] = *shared.begin();
      return fail(Code::invalid,
                  fmt::format("both {} and {} serve {}; give each service one endpoint",
                              label_of(versions[other]), label_of(version), name));
    }
    deployments.push_back(std::move(services));
  }
  std::size_t upgraded = 0;
  if (has_upgrade()) {
    TRY(upgrade, open_version(options_.upgrade));
    TRY(index, replaced_by(upgrade, deployments));
    TRY(both,
        Services::from_manifest(merge_manifests(deployments[index].manifest, upgrade.manifest)));
    deployments[index] = std::move(both);
    upgraded = index;
  }
  services_ = Services::of_deployments(std::move(deployments), upgraded);
  return {};
}

Result<std::vector<std::string>> Endpoint::restart_in_run() {
  TRY_VOID(open_versions());
  std::vector<std::string> authorities;
  authorities.reserve(addresses_.size());
  for (const EndpointAddress& address : addresses_) authorities.push_back(address.target.authority);
  return authorities;
}

Result<Services> Endpoint::open_version(const EndpointOptions::Version& version) {
  std::string url = version.url;
  if (url.empty()) {
    TRY(port, free_port());
    url = std::to_string(port);
  }
  TRY(parsed, EndpointAddress::from_text(url));
  EndpointAddress& address = addresses_.emplace_back(std::move(parsed));
  if (version.command.empty()) {
    follows_clock_ = follows_clock_ && !options_.clock_file.empty();
    return discover(address, options_.timeout);
  }
  if (!version.url.empty() && discover(address, options_.timeout)) {
    return fail(Code::failed,
                fmt::format("an endpoint already runs at {}; stop it, so that `{}` is what gets "
                            "tested",
                            address.url(), version.command));
  }
  TRY(process,
      Process::start(version.command, port_of(address), options_.show_output, options_.variables));
  auto services = await_start(*process, address, version.url.empty(), options_.timeout);
  if (!services) {
    return fail(Code::failed, fmt::format("`{}` {}{}", version.command, services.error().detail,
                                          process->last_output()));
  }
  // A Go program may load the library, but reads the clock without it.
  follows_clock_ = follows_clock_ && !address.sdk.starts_with("restate-sdk-go") &&
                   process->listener_maps(port_of(address), ServiceClock::mapping);
  processes_.emplace_back(version.command, std::move(process));
  return services;
}

std::string Endpoint::process_report() {
  std::string report;
  for (const auto& [command, process] : processes_) {
    const std::string output = process->last_output();
    const auto ending = process->ending();
    if (processes_.size() > 1 && (ending || !output.empty())) report += "\n`" + command + "`:";
    if (ending) report += "\nits process " + *ending;
    if (!output.empty()) report += "\nits last output:" + output;
  }
  return report;
}

}  // namespace perdure::sim::service_test
