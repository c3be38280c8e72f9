#include "engine/invoker/refusal_text.h"

#include "engine/wire/response_text.h"

namespace perdure::invoker {
namespace {

constexpr std::string_view refusal_text_start = "; its response says:";
constexpr Duration refusal_body_timeout = std::chrono::seconds(1);

}  // namespace

std::string read_refusal_text(const wire::Deployment* deployment, const io::Response& head,
                              io::HttpCall& call, Instant now) {
  if (deployment == nullptr || io::find_header(head.headers, io::cloud_error_header) != nullptr)
    return {};
  const auto excerpt_of = [uri = deployment->uri,
                           headers = deployment->additional_headers](std::string_view said) {
    return wire::masked_excerpt(said, uri, headers);
  };
  std::string text;
  for (const char* name : {"location", "www-authenticate"}) {
    if (const std::string* value = io::find_header(head.headers, name))
      text.append(" [").append(name).append(": ").append(excerpt_of(*value)).append("]");
  }
  std::string body;
  while (body.size() < wire::error_body_bytes_max) {
    const Result<std::string> piece = call.read(now + refusal_body_timeout);
    if (!piece || piece->empty()) break;
    body += *piece;
  }
  if (const std::string excerpt = excerpt_of(body); !excerpt.empty()) text += " " + excerpt;
  return text.empty() ? text : std::string(refusal_text_start) + text;
}

std::string_view without_refusal_text(std::string_view message) {
  return message.substr(0, message.find(refusal_text_start));
}

}  // namespace perdure::invoker
