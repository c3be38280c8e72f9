// Base64, in both alphabets of RFC 4648.
#pragma once

#include <string>
#include <string_view>

#include "engine/base/result.h"

namespace perdure::wire {

// The standard alphabet, with padding.
std::string base64(std::string_view bytes);
void append_base64(std::string& out, std::string_view bytes);
// Accepts both alphabets, with or without padding. Its error does not quote the text, which may be
// secret. Error: invalid.
Result<std::string> decode_base64(std::string_view text);

// The alphabet for URLs, without padding.
std::string base64url(std::string_view bytes);
// Accepts only what base64url() writes, so that an id has one spelling. Error: invalid.
Result<std::string> base64url_decode(std::string_view text);

}  // namespace perdure::wire
