#include "engine/ingress/route.h"

#include <algorithm>
#include <array>
#include <cctype>

#include "engine/base/percent.h"
#include "engine/ingress/names.h"
#include "engine/wire/id_text.h"
#include "engine/wire/json.h"

namespace perdure::ingress {
namespace {

constexpr std::string_view service_shape =
    "bad path, expected either /:service-name/:handler or /:object-name/:object-key/:handler";
constexpr std::string_view restate_shape =
    "bad path, expected /restate/call/:service/:handler, /restate/send/:service/:handler, "
    "/restate/scope/:scope/call/:service/:handler, /restate/attach/:invocation_id, "
    "/restate/output/:invocation_id, or /restate/lookup";
constexpr std::string_view invocation_shape =
    "bad path, expected either /restate/invocation/:invocation_id/output or "
    "/restate/invocation/:invocation_id/attach or "
    "/restate/invocation/:invocation_target/:idempotency_key/output or "
    "/restate/invocation/:invocation_target/:idempotency_key/attach";
constexpr std::string_view workflow_shape =
    "bad path, expected either /restate/workflow/:workflow_name/:workflow_key/output or "
    "/restate/workflow/:workflow_name/:workflow_key/attach";
constexpr std::string_view awakeable_shape =
    "bad path, expected either /restate/awakeables/:id/resolve or /restate/awakeables/:id/reject";

constexpr int slashes_min = 2, slashes_max = 7;
constexpr std::uint32_t deprecated_below = 5;  // service protocol versions we do not speak

Refusal bad_request(std::string_view message) {
  return {.status = 400, .message = std::string(message)};
}
Refusal not_found() { return {.status = 404, .message = "not found"}; }
Refusal wrong_method() { return {.status = 405, .message = "method not allowed"}; }

Refusal no_such_service(std::string_view name) {
  return {.status = 404,
          .message = "service '" + std::string(name) +
                     "' not found, make sure to register the service before calling it."};
}

// The services as one caller may name them.
struct Catalog {
  const wire::Schema& schema;
  authz::Caller caller;

  bool forbids(std::string_view service) const {
    return !caller.may(authz::Right::invoke, service);
  }
};

Refusal forbidden(std::string_view service) {
  return {.status = 403, .message = authz::missing_right(authz::Right::invoke, service)};
}

// The segments of a path, one after the other.
class Segments {
 public:
  explicit Segments(std::string_view path) : rest_(path) {
    if (!rest_.empty()) rest_.remove_prefix(1);
    ended_ = path.empty();
  }
  bool ended() const { return ended_; }
  std::optional<std::string_view> next() {
    if (ended_) return std::nullopt;
    const std::size_t slash = rest_.find('/');
    const std::string_view segment = rest_.substr(0, slash);
    ended_ = slash == std::string_view::npos;
    rest_ = ended_ ? std::string_view() : rest_.substr(slash + 1);
    return segment;
  }
  std::size_t left() const {
    if (ended_) return 0;
    return 1 + static_cast<std::size_t>(std::ranges::count(rest_, '/'));
  }

