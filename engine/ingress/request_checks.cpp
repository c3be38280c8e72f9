// Checks what a client says of a call, in the order in which Restate reports errors.
#include <algorithm>
#include <map>
#include <utility>

#include "engine/ingress/input_rules.h"
#include "engine/ingress/query_check.h"
#include "engine/ingress/request.h"
#include "engine/ingress/request_common.h"
#include "engine/io/clock.h"
#include "engine/wire/json.h"
#include "engine/wire/labels.h"
#include "engine/wire/new_invocation.h"
#include "engine/wire/schedule.h"
#include "engine/wire/server_headers.h"
#include "engine/wire/time_text.h"
#include "engine/wire/values.h"

namespace perdure::ingress {
namespace {

constexpr std::string_view limit_key_header = "x-restate-limit-key";
constexpr std::string_view ingress_path_header = "x-restate-ingress-path";

// Not told to the handler: they concern only this hop, or only the server may set them.
bool is_ours(std::string_view name) {
  return name == "connection" || name == "host" || name == idempotency_key_header ||
         name == "idempotency-expires" || wire::is_server_header(name);
}

bool is_visible_ascii(std::string_view value) {
  return std::ranges::all_of(value, [](char c) { return c == '\t' || (c >= ' ' && c <= '~'); });
}
Refusal bad_header(std::string_view name) {
  return bad("bad header " + std::string(name) + ": its value is not visible ASCII");
}

// The values of a repeated name are joined, because SDKs keep one value for each name.
std::vector<wire::KeyValue> forwarded(const io::Headers& headers, std::string ingress_path) {
  std::vector<wire::KeyValue> out;
  out.reserve(headers.size() + 1);
  out.push_back({.key = std::string(ingress_path_header), .value = std::move(ingress_path)});
  constexpr std::size_t few = 64;  // beyond, looking through the list would take too long
  std::map<std::string_view, std::size_t> places;
  for (const io::Header& header : headers) {
    if (is_ours(header.name)) continue;
    const std::size_t place =
        headers.size() > few
            ? places.try_emplace(header.name, out.size()).first->second
            : static_cast<std::size_t>(std::ranges::find(out, header.name, &wire::KeyValue::key) -
                                       out.begin());
    if (place == out.size()) {
      out.push_back({.key = header.name, .value = header_text(header.value)});
    } else if (header.name != "content-type" && header.name != "content-length") {
      out[place]
          .value.append(header.name == "cookie" ? "; " : ", ")
          .append(header_text(header.value));
    }
  }
  return out;
}

// Returns the name of a header that decides what the request does, and has two different values.
std::optional<std::string_view> contradicted_header(const io::Headers& headers) {
  for (const std::string_view name : {std::string_view(idempotency_key_header), limit_key_header}) {
    const std::string* const first = io::find_header(headers, name);
    const auto differs = [&](const io::Header& other) {
      return other.name == name && other.value != *first;
    };
    if (first != nullptr && std::ranges::any_of(headers, differs)) return name;
  }
  return std::nullopt;
}

// Clients may send any bytes here, and handlers' SDKs cannot read a message with a text that is no
// UTF-8.
std::string ingress_path(const RequestTarget& target) {
  std::string path(target.path);
  if (target.query) path.append("?").append(*target.query);
  return wire::utf8_text(std::move(path));
}

}  // namespace

// Proxies and curl send UTF-8. Browsers, Node.js and Python send Latin-1.
std::string header_text(std::string_view value) {
  if (wire::utf8_prefix(value) == value.size()) return std::string(value);
  std::string text;
  for (const char c : value) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte >= 0x80) text += static_cast<char>(0xC0 | byte >> 6);
    text += byte >= 0x80 ? static_cast<char>(0x80 | (byte & 0x3F)) : c;
  }
  return text;
}

// What can be refused before the body is read.
std::optional<Refusal> Request::check_head(const route::Call& found) const {
  const std::string* key = io::find_header(request_.headers, idempotency_key_header);
  if (const auto name = contradicted_header(request_.headers))
    return bad("bad header " + std::string(*name) + ": it is given twice, with different values");
  if (key && key->empty())
    return bad("bad header idempotency-key: it is empty; give it a unique value, or leave it out");
  if (key && found.handler->type == wire::HandlerType::workflow) {
    return bad(
        "cannot use the idempotency key with workflow handlers. The handler invocation will "
        "already be idempotent by the workflow key itself.");
  }
  if (found.scope) {
    const std::string wrong = wrong_scope(*found.scope);
    if (!wrong.empty()) return bad("bad scope value: " + wrong);
    if (!needs_.schemas.allows_scopes()) {
      return Refusal{.status = 409, .message = std::string(wire::scopes_need_upgrade)};
    }
  }
  if (request_.method != "GET" && request_.method != "POST") {
    return Refusal{.status = 405, .message = "method not allowed"};
  }
  return std::nullopt;
}

