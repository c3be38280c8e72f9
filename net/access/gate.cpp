#include "net/access/gate.h"

#include <strings.h>

#include <algorithm>
#include <atomic>

#include "engine/admin/route_rules.h"
#include "engine/base/number.h"
#include "engine/console/assets.h"
#include "engine/ingress/reply.h"
#include "engine/io/media_type.h"
#include "engine/wire/json.h"
#include "net/access/audit.h"
#include "net/access/jwt_reader.h"
#include "net/access/session.h"
#include "net/config/addresses.h"
#include "net/secret.h"

namespace perdure::net {
namespace {

constexpr std::size_t signed_body_bytes_max = 8 << 20;
constexpr Duration signed_body_timeout = std::chrono::seconds(10);
constexpr std::size_t discarded_body_bytes_max = 1 << 20;
constexpr Duration discarded_body_timeout = std::chrono::seconds(5);
constexpr std::size_t logged_target_bytes_max = 512, audited_target_bytes_max = 4096;
constexpr std::string_view sign_in_path = "/console/sign-in";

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

// Probes and monitoring need no credential. These routes show no more than the names of services.
bool is_open_to_all(node::Port port, const io::Request& request) {
  // A browser sends its preflight request without credentials. The ingress only echoes it.
  if (port == node::Port::ingress && request.method == "OPTIONS") {
    return io::find_header(request.headers, "access-control-request-method") != nullptr;
  }
  if (!is_get(request)) return false;
  const std::string_view path = route_path(port, request);
  if (port == node::Port::ingress) return path == "/restate/health";
  if (port == node::Port::admin)
    return path == "/health" || is_console_file(port, request) || request.target == sign_in_path;
  if (path == "/health/live" || path == "/health/ready") return true;
  return path == "/health" || path == "/metrics" || path == "/cluster/status" ||
         path == "/cluster/partitions" || path == "/cluster/logs" || describes_a_log(path);
}

authz::Right right_needed(node::Port port, const io::Request& request) {
  if (port == node::Port::ingress) return authz::Right::invoke;
  const std::optional<admin::Rule> rule = admin::rule_of(
      request.method, std::string_view(request.target).substr(0, request.target.find('?')));
  if (rule) return rule->right;
  return is_get(request) ? authz::Right::observe : authz::Right::admin;
}

bool may_change_something(node::Port port, const io::Request& request) {
  const bool is_query = port == node::Port::admin && request.method == "POST" &&
                        route_path(port, request) == "/query";
  return port != node::Port::ingress && !is_get(request) && !is_query;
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
    Result<std::string> piece =
        whole_body ? std::exchange(*whole_body, {}) : client_.read(deadline);
    if (!piece || !on_body) return piece;
    seen_body += *piece;
    if (piece->empty()) std::exchange(on_body, {})(std::exchange(seen_body, {}));
    return piece;
  }
  void respond(io::Response response, std::string body) override {
    if (notes_result) result = audited_response(body);
    client_.respond(noted(std::move(response)), std::move(body));
  }
  void start(io::Response response) override { client_.start(noted(std::move(response))); }
  Result<void> write(std::string_view bytes, Instant deadline) override {
    return client_.write(bytes, deadline);
  }
  void finish() override { client_.finish(); }
  void reset() override { client_.reset(); }

  // The ingress stores a request's headers and passes them to the handler, so the token is left
  // out.
  void pass_on(const authz::Permissions* permissions) {
    const io::Request& sent = request();
    io::Request passed{.method = sent.method,
                       .target = sent.target,
                       .authority = sent.authority,
                       .headers = {},
                       .permissions = permissions};
    passed.headers.reserve(sent.headers.size());
    for (const io::Header& header : sent.headers) {
      if (header.name != "authorization") passed.headers.push_back(header);
    }
    changed = std::move(passed);
  }
  std::string_view user() const {
    if (holder != nullptr) return holder->name;
    return whole_body ? "cluster-secret" : "-";
  }

  std::optional<io::Request> changed;
  std::optional<std::string> whole_body;  // if the gate has read it, to check a proof
  std::shared_ptr<const TokenHolder> holder;
  std::string allowed_origin;  // for CORS
  std::string added_policy;    // for the content security policy
  // Gets the whole body before the routes see its end. They stop reading one that is too large.
  std::function<void(std::string_view)> on_body;
  std::string seen_body;
  bool notes_result = false;
  std::string result = "-";
  int status = 0;
  std::string location;  // of what the request created

