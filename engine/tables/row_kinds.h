// The one declaration of each kind of row in a partition's tables: its name, the first byte of its
// keys, and the feature level from which it may be written. keys.h describes the keys and values.
//
// ENUMERATOR(lock, ...) defines `Kind::lock`, and CONSTANT(slot, ...) defines `slot_kind`. A new
// kind is a CONSTANT: programs written against earlier releases switch over all enumerators of
// Kind, and one more would fail their build with -Werror=switch. To visit every kind, use
// `row_kinds`.
#pragma once

#include <array>
#include <cstdint>

#include "engine/base/stored_kind.h"
#include "engine/wire/features.h"

#define PERDURE_ROW_KINDS(ENUMERATOR, CONSTANT) \
  ENUMERATOR(partition, 0x01, release_1)        \
  ENUMERATOR(source, 0x03, release_1)           \
  ENUMERATOR(request, 0x04, release_1)          \
  CONSTANT(topic_mark, 0x05, release_6)         \
  CONSTANT(hooks, 0x06, invocation_hooks)       \
  ENUMERATOR(live, 0x10, release_1)             \
  ENUMERATOR(ended, 0x11, release_1)            \
  ENUMERATOR(journal, 0x12, release_1)          \
  ENUMERATOR(lock, 0x13, release_1)             \
  ENUMERATOR(state, 0x14, release_1)            \
  ENUMERATOR(promise, 0x15, release_1)          \
  CONSTANT(event, 0x16, release_4)              \
  CONSTANT(chunk_times, 0x17, release_4)        \
  CONSTANT(state_ttl, 0x18, release_6)          \
  CONSTANT(idle, 0x19, release_6)               \
  CONSTANT(held_queue, 0x1a, release_8)         \
  CONSTANT(scoped_state, 0x1b, release_9)       \
  CONSTANT(scoped_promise, 0x1c, row_indexes)   \
  CONSTANT(scoped_key, 0x1d, row_indexes)       \
  CONSTANT(label, 0x1e, invocation_labels)      \
  ENUMERATOR(outbox, 0x20, release_1)           \
  ENUMERATOR(timer, 0x21, release_1)            \
  CONSTANT(waiting, 0x22, release_6)            \
  CONSTANT(slot, 0x23, release_6)               \
  CONSTANT(permit, 0x24, release_6)             \
  CONSTANT(rate, 0x25, release_6)               \
  CONSTANT(schedule, 0x26, release_6)           \
  CONSTANT(schedule_payload, 0x27, release_6)   \
  CONSTANT(dormant_spans, 0x28, row_indexes)    \
  CONSTANT(dormant_series, 0x29, row_indexes)   \
  CONSTANT(running, 0x2a, row_indexes)          \
  CONSTANT(dormant, 0x2b, row_indexes)          \
  ENUMERATOR(completed, 0x30, release_1)        \
  ENUMERATOR(kept, 0x31, release_1)             \
  ENUMERATOR(long_kept, 0x32, release_1)        \
  CONSTANT(index_tail, 0x33, release_4)         \
  CONSTANT(section_summary, 0x34, release_4)    \
  CONSTANT(block_summary, 0x35, release_4)      \
  CONSTANT(index_block, 0x36, release_4)        \
  CONSTANT(payload_expiry, 0x37, release_5)     \
  CONSTANT(payload, 0x40, release_5)

namespace perdure::tables {

#define PERDURE_ENUMERATOR(name, number, level) name = (number),
#define PERDURE_CONSTANT(name, number, level) inline constexpr Kind name##_kind{number};
#define PERDURE_KIND(name, number, level) RowKind{Kind{number}, #name, wire::level},
#define PERDURE_NOTHING(name, number, level)

enum class Kind : std::uint8_t { PERDURE_ROW_KINDS(PERDURE_ENUMERATOR, PERDURE_NOTHING) };
PERDURE_ROW_KINDS(PERDURE_NOTHING, PERDURE_CONSTANT)

using RowKind = StoredKind<Kind>;
inline constexpr auto row_kinds = std::to_array({PERDURE_ROW_KINDS(PERDURE_KIND, PERDURE_KIND)});

#undef PERDURE_ENUMERATOR
#undef PERDURE_CONSTANT
#undef PERDURE_KIND
#undef PERDURE_NOTHING

// Old tables may still contain these, so they are never used again: 02 was the schema.
inline constexpr std::array retired_row_kinds = {Kind{0x02}};

static_assert(has_unique_numbers(row_kinds, retired_row_kinds));
static_assert(has_levels_up_to(row_kinds, wire::features_known));

// Null if this release does not know the kind.
constexpr const RowKind* find_row_kind(Kind kind) {
  for (const RowKind& known : row_kinds) {
    if (known.number == kind) return &known;
  }
  return nullptr;
}

}  // namespace perdure::tables
