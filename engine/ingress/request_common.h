// What the files that implement Request share.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "engine/ingress/reply.h"

namespace perdure::ingress {

inline constexpr std::string_view idempotency_key_header = "idempotency-key";
inline constexpr const char* memory_is_short = "the server is short of memory, retry later";

inline Refusal bad(std::string message) { return {.status = 400, .message = std::move(message)}; }

inline Reply unavailable(const Error& error) {
  return refused({.status = 503, .message = error.detail});
}

inline Reply unknown_invocation() {
  return refused({.status = 404, .message = "invocation not found"});
}

inline bool is_worth_retrying(Code code) {
  return code == Code::retry_later || code == Code::retry_elsewhere || code == Code::fenced ||
         code == Code::full || code == Code::timed_out || code == Code::failed ||
         code == Code::overloaded;
}

inline bool is_overload(const Error& error) { return error.code == Code::overloaded; }

// Returns a header's value as UTF-8, which is all that SDKs can read.
std::string header_text(std::string_view value);

}  // namespace perdure::ingress
