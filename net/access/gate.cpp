#include "net/access/gate.h"

#include <strings.h>

#include <algorithm>

#include "engine/base/number.h"
#include "engine/console/assets.h"
#include "engine/io/media_type.h"
#include "engine/wire/json.h"
#include "net/config/addresses.h"
#include "net/secret.h"

namespace perdure::net {
namespace {

constexpr std::size_t signed_body_bytes_max = 8 << 20;
constexpr Duration signed_body_timeout = std::chrono::seconds(10);
constexpr std::size_t discarded_body_bytes_max = 1 << 20;
constexpr Duration discarded_body_timeout = std::chrono::seconds(5);
constexpr std::size_t logged_target_bytes_max = 512;

// The path of a request, without the version prefix of the admin API.
std::string_view route_path(node::Port port, const io::Request& request) {
  std::string_view path = std::string_view(request.target).substr(0, request.target.find('?'));
  const bool is_versioned = port == node::Port::admin && path.size() > 3 &&
                            path.starts_with("/v") && path[2] >= '0' && path[2] <= '9' &&
                            path[3] == '/';
  return is_versioned ? path.substr(3) : path;
}

bool is_get(const io::Request& request) {
  return request.method == "GET" || request.method == "HEAD";
}

// True for /log, /log/N and /log/N/tail, which give positions but no records.
bool describes_a_log(std::string_view path) {
  if (path.ends_with("/tail")) path.remove_suffix(std::string_view("/tail").size());
  return path == "/log" || (path.starts_with("/log/") && number_in(path.substr(5)).has_value());
}

bool is_console_file(node::Port port, const io::Request& request) {
  const std::string_view path =
      std::string_view(request.target).substr(0, request.target.find('?'));
  return port == node::Port::admin && is_get(request) && console::is_asset_path(path);
}

// Probes and monitoring need no credential. None of these routes shows data of callers or
// deployments.
bool is_open_to_all(node::Port port, const io::Request& request) {
  // A browser sends its preflight request without credentials. The ingress only echoes it.
  if (port == node::Port::ingress && request.method == "OPTIONS") {
    return io::find_header(request.headers, "access-control-request-method") != nullptr;
  }
  if (!is_get(request)) return false;
  const std::string_view path = route_path(port, request);
  if (port == node::Port::ingress) return path == "/restate/health";
  if (port == node::Port::admin) return path == "/health" || is_console_file(port, request);
  if (path == "/health/live" || path == "/health/ready") return true;
  return path == "/health" || path == "/metrics" || path == "/cluster/status" ||
         path == "/cluster/partitions" || path == "/cluster/logs" || describes_a_log(path);
}

Role role_needed(node::Port port, const io::Request& request) {
  if (port == node::Port::ingress) return Role::invoke;
  const bool is_query = port == node::Port::admin && request.method == "POST" &&
                        route_path(port, request) == "/query";
  return is_get(request) || is_query ? Role::read : Role::admin;
}

std::optional<std::string_view> bearer_token(const io::Request& request) {
  constexpr std::string_view scheme = "Bearer ";
  const std::string* const header = io::find_header(request.headers, "authorization");
  if (header == nullptr || ::strncasecmp(header->c_str(), scheme.data(), scheme.size()) != 0) {
    return std::nullopt;
  }
  const std::size_t start = std::min(header->find_first_not_of(' ', scheme.size()), header->size());
  return std::string_view(*header).substr(start);
}

// Replaces the values of the next object in compact JSON, and returns where they end.
std::size_t mask_values(std::string& json, std::size_t from) {
  const auto end_of_string = [&json](std::size_t at) {
    for (++at; at < json.size() && json[at] != '"'; ++at) {
      if (json[at] == '\\') ++at;
    }
    return std::min(at + 1, json.size());
  };
  std::size_t at = json.find('{', from) + 1;
  while (json[at] == '"') {
    at = end_of_string(at);
    if (json.compare(at, 2, ":\"") != 0) break;
    ++at;
    json.replace(at, end_of_string(at) - at, R"("***")");
    at = end_of_string(at);
    if (json[at] == ',') ++at;
  }
  return at;
}

// Headers may be credentials, which a token that may only read must not obtain.
void mask_headers(std::string& json, std::string_view path) {
  if (path.starts_with("/schedules/")) {
    // The input comes last, and may have such a member too.
    const std::size_t headers = json.find(R"("headers":{)");
    if (headers < json.find(R"(,"input":)")) mask_values(json, headers);
    return;
  }
  for (std::size_t at = 0;
       (at = json.find(R"("additional_headers":{)", at)) != std::string::npos;) {
    at = mask_values(json, at);
  }
}

// HTTP/2 resets a stream whose body is still arriving after the response, and curl 7.88 then
// reports a framing error instead of the response.
void discard_body(io::Exchange& exchange, Instant deadline) {
  for (std::size_t bytes = 0; bytes < discarded_body_bytes_max;) {
    const Result<std::string> piece = exchange.read(deadline);
    if (!piece || piece->empty()) return;
    bytes += piece->size();
  }
}

}  // namespace

std::string_view port_name(node::Port port) {
  if (port == node::Port::ingress) return "ingress";
  return port == node::Port::admin ? "admin" : "node";
}

// The exchange as the routes see it.
class Gate::Admitted final : public io::Exchange {
 public:
  explicit Admitted(io::Exchange& client) : client_(client) {}

