#include "engine/query/flow_rows.h"

#include "engine/flow/policy.h"
#include "engine/query/parallel.h"

namespace perdure::query {

EntryStage entry_stage(const Invocation& entry) {
  const tables::InvocationRow& row = entry.row;
  if (entry.completed_at) return EntryStage::finished;
  if (std::holds_alternative<tables::Suspended>(row.status)) return EntryStage::suspended;
  if (std::holds_alternative<tables::Paused>(row.status)) return EntryStage::paused;
  const bool waits = std::holds_alternative<tables::Scheduled>(row.status) || entry.queued ||
                     tables::waits_in_flow(row);
  return waits ? EntryStage::inbox : EntryStage::running;
}

bool has_entry_started(const Invocation& entry) {
  if (entry.row.flow) return entry.row.flow->has_started;
  return entry.row.times.running != WallTime();
}

std::optional<WallTime> entry_due(const Invocation& entry) {
  if (entry.completed_at) return std::nullopt;
  if (const auto* delay = std::get_if<tables::Scheduled>(&entry.row.status)) return delay->due;
  const std::optional<tables::FlowState>& state = entry.row.flow;
  if (state && state->stage == tables::FlowStage::backing_off) return state->retry_at;
  return std::nullopt;
}

Result<SlotCounts> count_slots(const Reading& reading, PartitionId partition, PartitionKeys keys) {
  RawRows rows(reading, partition,
               tables::partition_key_range(tables::slot_kind, keys.first, keys.last));
  SlotCounts counts;
  ScanPace pace;
  while (true) {
    TRY(raw, rows.next());
    if (raw == nullptr) return counts;
    TRY(slot, wire::decode<tables::SlotRow>(raw->second));
    for (const std::string& counter : flow::counters_of(slot.scope, slot.limit_key)) {
      ++counts[counter];
    }
    TRY_VOID(pace.step(reading));
  }
}

std::optional<BlockingRule> blocking_rule(const wire::FlowRules& rules, const SlotCounts& slots,
                                          const tables::Lane& lane) {
  std::optional<BlockingRule> by_rate;
  for (const std::string& counter : flow::counters_of(lane.scope, lane.limit_key)) {
    const wire::LimitRule* rule = flow::rule_for(rules, counter);
    if (rule == nullptr) continue;
    const auto used = slots.find(counter);
    if (rule->limits.concurrency && used != slots.end() &&
        used->second >= *rule->limits.concurrency) {
      return BlockingRule{.counter = counter, .rule = rule};
    }
    if (rule->limits.rate && !lane.has_started && !by_rate) {
      by_rate = BlockingRule{.counter = counter, .rule = rule, .is_rate = true};
    }
  }
  return by_rate;
}

Result<void> ScanPace::step(const Reading& reading) {
  constexpr std::uint64_t rows_per_turn = 256;
  if (++rows_ % rows_per_turn != 0) return {};
  return yield_query(reading);
}

}  // namespace perdure::query
