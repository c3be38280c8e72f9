// The query of a call reaches its handler, so an unknown parameter is no error. One that was
// plainly meant for the ingress is, because the invocation would start without its effect.
#pragma once

#include <string>
#include <string_view>

#include "engine/io/http.h"

namespace perdure::ingress {

// Returns why the query is refused, or "".
std::string wrong_query(std::string_view query, const io::Headers& headers);

// The same for the completion of an awakeable, which reads no parameter. The sender of a webhook
// may add its own to the URL, so beside a body only a dry run and a delay are refused.
std::string wrong_awakeable_query(std::string_view query, bool has_body);

}  // namespace perdure::ingress
