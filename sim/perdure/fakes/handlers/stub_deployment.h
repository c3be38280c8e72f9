// Guests that play a deployment without an SDK, and a firewall or a balancer in front of them.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "engine/io/http.h"
#include "engine/io/world.h"
#include "sim/framework/world/host.h"

namespace perdure::sim {

struct StubOptions {
  std::string service;             // It has one handler, "call".
  std::uint64_t max_attempts = 1;  // After these, an invocation is killed.
  Duration retry_interval = std::chrono::seconds(10);
  Duration abort_timeout = std::chrono::hours(1);
  io::HttpLimits limits = {};
  std::function<void(io::World&, io::Exchange&)> invoke;
};

// Listens on port 9080 and answers discovery itself.
Factory stub_deployment(StubOptions options);

// Reads the request, and completes the invocation with an empty output.
void complete_invocation(io::Exchange& exchange);

// Relays its port 9080 to `target`. When `cuts` grows, the connections that are open at that time
// drop all bytes but stay open. `cuts` outlives the host.
Factory firewall(std::string target, const std::uint32_t& cuts);

// Relays its port 9080 to `target`. Once `is_due` is set, the next connection to carry a response
// clears it and acts like Hypercorn at its request limit: it sends a GOAWAY and nothing more, and
// closes when it next receives bytes. `is_due` outlives the host.
Factory silent_after_goaway(std::string target, bool& is_due);

// Relays each connection to its port 9080 to the next of `targets`, which outlives the host.
Factory balancer(const std::vector<std::string>& targets);

}  // namespace perdure::sim