std::optional<Refusal> Request::check_body(const route::Call& found,
                                           const std::string& body) const {
  const std::string* content_type = io::find_header(request_.headers, "content-type");
  if (content_type && !is_visible_ascii(*content_type)) return bad_header("content-type");
  const auto wrong = wrong_input(
      found.handler->input,
      content_type ? std::optional<std::string_view>(*content_type) : std::nullopt, body.empty());
  if (wrong) return bad("input validation error: " + *wrong);
  return std::nullopt;
}

std::variant<Refusal, std::string> Request::limit_key(const route::Call& found) const {
  const std::string* header = io::find_header(request_.headers, limit_key_header);
  std::optional<std::string> key;
  if (header) {
    if (!is_visible_ascii(*header)) return bad_header(limit_key_header);
    key = *header;
  } else if (target_.query) {
    key = query_parameter(*target_.query, "limit-key");
  }
  if (!key || key->empty()) return std::string();
  if (const std::string wrong = wrong_limit_key(*key); !wrong.empty()) {
    return bad("invalid limit-key: " + wrong);
  }
  if (!found.scope) return bad("limit-key requires a scope to be set");
  return wire::canonical_limit_key(*key);
}

std::variant<Refusal, std::optional<WallTime>> Request::due() const {
  if (!target_.query) return std::nullopt;
  const auto text = query_parameter(*target_.query, "delay");
  if (!text) return std::nullopt;
  // Restate's grammar comes first, because it decides the decimal comma and the error's text.
  auto delay = wire::duration_from_text(*text);
  if (!delay) {
    if (const auto typed = wire::duration_value(*text)) delay = *typed;
  }
  if (!delay) {
    return bad("bad delay query parameter, must be a ISO8601 duration: " + delay.error().detail);
  }
  const WallTime due = needs_.clock.wall() + *delay;
  if (due > wire::instant_text_max) {
    return bad(
        "bad delay query parameter, must be a ISO8601 duration: it ends after the year 9999");
  }
  return due;
}

// What the client says of the invocation, unless something is wrong with it.
std::variant<Refusal, wire::Invoke> Request::checked(const route::Call& found,
                                                     std::string input) const {
  if (const auto refusal = check_head(found)) return *refusal;
  if (const auto refusal = check_body(found, input)) return *refusal;
  if (target_.query) {
    const std::string wrong = wrong_query(*target_.query, request_.headers);
    if (!wrong.empty()) return bad(wrong);
  }
  auto headers = forwarded(request_.headers, ingress_path(target_));
  const auto due_or_refusal = due();
  if (const auto* refusal = std::get_if<Refusal>(&due_or_refusal)) return *refusal;
  const auto& delayed_until = std::get<std::optional<WallTime>>(due_or_refusal);
  auto key = limit_key(found);
  if (const auto* refusal = std::get_if<Refusal>(&key)) return *refusal;
  if (delayed_until && !found.send) {
    return bad(
        "cannot use the delay query parameter with calls. The delay is supported only with sends");
  }
  Result<wire::Labels> labels = wire::labels_in_headers(headers);
  if (!labels)
    return bad("bad header " + std::string(wire::label_header) + ": " + labels.error().detail);
  if (!labels->empty() && !needs_.schemas.allows_labels()) {
    return Refusal{.status = 409,
                   .message = "the header " + std::string(wire::label_header) +
                              " needs feature level 12; upgrade every node, or leave it out"};
  }
  wire::add_labels_from_input(*labels, *found.service, *found.handler, input);
  wire::Invoke invoke{.headers = std::move(headers),
                      .input = std::move(input),
                      .due = delayed_until,
                      .labels = std::move(*labels)};
  invoke.target = wire::target_of(*found.service, *found.handler, found.key);
  if (found.scope) {
    invoke.target.scope = *found.scope;
    invoke.target.limit_key = std::move(std::get<std::string>(key));
  }
  return invoke;
}

}  // namespace perdure::ingress
