// engine/tables/history.h
//
// The rows of an invocation's history: when its journal entries were appended, and its events. They
// are kept as long as the journal.
//
//   kind  name         key after the kind        value
//   16    event        invocation id, slot u8    EventRow
//   17    chunk_times  invocation id, chunk u32  ChunkTimesRow
//
// The time of an entry is a zigzag varint of the milliseconds since the invocation's creation. The
// invocation's row has the times of the journal's tail, which move to a row of their own when the
// tail becomes a chunk. Entries from before `release_4` have no time, so a list of times belongs to
// the last entries of its chunk or tail.
//
// An invocation keeps its first 4 and its latest 28 events. The slots are overwritten in turn, so
// adding an event reads nothing.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/tables/keys.h"

namespace perdure::tables {

inline constexpr std::uint64_t first_events_kept = 4;
inline constexpr std::uint64_t events_kept = 32;

enum class EventType : std::uint8_t { transient_error = 0, paused = 1 };
// The invocation failed with `error`, and was retried in place. See row_kinds.h for why this is no
// enumerator.
inline constexpr EventType retried_event{2};

struct EventRow {
  std::uint64_t number = 0;  // among the invocation's events, from 0
  WallTime at;
  std::uint32_t after_entry = 0;  // the index of the journal's last entry at that time
  EventType type = EventType::transient_error;
  std::optional<wire::AttemptError> error;  // absent if an operator paused the invocation
  static constexpr auto fields = wire::list(
      wire::field(1, "number", &EventRow::number), wire::field(2, "at", &EventRow::at),
      wire::field(3, "after_entry", &EventRow::after_entry),
      wire::field(4, "type", &EventRow::type), wire::field(5, "error", &EventRow::error));
};

struct ChunkTimesRow {
  std::uint32_t entries = 0;  // of the journal, through this chunk
  std::string times;
  static constexpr auto fields = wire::list(wire::field(1, "entries", &ChunkTimesRow::entries),
                                            wire::field(2, "times", &ChunkTimesRow::times));
};

// The slot that holds the event with this number, until a later event replaces it.
Key event_key(const wire::InvocationId&, std::uint64_t number);
KeyRange event_range(const wire::InvocationId&);
Key chunk_times_key(const wire::InvocationId&, std::uint32_t chunk);
KeyRange chunk_times_range(const wire::InvocationId&);

void append_entry_time(std::string& times, WallTime created, WallTime at);
std::vector<WallTime> decode_entry_times(std::string_view times, WallTime created);

}  // namespace perdure::tables
