// What the headers of a request or a response say about its body.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>

#include "engine/io/http.h"

namespace perdure::io {

// Returns a value such as "Application/JSON; charset=utf-8" in lower case, without its parameters.
inline std::string media_type_of(std::string_view value) {
  value = value.substr(0, value.find(';'));
  value = value.substr(0, value.find_last_not_of(" \t") + 1);
  std::string type(value);
  std::ranges::transform(type, type.begin(), [](char c) {
    return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  });
  return type;
}

// No port decodes a request's body. One that is encoded gets status 415 with this message.
inline constexpr std::string_view encoded_body_refusal =
    "the body has a content-encoding, such as gzip, which this server does not decode; send it "
    "uncompressed";

inline bool has_encoded_body(const Request& request) {
  return std::ranges::any_of(request.headers, [](const Header& header) {
    if (header.name != "content-encoding") return false;
    // Some clients name their character set here.
    const std::string coding = media_type_of(header.value);
    return !coding.empty() && coding != "identity" && coding != "utf-8" && coding != "utf8";
  });
}

}  // namespace perdure::io
