// What the tables of flow control share: an invocation as an entry of its queue, and the use of
// the counters that rules limit.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "engine/query/invocations.h"

namespace perdure::query {

enum class EntryStage : std::uint8_t { inbox, running, suspended, paused, finished };

EntryStage entry_stage(const Invocation& entry);
bool has_entry_started(const Invocation& entry);
// When a delay or a wait for a retry ends. Absent if the entry is in neither.
std::optional<WallTime> entry_due(const Invocation& entry);

// The number of slots of each counter (engine/flow/policy.h).
using SlotCounts = std::map<std::string, std::uint32_t>;
// Parks.
Result<SlotCounts> count_slots(const Reading& reading, PartitionId partition, PartitionKeys keys);

struct BlockingRule {
  std::string counter;
  const wire::LimitRule* rule = nullptr;  // points into the schema
  bool is_rate = false;
};
// The first counter without a free slot, or else the first whose rate applies to the lane.
std::optional<BlockingRule> blocking_rule(const wire::FlowRules& rules, const SlotCounts& slots,
                                          const tables::Lane& lane);

// Lets other fibers run during a long scan that returns no row to SQLite.
class ScanPace {
 public:
  // Call it once per row. Errors: those of yield_query().
  Result<void> step(const Reading& reading);

 private:
  std::uint64_t rows_ = 0;
};

// A column that Restate has and Perdure does not store.
template <class Row>
constexpr Cell<Row> unstored_cell(std::string_view name, Type type) {
  return {{name, type, "Always null: not stored.", false}, [](const Row&) { return Value(); }};
}

inline Value count_value(std::uint64_t count) { return static_cast<std::int64_t>(count); }
inline Value truth_value(bool truth) { return std::int64_t{truth ? 1 : 0}; }

}  // namespace perdure::query
