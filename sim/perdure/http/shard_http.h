// The io::Http of a simulated shard: the engine's HTTP over simulated streams, or whole messages.
#pragma once

#include <memory>

#include "engine/io/http.h"
#include "sim/framework/world/shard.h"

namespace perdure::sim {

// Universe::http_over_streams() chooses the kind.
std::unique_ptr<io::Http> make_shard_http(Shard& shard, io::Streams& streams, io::Clock& clock,
                                          io::Trace& trace);

// Makes each request wait first, while the shard's host has the fault `slow_responses`.
io::Http::Serve with_response_delay(Shard& shard, io::Http::Serve serve);

}  // namespace perdure::sim
