// sim/perdure/fakes/handlers/dialogue_messages.h
//
// How a dialogue says something: for its own files, dialogue*.cpp.
#pragma once

#include <fmt/format.h>

#include "sim/perdure/fakes/handlers/dialogue.h"

namespace perdure::sim {

template <class Message>
Result<void> Dialogue::emit(wire::MessageType type, const Message& message) {
  wire::put_frame(unsent_, type, wire::encode(message), flags_for(type));
  // Several messages in one piece, or each for itself.
  if (chance(0.5)) return flush();
  return {};
}

// True: it is new and was sent.  False: it was in the journal already.
template <class Message>
Result<bool> Dialogue::command(std::string_view what, wire::MessageType type,
                               const Message& message) {
  TRY(replayed, replay(what, {type}));
  if (!replayed) {
    TRY_VOID(emit(type, message));
    return true;
  }
  if (replayed->payload != wire::encode(message)) {
    auto stored = wire::decode<Message>(replayed->payload);
    watch_.mismatched(
        start_.debug_id,
        fmt::format("the handler issued {}, but the journal has {}", wire::show(message),
                    stored ? wire::show(*stored) : "an undecodable entry"));
    return over("journal mismatch");
  }
  return false;
}

}  // namespace perdure::sim