  const io::Request& request() const override { return changed ? *changed : client_.request(); }
  io::HttpVersion version() const override { return client_.version(); }
  std::string peer() const override { return client_.peer(); }
  Result<std::string> read(Instant deadline) override {
    if (whole_body) return std::exchange(*whole_body, {});
    return client_.read(deadline);
  }
  void respond(io::Response response, std::string body) override {
    if (masks_headers) mask_headers(body, route_path(node::Port::admin, request()));
    client_.respond(noted(std::move(response)), std::move(body));
  }
  void start(io::Response response) override { client_.start(noted(std::move(response))); }
  Result<void> write(std::string_view bytes, Instant deadline) override {
    return client_.write(bytes, deadline);
  }
  void finish() override { client_.finish(); }
  void reset() override { client_.reset(); }

  std::optional<io::Request> changed;
  std::optional<std::string> whole_body;  // if the gate has read it
  std::string user;
  std::string allowed_origin;  // for CORS
  bool masks_headers = false;
  bool may_change = false;
  int status = 0;
  std::string location;  // of what the request created

 private:
  io::Response noted(io::Response response) {
    status = response.status;
    if (const std::string* created = io::find_header(response.headers, "location")) {
      location = *created;
    }
    if (!allowed_origin.empty()) {
      response.headers.push_back({"access-control-allow-origin", allowed_origin});
      response.headers.push_back({"vary", "origin"});
    }
    return response;
  }

