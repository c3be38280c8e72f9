// engine/wire/replay.h
//
// An invocation as the processor reads it from the tables and the invoker sends it to a handler.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "engine/wire/ids.h"
#include "engine/wire/invocation.h"
#include "engine/wire/service_protocol.h"

namespace perdure::wire {

// All that an attempt begins with.
struct Replay {
  Target target;
  std::string frames;            // the journal as it is stored: frame after frame, Input first
  std::uint32_t entries = 0;     // how many frames that is
  std::vector<KeyValue> state;   // of the target's key; empty for services
  bool state_is_partial = true;  // false: `state` is all there is
  std::optional<DeploymentId> deployment;  // pinned; absent: nothing stored yet
  std::uint32_t protocol_version = 0;      // pinned with it
  std::uint64_t random_seed = 0;
  std::optional<std::string> idempotency_key;
  std::string traceparent;  // empty: not traced
};

}  // namespace perdure::wire
