// Tables of what this server does not have: who asks gets no rows, as the reference server gives
// with vqueues off.
#include "engine/query/table.h"

namespace perdure::query {
namespace {

class Nothing final : public Cursor {
 public:
  Result<bool> next() override { return false; }
  Value value(std::size_t) const override { return {}; }
};
std::unique_ptr<Cursor> nothing(const Reading&, const Wanted&) {
  return std::make_unique<Nothing>();
}

// A column says no more than its name here.
using enum Type;

constexpr Column journal_events[] = {
    {"partition_key", key, ""}, {"id", text, ""},         {"after_journal_entry_index", number, ""},
    {"appended_at", time, ""},  {"event_type", text, ""}, {"event_json", text, ""}};
constexpr Column locks[] = {{"partition_key", key, ""},
                            {"scope", text, ""},
                            {"lock_name", text, ""},
                            {"acquired_at", time, ""},
                            {"acquired_by", text, ""}};
constexpr Column rules[] = {{"pattern", text, ""},     {"concurrency", number, ""},
                            {"description", text, ""}, {"disabled", truth, ""},
                            {"version", number, ""},   {"last_modified", time, ""}};
constexpr Column scheduler[] = {{"partition_key", key, ""},
                                {"id", text, ""},
                                {"num_inbox", number, ""},
                                {"status", text, ""},
                                {"head_entry_id", text, ""},
                                {"scheduled_at", time, ""},
                                {"blocked_on", text, ""},
                                {"blocked_on_json", text, ""},
                                {"invoker_concurrency_block_duration", span, ""},
                                {"throttling_rules_block_duration", span, ""},
                                {"invoker_throttling_block_duration", span, ""},
                                {"invoker_memory_block_duration", span, ""},
                                {"concurrency_rules_block_duration", span, ""},
                                {"lock_block_duration", span, ""},
                                {"deployment_concurrency_block_duration", span, ""}};
constexpr Column user_limits[] = {{"partition_key", key, ""},
                                  {"scope", text, ""},
                                  {"l1", text, ""},
                                  {"l2", text, ""},
                                  {"level", text, ""},
                                  {"usage", number, ""},
                                  {"concurrency_limit", number, ""},
                                  {"rule_pattern", text, ""},
                                  {"available", number, ""},
                                  {"num_waiters", number, ""}};
constexpr Column vqueue_entry_status[] = {
    {"partition_key", key, ""},
    {"entry_id", text, ""},
    {"vqueue_id", text, ""},
    {"stage", text, ""},
    {"status", text, ""},
    {"has_lock", truth, ""},
    {"next_at", time, ""},
    {"sequence_number", number, ""},
    {"entry_kind", text, ""},
    {"created_at", time, ""},
    {"transitioned_at", time, ""},
    {"num_attempts", number, ""},
    {"num_errors", number, ""},
    {"num_pauses", number, ""},
    {"num_suspensions", number, ""},
    {"num_yields", number, ""},
    {"first_attempt_at", time, ""},
    {"latest_attempt_at", time, ""},
    {"first_runnable_at", time, ""},
    {"deployment", text, ""},
    {"needed_memory", number, ""},
    {"retry_attempts", number, ""},
    {"retry_count_since_last_stored_command", number, ""},
    {"latest_attempt_blocked_on_invoker_concurrency", span, ""},
    {"latest_attempt_blocked_on_throttling_rules", span, ""},
    {"latest_attempt_blocked_on_invoker_throttling", span, ""},
    {"latest_attempt_blocked_on_invoker_memory", span, ""},
    {"latest_attempt_blocked_on_concurrency_rules", span, ""},
    {"latest_attempt_blocked_on_lock", span, ""},
    {"latest_attempt_blocked_on_deployment_concurrency", span, ""},
    {"total_blocked_on_invoker_concurrency", span, ""},
    {"total_blocked_on_throttling_rules", span, ""},
    {"total_blocked_on_invoker_throttling", span, ""},
    {"total_blocked_on_invoker_memory", span, ""},
    {"total_blocked_on_concurrency_rules", span, ""},
    {"total_blocked_on_lock", span, ""},
    {"total_blocked_on_deployment_concurrency", span, ""}};
constexpr Column vqueue_meta[] = {{"partition_key", key, ""},
                                  {"id", text, ""},
                                  {"is_active", truth, ""},
                                  {"queue_is_paused", truth, ""},
                                  {"service_name", text, ""},
                                  {"scope", text, ""},
                                  {"limit_key", text, ""},
                                  {"lock_name", text, ""},
                                  {"created_at", time, ""},
                                  {"last_enqueued_at", time, ""},
                                  {"last_start_at", time, ""},
                                  {"last_attempt_at", time, ""},
                                  {"last_finish_at", time, ""},
                                  {"avg_queue_duration", span, ""},
                                  {"avg_inbox_duration", span, ""},
                                  {"avg_run_duration", span, ""},
                                  {"avg_suspension_duration", span, ""},
                                  {"avg_end_to_end_duration", span, ""},
                                  {"avg_blocked_on_concurrency_rules", span, ""},
                                  {"avg_blocked_on_invoker_concurrency", span, ""},
                                  {"avg_blocked_on_invoker_throttling", span, ""},
                                  {"avg_blocked_on_lock", span, ""},
                                  {"num_inbox", number, ""},
                                  {"num_running", number, ""},
                                  {"num_suspended", number, ""},
                                  {"num_paused", number, ""},
                                  {"num_finished", number, ""}};
constexpr Column vqueues[] = {{"partition_key", key, ""},
                              {"id", text, ""},
                              {"stage", text, ""},
                              {"status", text, ""},
                              {"has_lock", truth, ""},
                              {"run_at", time, ""},
                              {"sequence_number", number, ""},
                              {"entry_id", text, ""},
                              {"entry_kind", text, ""},
                              {"created_at", time, ""},
                              {"transitioned_at", time, ""},
                              {"num_attempts", number, ""},
                              {"num_errors", number, ""},
                              {"num_pauses", number, ""},
                              {"num_suspensions", number, ""},
                              {"num_yields", number, ""},
                              {"first_attempt_at", time, ""},
                              {"latest_attempt_at", time, ""},
                              {"first_runnable_at", time, ""},
                              {"deployment", text, ""}};

// Without rows any column is a key.
constexpr Table all[] = {
    {"sys_journal_events",
     "Always empty. The last failure of a retrying invocation is in `sys_invocation`.",
     "partition_key", journal_events, nothing},
    {"sys_locks", "Always empty. Use `sys_keyed_service_status` instead.", "partition_key", locks,
     nothing},
    {"sys_rules", "Always empty, because Perdure does not support limit rules.", "pattern", rules,
     nothing},
    {"sys_scheduler", "Always empty, because Perdure does not support vqueues.", "partition_key",
     scheduler, nothing},
    {"sys_user_limits", "Always empty, because Perdure does not support limit rules.",
     "partition_key", user_limits, nothing},
    {"sys_vqueue_entry_status", "Always empty, because Perdure does not support vqueues.",
     "partition_key", vqueue_entry_status, nothing},
    {"sys_vqueue_meta", "Always empty, because Perdure does not support vqueues.", "partition_key",
     vqueue_meta, nothing},
    {"sys_vqueues", "Always empty, because Perdure does not support vqueues.", "partition_key",
     vqueues, nothing},
};

}  // namespace

std::span<const Table> empty_tables() { return all; }

}  // namespace perdure::query
