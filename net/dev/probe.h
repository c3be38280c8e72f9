// Finds out whether an SDK's endpoint is behind a port, and how to reach it.
#pragma once

#include <string>

#include "engine/base/result.h"

namespace perdure::net::dev {

struct Endpoint {
  std::string uri;
  bool is_http_11 = false;
  std::string manifest;

  friend bool operator==(const Endpoint&, const Endpoint&) = default;
};

// Tries the root and the paths at which web frameworks mount an SDK, and prefers HTTP/2. Blocks.
// Error: timed_out, if the port is silent, as it is while a reloader starts its worker.
Result<Endpoint> probe(const std::string& address);

}  // namespace perdure::net::dev
