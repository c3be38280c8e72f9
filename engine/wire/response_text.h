// Makes the body of another server's error response fit into one line of a message.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "engine/wire/schema.h"

namespace perdure::wire {

inline constexpr std::size_t error_body_bytes_max = 16 << 10;  // The rest is not looked at.

// Returns up to 512 bytes of the body's text as UTF-8, without control characters. Of an HTML page
// it returns the visible text, because a gateway's page may start with kilobytes of style.
std::string response_excerpt(std::string_view body);

// The same for a deployment's response, which may repeat the request. The values of the query of
// `uri` and of `headers` are masked, unless they are too short to be credentials.
std::string masked_excerpt(std::string_view body, std::string_view uri,
                           const std::vector<KeyValue>& headers);

// The same, but of a JSON body only its member "message", because the rest may hold a secret.
std::string response_reason(std::string_view body);

}  // namespace perdure::wire
