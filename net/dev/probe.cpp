#include "net/dev/probe.h"

#include <fmt/format.h>

#include "net/client/api_client.h"
#include "net/client/text.h"

namespace perdure::net::dev {
namespace {

constexpr std::chrono::seconds probe_timeout{3};
constexpr std::string_view manifest_type = "application/vnd.restate.endpointmanifest";

Result<Endpoint> probe_with(const std::string& address, io::HttpVersion version) {
  TRY(http, client::ApiClient::at(address));
  http.version = version;
  http.timeout = probe_timeout;
  std::string accept, problem;
  for (int number = 1; number <= 5; ++number)
    accept += fmt::format("{}{}.v{}+json", accept.empty() ? "" : ", ", manifest_type, number);
  for (const char* const path : {"", "/restate", "/restate/v1"}) {
    http.endpoint.path = path;
    TRY(answer,
        http.send({.method = "GET", .target = "/discover", .headers = {{"accept", accept}}}));
    const std::string* const type = io::find_header(answer.headers, "content-type");
    const bool is_manifest = type != nullptr && type->starts_with(manifest_type);
    // An SDK with identity keys refuses this request, but may accept the server's.
    if (is_manifest || answer.status == 401) {
      return Endpoint{.uri = http.name(),
                      .is_http_11 = version == io::HttpVersion::http1,
                      .manifest = std::move(answer.body)};
    }
    if (!problem.empty() && answer.status == 404) continue;
    problem = fmt::format("{}/discover gives status {} and no manifest: {}", http.name(),
                          answer.status, client::one_line(answer.body, 200));
  }
  return fail(Code::not_found, problem);
}

}  // namespace

// HTTP/2 comes second, so that its failure cannot mean that the service was still starting.
Result<Endpoint> probe(const std::string& address) {
  Result<Endpoint> older = probe_with(address, io::HttpVersion::http1);
  Result<Endpoint> newer = probe_with(address, io::HttpVersion::http2);
  return newer || (!older && older.error().code == Code::failed) ? newer : older;
}

}  // namespace perdure::net::dev
