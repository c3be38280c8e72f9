// A register that holds one value on several nodes, and stays available while a majority is up.
//
// Any node that gets a request leads. It first takes over: a majority promises to ignore older
// epochs, and tells it the newest value. It then stores each value on a majority before it
// responds. This is Paxos with a stable leader, for a single value.
#pragma once

#include <string>
#include <vector>

#include "engine/io/process.h"

namespace replicated {

using Addresses = std::vector<std::string>;  // of all nodes, as "HOST:PORT"

struct NodeOptions {
  std::string listen;
  Addresses nodes;
  bool has_failover_bug = false;
};

// Returns only if the node cannot go on.
perdure::Result<void> serve(perdure::io::Process& process, const NodeOptions& options);

// A value is one word of at most 1,000 bytes. The register starts with "none".
perdure::Result<std::string> get(perdure::io::Process& process, const Addresses& nodes);
// After the errors retry_later and invalid, the value was not stored. After others, it may be.
perdure::Result<void> put(perdure::io::Process& process, const Addresses& nodes,
                          const std::string& value);

}  // namespace replicated