 private:
  std::string_view rest_;
  bool ended_ = false;
};

// False when the key is no text.
bool decode_key(std::string_view segment, std::string& key) {
  key = percent_decode(segment);
  return wire::utf8_prefix(key) == key.size();
}
Refusal bad_key() { return bad_request("bad path, cannot decode key: it is not valid UTF-8"); }

// From the service on: key, handler, and in the old style "send".
Route call(Segments segments, const Catalog& catalog, route::Call found, bool old_style) {
  const wire::Schema& schema = catalog.schema;
  const std::string_view shape = old_style ? service_shape : restate_shape;
  const auto service_name = segments.next();
  if (!service_name) return bad_request(shape);
  if (catalog.forbids(*service_name)) return forbidden(*service_name);
  const wire::Service* service = schema.find_service(*service_name);
  if (!service) return no_such_service(*service_name);
  found.service = service;

  if (service->type != wire::ServiceType::service) {
    const auto key = segments.next();
    if (!key) return bad_request(shape);
    if (!decode_key(*key, found.key)) return bad_key();
  }
  const auto handler_name = segments.next();
  if (!handler_name) return bad_request(shape);
  if (const auto suffix = segments.next()) {
    if (!old_style || *suffix != "send" || !segments.ended()) return bad_request(shape);
    found.send = true;
  }

  found.handler = wire::find_handler(*service, *handler_name);
  if (!found.handler) {
    return Refusal{.status = 404,
                   .message = "the service '" + service->name + "' exists, but the handler '" +
                              std::string(*handler_name) +
                              "' was not found, check that the handler exists in the latest "
                              "registered service version."};
  }
  const bool hidden = found.handler->options.ingress_private.value_or(
      service->options.ingress_private.value_or(false));
  if (hidden) return bad_request("the invoked service is not public");
  const wire::Deployment* deployment = schema.find_deployment(service->deployment);
  if (deployment && deployment->max_protocol_version < deprecated_below) {
    return bad_request("the service '" + service->name +
                       "' is exposed by the deprecated deployment '" + deployment->id.text() +
                       "', please upgrade the SDK used by the service and register it again");
  }
  return found;
}

std::optional<Ask> attach_or_output(std::string_view word) {
  if (word == "attach") return Ask::attach;
  if (word == "output") return Ask::output;
  if (word == "status") return Ask::status;
  return std::nullopt;
}

Refusal bad_invocation_id(std::string_view text, const Error& error) {
  return bad_request("bad invocation id '" + std::string(text) + "': " + error.detail);
}

Route by_id(std::string_view method, std::string_view text, Ask ask) {
  const auto id = wire::invocation_id_from_client(text);
  if (!id) return bad_invocation_id(text, id.error());
  if (method != "GET") return wrong_method();
  return route::Retrieve{.ask = ask, .id = *id};
}

// /restate/invocation/...
Route invocation(std::string_view method, Segments segments, const Catalog& catalog) {
  const wire::Schema& schema = catalog.schema;
  const auto first = segments.next();
  if (!first) return bad_request(invocation_shape);
  if (segments.left() == 0) return bad_request(invocation_shape);
  if (segments.left() == 1) {
    const auto ask = attach_or_output(*segments.next());
    if (!ask) return not_found();
    return by_id(method, *first, *ask);
  }
  if (catalog.forbids(*first)) return forbidden(*first);
  const wire::Service* service = schema.find_service(*first);
  if (!service) return no_such_service(*first);
  std::string key;
  const bool keyed = service->type != wire::ServiceType::service;
  if (keyed) {
    const auto segment = segments.next();
    if (!segment) return bad_request(invocation_shape);
    if (!decode_key(*segment, key)) return bad_key();
  }
  const auto handler = segments.next();
  const auto idempotency_key = segments.next();
  const auto verb = segments.next();
  if (!handler || !idempotency_key || !verb) return bad_request(invocation_shape);
  const auto ask = attach_or_output(*verb);
  if (!ask) return not_found();
  if (method != "GET") return wrong_method();
  return route::Retrieve{
      .ask = *ask,
      .id = idempotent_id({.service = *first,
                           .key = keyed ? std::optional<std::string_view>(key) : std::nullopt,
                           .handler = *handler,
                           .idempotency_key = *idempotency_key,
                           .has_older_id = schema.has_older_ids})};
}

// /restate/workflow/{name}/{key}/attach|output
Route workflow(std::string_view method, Segments segments, const Catalog& catalog) {
  const auto name = segments.next();
  const auto segment = segments.next();
  const auto verb = segments.next();
  if (!name || !segment || !verb) return bad_request(workflow_shape);
  if (catalog.forbids(*name)) return forbidden(*name);
  std::string key;
  if (!decode_key(*segment, key)) return bad_key();
  const auto ask = attach_or_output(*verb);
  if (!ask) return not_found();
  if (method != "GET") return wrong_method();
  return route::Retrieve{.ask = *ask, .id = workflow_id(*name, key)};
}

// /restate/awakeables/{id}/resolve|reject
Route awakeable(std::string_view method, Segments segments) {
  const auto id = segments.next();
  const auto verb = segments.next();
  if (!id || !verb || !segments.ended()) return bad_request(awakeable_shape);
  if (*verb != "resolve" && *verb != "reject") return not_found();
  if (method != "POST") return wrong_method();
  return route::Awakeable{.id = *id, .resolve = *verb == "resolve"};
}

// /restate/attach|output[/{id}] and /restate/lookup
Route retrieve(std::string_view method, Segments segments, Ask ask) {
  const auto id = segments.next();
  if (!id || id->empty()) {
    if (method != "POST") return wrong_method();
    return route::RetrieveByBody{.ask = ask};
  }
  if (ask == Ask::lookup || !segments.ended()) return bad_request(restate_shape);
  return by_id(method, *id, ask);
}

// /restate/scope/{scope}/call|send/...
Route scoped(Segments segments, const Catalog& catalog) {
  const auto scope = segments.next();
  const auto verb = segments.next();
  if (!scope || !verb || (*verb != "call" && *verb != "send")) return bad_request(restate_shape);
  return call(segments, catalog, {.send = *verb == "send", .scope = percent_decode(*scope)}, false);
}

Route restate(std::string_view method, Segments segments, const Catalog& catalog) {
  const std::string_view verb = segments.next().value_or("");
  if (verb == "health") return method == "GET" ? Route(route::Health{}) : Route(wrong_method());
  if (verb == "call") return call(segments, catalog, {.send = false}, false);
  if (verb == "send") return call(segments, catalog, {.send = true}, false);
  if (verb == "scope") return scoped(segments, catalog);
  if (verb == "invocation") return invocation(method, segments, catalog);
  if (verb == "workflow") return workflow(method, segments, catalog);
  if (verb == "awakeables" || verb == "a") return awakeable(method, segments);
  if (verb == "attach") return retrieve(method, segments, Ask::attach);
  if (verb == "output") return retrieve(method, segments, Ask::output);
  if (verb == "status") return retrieve(method, segments, Ask::status);
  if (verb == "lookup") return retrieve(method, segments, Ask::lookup);
  return not_found();
}

bool same_ignoring_case(std::string_view a, std::string_view b) {
  return std::ranges::equal(a, b, [](char x, char y) {
    return std::tolower(static_cast<unsigned char>(x)) ==
           std::tolower(static_cast<unsigned char>(y));
  });
}

}  // namespace

RequestTarget split_target(std::string_view target) {
  RequestTarget split;
  const std::size_t mark = target.find('?');
  split.path = target.substr(0, mark);
  if (mark != std::string_view::npos) split.query = target.substr(mark + 1);
  while (split.path.starts_with("//"))
    split.path.remove_prefix(1);  // after a base URL with a slash
  while (split.path.size() > 1 && split.path.ends_with('/')) split.path.remove_suffix(1);
  return split;
}

Route route_of(std::string_view method, std::string_view path, const wire::Schema& schema) {
  return route_of(method, path, schema, authz::Caller(nullptr));
}

Route route_of(std::string_view method, std::string_view path, const wire::Schema& schema,
               authz::Caller caller) {
  const Catalog catalog{.schema = schema, .caller = caller};
  const auto slashes = std::ranges::count(path, '/');
  if (!path.starts_with('/') || slashes < slashes_min || slashes > slashes_max) {
    return bad_request("bad path: " + std::string(path));
  }
  Segments segments(path);
  Segments after_first = segments;
  const std::string_view first = *after_first.next();
  if (first == "restate") return restate(method, after_first, catalog);
  if (first == "openapi") return not_found();
  return call(segments, catalog, {}, true);
}

std::optional<std::string> query_parameter(std::string_view query, std::string_view name) {
  while (!query.empty()) {
    const std::size_t end = query.find('&');
    const std::string_view pair = query.substr(0, end);
    query = end == std::string_view::npos ? std::string_view() : query.substr(end + 1);
    const std::size_t equals = pair.find('=');
    if (!same_ignoring_case(form_decode(pair.substr(0, equals)), name)) continue;
    return equals == std::string_view::npos ? std::string() : form_decode(pair.substr(equals + 1));
  }
  return std::nullopt;
}

}  // namespace perdure::ingress
