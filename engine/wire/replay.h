// engine/wire/replay.h
//
// An invocation as the processor reads it from the tables and the invoker sends it to a handler.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/wire/ids.h"
#include "engine/wire/invocation.h"
#include "engine/wire/service_protocol.h"

namespace perdure::wire {

// The part of a journal that has not been read yet.
struct JournalRest {
  std::uint32_t entries = 0;
  std::uint32_t chunk = 0;  // The tail counts as the chunk that it will become.
  std::size_t offset = 0;   // in that chunk
  Lsn born;                 // of the invocation
};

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
  // More state entries, only if StateSelection::may_encode was set. See encode_state().
  std::string encoded_state = {};
  InvocationId id = {};
  bool has_slot = false;  // of flow control, which it gives up while it waits for a retry
  // If the reader asked for pieces: those of `entries` that `frames` does not have.
  JournalRest rest = {};
};

struct StateView {
  std::string_view key, value;
};

// Writes the entries to `replay.encoded_state` as the beginning of a Start frame. The buffer has
// capacity for the rest of the opening frames, so that the state is copied only once.
void encode_state(Replay& replay, std::span<const StateView> entries);
// The Start frame, which takes `replay.encoded_state`, followed by the journal.
std::string opening_frames(const StartMessage& start, Replay& replay);

// Which state entries a Replay carries.
struct StateSelection {
  std::uint64_t bytes_max = 0;                                  // Keys and values. 0 selects none.
  std::optional<std::vector<std::string>> keys = std::nullopt;  // If absent, all keys.
  bool may_encode = false;  // Entries may be in Replay::encoded_state instead of Replay::state.
};
// Called with a Replay that has its target and deployment, but no state yet. Must not park.
using SelectState = std::function<StateSelection(const Replay&)>;

}  // namespace perdure::wire
