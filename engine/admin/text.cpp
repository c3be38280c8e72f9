#include "engine/admin/text.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>

#include "engine/base/percent.h"
#include "engine/io/media_type.h"
#include "engine/wire/json.h"

namespace perdure::admin {
namespace {

// The parser would keep the last value. Deeper levels may hold a user's own JSON.
std::optional<std::string> repeated_field(const std::string& object) {
  using nlohmann::json;
  std::set<std::string> names;
  std::optional<std::string> repeated;
  const auto note_name = [&](int depth, json::parse_event_t event, const json& parsed) {
    if (depth == 1 && event == json::parse_event_t::key &&
        !names.insert(parsed.get<std::string>()).second)
      repeated = parsed.get<std::string>();
    return depth == 0;  // No value is kept.
  };
  const json emptied = json::parse(object, note_name);
  return repeated;
}

bool says_json(const io::Request& request) {
  const std::string* type = io::find_header(request.headers, "content-type");
  if (!type) return false;
  const std::string bare = io::media_type_of(*type);
  return bare == "application/json" ||
         (bare.starts_with("application/") && bare.ends_with("+json"));
}

}  // namespace

std::optional<std::string> query_parameter(std::string_view query, std::string_view name) {
  while (!query.empty()) {
    const std::size_t end = std::min(query.find('&'), query.size());
    const std::string_view pair = query.substr(0, end);
    query.remove_prefix(std::min(end + 1, query.size()));
    const std::size_t equals = std::min(pair.find('='), pair.size());
    if (form_decode(pair.substr(0, equals)) != name) continue;
    return form_decode(pair.substr(std::min(equals + 1, pair.size())));
  }
  return std::nullopt;
}

Reply needs_upgrade(std::string_view feature) {
  return refused(
      409, std::string(feature) + " needs feature level 12; upgrade every node, then try again");
}

Reply with_warning(Reply reply, const std::string& warning) {
  if (!warning.empty()) reply.response.headers.push_back({"x-perdure-warning", warning});
  return reply;
}

std::string url_of(std::string_view address) {
  if (address.contains("://")) return std::string(address);
  const std::string_view host = address.substr(0, address.rfind(':'));
  const bool is_everywhere = host.empty() || host == "0.0.0.0" || host == "[::]";
  std::string url = "http://";
  url.append(is_everywhere ? "127.0.0.1" : host).append(address.substr(host.size()));
  return url.ends_with('/') ? url : url + "/";
}

std::string ingress_endpoint_of(const Options& options) {
  constexpr std::string_view any_port = ":0/";
  const std::string& url = options.ingress_endpoint;
  const std::string bound = options.bound_ingress ? options.bound_ingress() : "";
  if (!url.ends_with(any_port) || !bound.contains(':')) return url;
  return url.substr(0, url.size() - any_port.size()) + bound.substr(bound.rfind(':')) + "/";
}

Reply empty(int status) { return {.response = {.status = status}}; }

Reply plain(int status, std::string text) {
  Reply reply{.response = {.status = status}, .body = std::move(text)};
  reply.response.headers.push_back({.name = "content-type", .value = "text/plain; charset=utf-8"});
  return reply;
}

template <class Json>
Reply json_reply(int status, const Json& value) {
  Reply reply{.response = {.status = status},
              .body = value.dump(-1, ' ', false, Json::error_handler_t::replace)};
  reply.response.headers.push_back({.name = "content-type", .value = "application/json"});
  return reply;
}

template Reply json_reply(int, const nlohmann::ordered_json&);

Reply refused(const Refused& why) {
  // The reference says some codes twice; tools only look for them.
  const std::string message = why.code.empty() ? why.message : "[" + why.code + "] " + why.message;
  nlohmann::ordered_json body{{"message", message}, {"restate_code", nullptr}};
  if (!why.code.empty()) body["restate_code"] = why.code;
  return json_reply(why.status, body);
}

Reply refused(int status, std::string message) {
  return refused(Refused{.status = status, .message = std::move(message)});
}

MaybeReply unavailable(const Error& error) {
  if (error.code == Code::cancelled) return std::nullopt;
  return refused(503, "the partition is not available: " + error.detail);
}

template <class Json>
std::variant<Reply, Json> json_body(const Call& call) {
  if (!says_json(call.request))
    return plain(415, "Expected request with `Content-Type: application/json`");
  auto parsed = wire::json_from_text<Json>(call.body);
  if (!parsed)
    return plain(400, "Failed to parse the request body as JSON: " + parsed.error().detail);
  if (const auto name = repeated_field(call.body))
    return wrong_shape("duplicate field `" + *name + "`");
  return std::move(*parsed);
}
template std::variant<Reply, nlohmann::json> json_body(const Call&);

Reply wrong_shape(const std::string& why) {
  return plain(422, "Failed to deserialize the JSON body into the target type: " + why);
}

}  // namespace perdure::admin
