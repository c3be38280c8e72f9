// sys_vqueues and sys_vqueue_entry_status: every invocation, as an entry of its queue.
#include "engine/query/flow_rows.h"
#include "engine/query/flow_tables.h"
#include "engine/query/sql/types.h"
#include "engine/wire/queue_id.h"

namespace perdure::query {
namespace {

// `Wanted::id` names a queue or an invocation.
class QueueEntries {
 public:
  QueueEntries(const Reading& reading, const Wanted& wanted) : reading_(reading) {
    const auto key = wire::partition_key_of_queue(wanted.id.value_or(""));
    if (!key) {
      all_.emplace(reading, Wanted{.id = wanted.id}, With::rows);
      return;
    }
    queue_ = wanted.id;
    plan_.tested.push_back({.index = sys_invocation.columns.size(), .role = Role::partition_key});
    plan_.condition.operands.push_back({.form = Condition::Form::one_of,
                                        .values = {sql::encode_cell(key_value(*key), Type::key)}});
    all_.emplace(reading, Wanted{.plan = &plan_}, With::rows);
  }

  Result<bool> next() {
    while (true) {
      TRY(found, all_->next());
      if (!found || !queue_ || wire::queue_id(row().id, row().row.target) == queue_) return found;
      TRY_VOID(pace_.step(reading_));
    }
  }
  const Invocation& row() const { return all_->row(); }

