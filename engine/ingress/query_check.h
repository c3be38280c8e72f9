// The query of a call reaches its handler, so an unknown parameter is no error. One that was
// plainly meant for the ingress is, because the invocation would start without its effect.
#pragma once

#include <string>
#include <string_view>

#include "engine/io/http.h"

namespace perdure::ingress {

// Returns why the query is refused, or "".
std::string wrong_query(std::string_view query, const io::Headers& headers);

}  // namespace perdure::ingress