  io::Exchange& client_;
};

void Gate::serve(io::Exchange& exchange) {
  Admitted admitted(exchange);
  // A client appends its path to a base URL that ends with a slash.
  if (const std::string& target = exchange.request().target; target.starts_with("//")) {
    admitted.changed = exchange.request();
    admitted.changed->target.erase(0, std::min(target.find_first_not_of('/'), target.size()) - 1);
  }
  answer(admitted);
  if (admitted.status >= 400 && exchange.version() == io::HttpVersion::http2) {
    discard_body(exchange, parts_.clock.steady() + discarded_body_timeout);
  }
}

void Gate::answer(Admitted& admitted) {
  const io::Request& request = admitted.request();
  // A link to the console may be on any page. Its files contain no data and cannot be framed.
  if (parts_.browsers != nullptr && !is_console_file(parts_.port, request)) {
    const Result<void> allowed = check_browser_request(*parts_.browsers, request, parts_.is_local);
    if (!allowed) return refuse(admitted, {.status = 403, .why = allowed.error().detail});
    const std::string* const origin = io::find_header(request.headers, "origin");
    if (origin != nullptr && parts_.browsers->allows_origin(origin_of(*origin).value_or("null"))) {
      admitted.allowed_origin = *origin;
      // A browser sends its preflight request without credentials.
      if (request.method == "OPTIONS") {
        const std::string* asked =
            io::find_header(request.headers, "access-control-request-headers");
        return admitted.respond(
            {.status = 204,
             .headers = {{"access-control-allow-methods", "GET, HEAD, POST, PUT, PATCH, DELETE"},
                         {"access-control-allow-headers", asked != nullptr ? *asked : ""}}},
            "");
      }
    }
  }
  if (parts_.port == node::Port::node && io::has_encoded_body(request))
    return refuse(admitted, {.status = 415, .why = std::string(io::encoded_body_refusal)});
  if (!is_open_to_all(parts_.port, request)) {
    std::optional<Refusal> refusal;
    if (parts_.tokens) refusal = check_token(admitted);
    if (!refusal && !parts_.secret.empty()) refusal = check_proof(admitted);
    if (refusal) return refuse(admitted, *refusal);
  }
  if (parts_.port == node::Port::admin && parts_.tokens && request.method == "GET" &&
      request.target == "/console/session") {
    std::string session = admitted.may_change ? R"({"tokens":true,"can_change":true,"name":)"
                                              : R"({"tokens":true,"can_change":false,"name":)";
    wire::append_json(session, admitted.user);
    return admitted.respond({.headers = {{"content-type", "application/json"}}}, session + "}");
  }
  parts_.routes(admitted);
  if (role_needed(parts_.port, request) == Role::admin) audit(admitted);
}

std::optional<Gate::Refusal> Gate::check_token(Admitted& exchange) {
  const io::Request& request = exchange.request();
  const std::optional<std::string_view> token = bearer_token(request);
  if (!token) return Refusal{401, "this request needs the header 'Authorization: Bearer TOKEN'"};
  const TokenHolder* const holder = parts_.tokens->get()->find(*token);
  if (holder == nullptr) return Refusal{401, "the bearer token is not valid"};
  exchange.user = holder->name;
  if (const Role role = role_needed(parts_.port, request); !holder->has(role)) {
    return Refusal{403, "this request needs the role '" + std::string(role_name(role)) +
                            "', which the token '" + holder->name + "' does not have"};
  }
  if (parts_.port == node::Port::ingress) {
    // The ingress stores a request's headers and passes them to the handler.
    if (!exchange.changed) exchange.changed = request;
    std::erase_if(exchange.changed->headers,
                  [](const io::Header& header) { return header.name == "authorization"; });
  } else {
    exchange.may_change = holder->has(Role::admin);
    exchange.masks_headers = !exchange.may_change && is_get(request);
  }
  return std::nullopt;
}

std::optional<Gate::Refusal> Gate::check_proof(Admitted& exchange) const {
  std::string body;
  const Instant deadline = parts_.clock.steady() + signed_body_timeout;
  // Without a proof, the body is not worth reading.
  while (io::find_header(exchange.request().headers, proof_header) != nullptr) {
    const Result<std::string> piece = exchange.read(deadline);
    if (!piece) return Refusal{400, "cannot read the body: " + piece.error().detail};
    if (piece->empty()) break;
    body += *piece;
    if (body.size() > signed_body_bytes_max) return Refusal{400, "the body is too large"};
  }
  const Result<void> proven = admit(parts_.secret, exchange.request(), body, parts_.clock.wall());
  if (!proven) return Refusal{403, proven.error().detail};
  exchange.whole_body = std::move(body);
  exchange.user = "cluster-secret";
  return std::nullopt;
}

void Gate::refuse(Admitted& exchange, const Refusal& refusal) {
  const io::Request& request = exchange.request();
  parts_.trace.count("access.denied");
  if (refusals_logged_.spend(parts_.clock.steady())) {
    // The query is left out, because clients put tokens there by mistake.
    const std::string_view path = route_path(parts_.port, request);
    parts_.trace.event(io::Level::warn, "access.denied",
                       {{"port", port_name(parts_.port)},
                        {"from", exchange.peer()},
                        {"method", request.method.substr(0, logged_target_bytes_max)},
                        {"path", path.substr(0, logged_target_bytes_max)},
                        {"why", refusal.why}});
  } else {
    refusals_logged_.earn();  // A line that was not logged costs nothing.
  }

  // Each port has its own form of errors.
  std::string body = R"({"restate_code":null)";
  if (parts_.port == node::Port::ingress) body = R"({"code":)" + std::to_string(refusal.status);
  if (parts_.port == node::Port::node) {
    body = refusal.status == 400 || refusal.status == 415 ? R"({"code":"invalid")"
                                                          : R"({"code":"fenced")";
  }
  wire::append_json(body.append(R"(,"message":)"), refusal.why);
  io::Response response{.status = refusal.status,
                        .headers = {{"content-type", "application/json"}}};
  if (refusal.status == 401) response.headers.push_back({"www-authenticate", "Bearer"});
  exchange.respond(std::move(response), body + "}\n");
}

// The status is 0 if the client left before the response; the change may still have been made.
void Gate::audit(const Admitted& exchange) const {
  const io::Request& request = exchange.request();
  // A node that waits for its cluster repeats this request several times a second.
  if (request.target == "/cluster/join" && exchange.status != 200) return;
  parts_.trace.event(io::Level::info, "audit",
                     {{"port", port_name(parts_.port)},
                      {"user", exchange.user.empty() ? "-" : exchange.user},
                      {"from", exchange.peer()},
                      {"method", request.method.substr(0, logged_target_bytes_max)},
                      {"target", request.target.substr(0, logged_target_bytes_max)},
                      {"status", exchange.status},
                      {"created", exchange.location.empty() ? "-" : exchange.location}});
}

}  // namespace perdure::net