 private:
  const Reading reading_;
  std::optional<std::string> queue_;
  ScanPlan plan_{.table = &sys_invocation};
  std::optional<Invocations> all_;
  ScanPace pace_;
};

using Entry = Invocation;
using EntryCell = Cell<Invocation>;

Value stage_of(const Entry& entry) {
  constexpr std::array names = {"inbox", "running", "suspended", "paused", "finished"};
  return names.at(static_cast<std::size_t>(entry_stage(entry)));
}

Value outcome_of(const Entry& entry) {
  constexpr std::uint32_t aborted = 409;
  const auto* failure = std::get_if<wire::Failure>(&entry.row.output);
  if (failure == nullptr) return "succeeded";
  if (failure->code != aborted) return "failed";
  return failure->message == "killed" ? "killed" : "cancelled";
}

Value status_of(const Entry& entry) {
  if (entry.completed_at) return outcome_of(entry);
  if (std::holds_alternative<tables::Scheduled>(entry.row.status)) return "scheduled";
  if (entry_due(entry)) return "backing-off";
  return has_entry_started(entry) ? "started" : "new";
}

WallTime first_runnable(const Entry& entry) {
  if (const auto* delay = std::get_if<tables::Scheduled>(&entry.row.status)) return delay->due;
  const tables::Times& times = entry.row.times;
  if (times.scheduled == WallTime()) return times.created;
  return times.queued != WallTime() ? times.queued : times.running;
}

Value transition_of(const Entry& entry) {
  if (entry.completed_at) return time_or_null(entry.completed_at);
  if (entry.row.flow) return time_or_null(entry.row.flow->since);
  const bool is_running = entry_stage(entry) == EntryStage::running;
  return time_or_null(is_running ? entry.row.times.running : entry.row.times.modified);
}

Value run_time_of(const Entry& entry) {
  if (entry_stage(entry) != EntryStage::inbox) return {};
  const std::optional<WallTime> due = entry_due(entry);
  return due ? time_or_null(due) : transition_of(entry);
}

Value queue_of(const Entry& entry) { return wire::queue_id(entry.id, entry.row.target); }

constexpr std::string_view queue_sentence = "ID of the queue, starting with `vq_1`.";
constexpr std::string_view run_time_sentence = "In the inbox: from when it may run.";

constexpr EntryCell partition_key = {
    {"partition_key", Type::key, "Hash that determines the row's partition."},
    [](const Entry& e) { return key_value(e.id.partition_key); }};
constexpr EntryCell entry_id = {{"entry_id", Type::text, "ID of the invocation."},
                                [](const Entry& e) -> Value { return e.id.text(); }};
constexpr EntryCell stage = {
    {"stage", Type::text, "`inbox`, `running`, `suspended`, `paused` or `finished`."}, stage_of};
constexpr EntryCell status = {{"status", Type::text,
                               "`scheduled`, `new`, `started`, `backing-off` (only under flow "
                               "control), `succeeded`, `failed`, `cancelled` or `killed`."},
                              status_of};
constexpr EntryCell has_lock = {
    {"has_lock", Type::truth, "Whether it holds the lock of its virtual object."},
    [](const Entry& e) {
      return truth_value(e.row.target.handler_type == wire::HandlerType::exclusive && !e.queued &&
                         !e.completed_at &&
                         !std::holds_alternative<tables::Scheduled>(e.row.status));
    }};
constexpr EntryCell sequence_number = {
    {"sequence_number", Type::uint64,
     "Log position of the record that created it. Several entries can share one."},
    [](const Entry& e) { return count_value(e.row.born.raw()); }};
constexpr EntryCell entry_kind = {{"entry_kind", Type::text, "Always `invocation`."},
                                  [](const Entry&) -> Value { return "invocation"; }};
constexpr EntryCell created_at = {{"created_at", Type::time, "Time of creation."},
                                  [](const Entry& e) { return time_or_null(e.row.times.created); }};
constexpr EntryCell transitioned_at = {{"transitioned_at", Type::time, "When the stage began."},
                                       transition_of};
// Restate's CLI cannot show a null here.
constexpr EntryCell num_attempts = {
    {"num_attempts", Type::uint32,
     "1 once it has started, else 0. Retries are in `sys_invocation.retry_count`."},
    [](const Entry& e) { return truth_value(has_entry_started(e)); }};
constexpr EntryCell first_attempt_at = {
    {"first_attempt_at", Type::time, "When it started."}, [](const Entry& e) {
      return has_entry_started(e) ? time_or_null(e.row.times.running) : Value();
    }};
constexpr EntryCell first_runnable_at = {
    {"first_runnable_at", Type::time, "When it was created, or when its delay ends."},
    [](const Entry& e) { return time_or_null(first_runnable(e)); }};
constexpr EntryCell deployment = {
    {"deployment", Type::text, "ID of the deployment that it is pinned to."},
    [](const Entry& e) { return e.row.deployment ? Value(e.row.deployment->text()) : Value(); }};
constexpr EntryCell canonical_id = {
    {"canonical_id", Type::text, "`entry_id`, an underscore and `sequence_number`."},
    [](const Entry& e) -> Value { return e.id.text() + "_" + std::to_string(e.row.born.raw()); }};

constexpr EntryCell no_count(std::string_view name) {
  return unstored_cell<Entry>(name, Type::uint32);
}
constexpr EntryCell no_span(std::string_view name) {
  return unstored_cell<Entry>(name, Type::span);
}

constexpr std::array vqueue_cells = {
    partition_key,
    EntryCell{{"id", Type::text, queue_sentence}, queue_of},
    stage,
    status,
    has_lock,
    EntryCell{{"run_at", Type::time, run_time_sentence}, run_time_of},
    sequence_number,
    entry_id,
    entry_kind,
    created_at,
    transitioned_at,
    num_attempts,
    no_count("num_errors"),
    no_count("num_pauses"),
    no_count("num_suspensions"),
    no_count("num_yields"),
    first_attempt_at,
    unstored_cell<Entry>("latest_attempt_at", Type::time),
    first_runnable_at,
    deployment,
    canonical_id};
constexpr auto vqueue_columns = columns_of(vqueue_cells);

constexpr std::array entry_status_cells = {
    partition_key,
    entry_id,
    EntryCell{{"vqueue_id", Type::text, queue_sentence}, queue_of},
    stage,
    status,
    has_lock,
    EntryCell{{"next_at", Type::time, run_time_sentence}, run_time_of},
    sequence_number,
    entry_kind,
    created_at,
    transitioned_at,
    num_attempts,
    no_count("num_errors"),
    no_count("num_pauses"),
    no_count("num_suspensions"),
    no_count("num_yields"),
    first_attempt_at,
    unstored_cell<Entry>("latest_attempt_at", Type::time),
    first_runnable_at,
    deployment,
    unstored_cell<Entry>("needed_memory", Type::uint64),
    no_count("retry_attempts"),
    no_count("retry_count_since_last_stored_command"),
    no_span("latest_attempt_blocked_on_invoker_concurrency"),
    no_span("latest_attempt_blocked_on_throttling_rules"),
    no_span("latest_attempt_blocked_on_invoker_throttling"),
    no_span("latest_attempt_blocked_on_invoker_memory"),
    no_span("latest_attempt_blocked_on_concurrency_rules"),
    no_span("latest_attempt_blocked_on_lock"),
    no_span("latest_attempt_blocked_on_deployment_concurrency"),
    no_span("total_blocked_on_invoker_concurrency"),
    no_span("total_blocked_on_throttling_rules"),
    no_span("total_blocked_on_invoker_throttling"),
    no_span("total_blocked_on_invoker_memory"),
    no_span("total_blocked_on_concurrency_rules"),
    no_span("total_blocked_on_lock"),
    no_span("total_blocked_on_deployment_concurrency"),
    canonical_id};
constexpr auto entry_status_columns = columns_of(entry_status_cells);

}  // namespace

constexpr Table sys_vqueues = {
    "sys_vqueues",
    "Every invocation, as an entry of its [virtual queue](flow_control.md#queues). `id = …` and "
    "`entry_id = …` avoid a scan.",
    "entry_id", vqueue_columns, open_cells<QueueEntries, vqueue_cells>};
constexpr Table sys_vqueue_entry_status = {
    "sys_vqueue_entry_status", "The rows of `sys_vqueues`, with Restate's other set of columns.",
    "entry_id", entry_status_columns, open_cells<QueueEntries, entry_status_cells>};

}  // namespace perdure::query