 private:
  io::Response noted(io::Response response) {
    status = response.status;
    if (const std::string* created = io::find_header(response.headers, "location")) {
      location = *created;
    }
    for (io::Header& header : response.headers) {
      if (!added_policy.empty() && header.name == "content-security-policy")
        header.value += added_policy;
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
  if (answer_for_browser(admitted)) return;
  if (parts_.port == node::Port::node && io::has_encoded_body(admitted.request()))
    return refuse(admitted, {.status = 415, .why = std::string(io::encoded_body_refusal)});
  if (!is_open_to_all(parts_.port, admitted.request())) {
    std::optional<Refusal> refusal;
    if (takes_tokens()) refusal = check_token(admitted);
    if (!refusal && (parts_.secrets || !parts_.secret.empty())) refusal = check_proof(admitted);
    if (refusal && admitted.holder != nullptr &&
        may_change_something(parts_.port, admitted.request()))
      return serve_audited(admitted, [&] { refuse(admitted, *refusal); });
    if (refusal) return refuse(admitted, *refusal);
  } else if (parts_.port == node::Port::ingress && takes_tokens()) {
    limit_health(admitted);
  }
  if (parts_.port == node::Port::admin && takes_tokens() && answer_for_console(admitted)) return;
  if (may_change_something(parts_.port, admitted.request())) {
    serve_audited(admitted, [&] { parts_.routes(admitted); });
  } else {
    parts_.routes(admitted);
  }
  if (admitted.status == 403 && parts_.port == node::Port::admin)
    parts_.trace.count("access.denied");
}

// Returns true if it has responded: with a refusal, or to a preflight request.
bool Gate::answer_for_browser(Admitted& admitted) {
  const io::Request& request = admitted.request();
  // A link to the console may be on any page. Its files contain no data and cannot be framed.
  if (parts_.browsers == nullptr || is_console_file(parts_.port, request)) return false;
  const Result<void> allowed = check_browser_request(*parts_.browsers, request, parts_.is_local);
  if (!allowed) {
    refuse(admitted, {.status = 403, .why = allowed.error().detail});
    return true;
  }
  const std::string* const origin = io::find_header(request.headers, "origin");
  if (origin == nullptr || !parts_.browsers->allows_origin(origin_of(*origin).value_or("null")))
    return false;
  admitted.allowed_origin = *origin;
  // A browser sends its preflight request without credentials.
  if (request.method != "OPTIONS") return false;
  const std::string* asked = io::find_header(request.headers, "access-control-request-headers");
  admitted.respond(
      {.status = 204,
       .headers = {{"access-control-allow-methods", "GET, HEAD, POST, PUT, PATCH, DELETE"},
                   {"access-control-allow-headers", asked != nullptr ? *asked : ""}}},
      "");
  return true;
}

// Returns true if it has responded.
bool Gate::answer_for_console(Admitted& admitted) {
  const io::Request& request = admitted.request();
  Issuer* const issuer = parts_.jwts != nullptr ? &parts_.jwts->issuer() : nullptr;
  if (issuer != nullptr && is_console_file(parts_.port, request))
    admitted.added_policy = sign_in_policy(*issuer);
  if (!is_get(request) || (request.target != sign_in_path && request.target != "/console/session"))
    return false;
  admitted.respond({.headers = {{"content-type", "application/json"}}},
                   request.target == sign_in_path ? sign_in_json(parts_.tokens.has_value(), issuer)
                                                  : session_json(*admitted.holder));
  return true;
}

std::optional<Gate::Refusal> Gate::authenticate(Admitted& exchange) {
  const std::optional<std::string_view> token = bearer_token(exchange.request());
  if (!token) return Refusal{401, "this request needs the header 'Authorization: Bearer TOKEN'"};
  const bool may_be_jwt = parts_.jwts != nullptr && has_form_of_jwt(*token);
  if (may_be_jwt) exchange.holder = parts_.jwts->cached(*token);
  if (exchange.holder == nullptr && parts_.tokens) {
    const std::shared_ptr<const Tokens>& tokens = parts_.tokens->get();
    if (const TokenHolder* const holder = tokens->find(*token)) exchange.holder = {tokens, holder};
  }
  if (exchange.holder != nullptr) return std::nullopt;
  if (!may_be_jwt) return Refusal{401, "the bearer token is not valid"};
  Result<JwtReader::Holder> read = parts_.jwts->read(*token);
  if (!read && read.error().code == Code::retry_later) return Refusal{503, read.error().detail};
  if (!read) return Refusal{401, "the bearer token is not valid: " + read.error().detail};
  exchange.holder = *std::move(read);
  return std::nullopt;
}

std::optional<Gate::Refusal> Gate::check_token(Admitted& exchange) {
  if (std::optional<Refusal> refusal = authenticate(exchange)) return refusal;
  const authz::Caller caller(&exchange.holder->permissions);
  const authz::Right right = right_needed(parts_.port, exchange.request());
  if (!caller.may_any(right)) {
    return Refusal{403, "this request needs the role '" + std::string(authz::name_of(right)) +
                            "', which the token '" + exchange.holder->name + "' does not have"};
  }
  const bool is_unlimited = caller.may_all(
      parts_.port == node::Port::ingress ? authz::Right::invoke : authz::Right::admin);
  exchange.pass_on(is_unlimited ? nullptr : caller.permissions());
  return std::nullopt;
}

// The ingress's health check lists the services. Once some tokens may call only some of them, it
// lists those of the request's token, if there is one.
void Gate::limit_health(Admitted& exchange) {
  if (!(parts_.tokens && parts_.tokens->get()->limits_calls()) &&
      !(parts_.jwts != nullptr && parts_.jwts->limits_calls()))
    return;
  if (authenticate(exchange)) exchange.holder = std::make_shared<const TokenHolder>();
  exchange.pass_on(&exchange.holder->permissions);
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
  const Result<void> proven =
      admit_any(parts_.secrets ? parts_.secrets() : std::vector{parts_.secret}, exchange.request(),
                body, parts_.clock.wall());
  if (!proven) return Refusal{403, proven.error().detail};
  exchange.whole_body = std::move(body);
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
                        {"user", exchange.user()},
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
  if (parts_.port == node::Port::ingress) ingress::add_cors(request, response);
  exchange.respond(std::move(response), body + "}\n");
}

// A change has two lines with one number. The first precedes the change, so that a crash cannot
// hide it. The status in the second is 0 if the client left before the response.
void Gate::serve_audited(Admitted& exchange, const std::function<void()>& respond) {
  static std::atomic<std::uint64_t> numbers = 0;
  const io::Request& request = exchange.request();
  const std::string method = cut_for_log(request.method, logged_target_bytes_max);
  const std::string target = cut_for_log(request.target, audited_target_bytes_max);
  const std::string_view subject = exchange.holder != nullptr && !exchange.holder->subject.empty()
                                       ? std::string_view(exchange.holder->subject)
                                       : "-";
  std::uint64_t number = 0;
  std::string body = "-";
  const auto begin = [&] {
    number = ++numbers;
    parts_.trace.event(io::Level::info, "audit.begun",
                       {{"port", port_name(parts_.port)},
                        {"user", exchange.user()},
                        {"from", exchange.peer()},
                        {"method", method},
                        {"target", target},
                        {"number", number},
                        {"subject", subject},
                        {"body", body}});
  };
  // A node that waits for its cluster repeats this request several times a second.
  const bool is_join = request.target == "/cluster/join";
  if (parts_.port == node::Port::admin && !request.target.starts_with("/console/call/")) {
    exchange.notes_result = true;
    exchange.on_body = [&](std::string_view whole) {
      body = audited_request(whole);
      begin();
    };
  } else if (request.target == "/cluster/replication") {
    exchange.on_body = [&](std::string_view whole) {
      body = cut_for_log(whole, logged_target_bytes_max);
      begin();
    };
  } else if (!is_join) {
    begin();
  }
  respond();
  exchange.on_body = {};
  if (is_join && exchange.status != 200) return;
  parts_.trace.event(io::Level::info, "audit",
                     {{"port", port_name(parts_.port)},
                      {"user", exchange.user()},
                      {"from", exchange.peer()},
                      {"method", method},
                      {"target", target},
                      {"status", exchange.status},
                      {"created", exchange.location.empty() ? "-" : exchange.location},
                      {"number", number != 0 ? number : ++numbers},
                      {"subject", subject},
                      {"body", body},
                      {"result", exchange.result}});
}

}  // namespace perdure::net
