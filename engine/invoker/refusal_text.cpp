#include "engine/invoker/refusal_text.h"

#include "engine/wire/response_text.h"

namespace perdure::invoker {
namespace {

constexpr std::string_view refusal_text_start = "; its response says:";
constexpr Duration refusal_body_timeout = std::chrono::seconds(1);

}  // namespace

std::string read_refusal_text(const io::Response& head, io::HttpCall& call, Instant now) {
  if (io::find_header(head.headers, io::cloud_error_header) != nullptr) return {};
  std::string text;
  for (const char* name : {"location", "www-authenticate"}) {
    if (const std::string* value = io::find_header(head.headers, name))
      text.append(" [")
          .append(name)
          .append(": ")
          .append(wire::response_excerpt(*value))
          .append("]");
  }
  std::string body;
  while (body.size() < wire::error_body_bytes_max) {
    const Result<std::string> piece = call.read(now + refusal_body_timeout);
    if (!piece || piece->empty()) break;
    body += *piece;
  }
  if (const std::string excerpt = wire::response_excerpt(body); !excerpt.empty())
    text += " " + excerpt;
  return text.empty() ? text : std::string(refusal_text_start) + text;
}

std::string_view without_refusal_text(std::string_view message) {
  return message.substr(0, message.find(refusal_text_start));
}

}  // namespace perdure::invoker
