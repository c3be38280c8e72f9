// The index of a partition's unfinished invocations. A new leader finds those that should run in
// it, and queries count and order the others without reading their rows. Needs `row_indexes`.
//
//   kind  name            key after the kind            value
//   28    dormant_spans                                 DormantSpans, sorted
//   29    dormant_series  series u64                    axis u8, group
//   2a    running         invocation id                 empty, or "1" if it is also dormant
//   2b    dormant         series u64, time u64, id      the other time u64, LSN u64
//
// An invocation is dormant if its row says that it waits. Its group is what queries count by. A
// series is the invocations of one group in the order of one time, and a span counts a part of it.
// While both times are equal, the invocation is in a group that has only the series by creation.
//
// A lock passes to the next invocation without a change of that row, so the holder is both dormant
// and running until its handler stores something.
//
// Invariants, for the invocations whose `live` key is before PartitionRow::indexed_before:
//   - One has a `running` row exactly if an attempt at it should run.
//   - The spans of a series are disjoint, and count exactly its `dormant` rows.
//   - A series has a `dormant_series` row exactly if it has a span.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/tables/keys.h"
#include "engine/tables/rows.h"

namespace perdure::tables {

// PartitionRow::indexed_before when the back-fill is complete.
inline constexpr std::string_view all_rows_indexed = "\xff";
bool has_live_index(const PartitionRow& row);

enum class Dormancy : std::uint8_t {
  scheduled = 1,
  suspended,
  paused,
  pending,
  ready,
  backing_off
};
enum class Axis : std::uint8_t { created = 0, modified = 1 };
constexpr Axis other_than(Axis axis) {
  return axis == Axis::created ? Axis::modified : Axis::created;
}

struct Dormant {
  std::string group;
  WallTime created, modified;
  bool operator==(const Dormant&) const = default;

  WallTime time_on(Axis axis) const { return axis == Axis::created ? created : modified; }
};
// Whether only the lock says if it is queued or should run.
inline bool may_be_lock_holder(const InvocationRow& row) {
  return row.target.handler_type == wire::HandlerType::exclusive &&
         row.times.running == WallTime() && std::holds_alternative<Active>(row.status) &&
         !waits_in_flow(row);
}
// Absent if the row does not wait.
std::optional<Dormant> dormant_of(const InvocationRow& row);
Dormancy dormancy_of(std::string_view group);
bool has_series_on(std::string_view group, Axis axis);
// A row that has only what the group determines, apart from its status.
InvocationRow row_of_dormant_group(std::string_view group);
std::uint64_t series_of(std::string_view group, Axis axis);

Key dormant_spans_key();
Key dormant_series_key(std::uint64_t series);
Key running_key(const wire::InvocationId& id);
Key dormant_key(std::uint64_t series, WallTime time, const wire::InvocationId& id);

struct DormantEntry {
  wire::InvocationId id;
  WallTime time, other_time;
  Lsn written;
};
std::string dormant_value(WallTime other_time, Lsn written);
DormantEntry dormant_entry_in(std::string_view key, std::string_view value);

struct DormantSpan {
  std::uint64_t series = 0;
  WallTime first, last;  // They do not move inwards when an entry leaves.
  std::uint64_t count = 0;
};
KeyRange dormant_range(const DormantSpan& span);
std::vector<DormantSpan> decode_spans(std::string_view row);
// These change the row in place. They return whether the series began, or ended.
bool add_to_spans(std::string& row, std::uint64_t series, WallTime time);
bool remove_from_spans(std::string& row, std::uint64_t series, WallTime time);

}  // namespace perdure::tables
