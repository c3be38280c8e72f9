// The reason that a deployment, or a gateway in front of it, gives for refusing an attempt.
#pragma once

#include <string>
#include <string_view>

#include "engine/io/http.h"
#include "engine/wire/schema.h"

namespace perdure::invoker {

// Returns text to append to the failure's message, or "". Parks briefly for the response's body.
// `deployment` may be null, and need not outlive the first wait.
std::string read_refusal_text(const wire::Deployment* deployment, const io::Response& head,
                              io::HttpCall& call, Instant now);

// That text often has a request id or a time, so it must not make every failure a new one.
std::string_view without_refusal_text(std::string_view message);

}  // namespace perdure::invoker
