// sys_invocation, and the two that it is put together from.
#include "engine/base/match.h"
#include "engine/query/invocation_filter.h"
#include "engine/query/invocations.h"
#include "engine/query/journal_json.h"
#include "engine/query/planned_cursors.h"
#include "engine/query/scopes.h"
#include "engine/wire/labels.h"
#include "engine/wire/queue_id.h"

namespace perdure::query {
namespace {
namespace invocation_tables {  // Other files of the batch have columns of the same names.

using Cell = query::Cell<Invocation>;
using I = Invocation;

Value null(const I&) { return {}; }

bool is_in_stage(const I& i, tables::FlowStage stage) {
  return !i.completed_at && i.row.flow && i.row.flow->stage == stage;
}

bool waits_for_slot(const I& i) {
  return is_in_stage(i, tables::FlowStage::waiting) ||
         is_in_stage(i, tables::FlowStage::requesting);
}

bool is_inboxed(const I& i) { return i.queued || (waits_for_slot(i) && !i.row.flow->has_started); }

std::string_view stored_status(const I& i) {
  if (i.completed_at) return "completed";
  return match(
      i.row.status, [](const std::monostate&) -> std::string_view { return "free"; },
      [](const tables::Scheduled&) -> std::string_view { return "scheduled"; },
      [&](const tables::Active&) -> std::string_view {
        return is_inboxed(i) ? "inboxed" : "invoked";
      },
      [](const tables::Suspended&) -> std::string_view { return "suspended"; },
      [](const tables::Paused&) -> std::string_view { return "paused"; });
}

std::string_view status_for_people(const I& i) {
  const std::string_view stored = stored_status(i);
  if (stored == "inboxed") return "pending";
  if (stored != "invoked") return stored;
  if (waits_for_slot(i)) return "ready";
  if (is_in_stage(i, tables::FlowStage::backing_off)) return "backing-off";
  if (i.attempt && i.attempt->in_flight) return "running";
  return i.attempt && i.attempt->attempts > 0 ? "backing-off" : "ready";
}

bool has_begun(const I& i) {
  return !is_inboxed(i) && !std::holds_alternative<tables::Scheduled>(i.row.status);
}

Value numbers(const std::vector<std::uint32_t>& numbers) {
  std::string list;
  for (const std::uint32_t number : numbers) {
    list += (list.empty() ? "" : ",") + std::to_string(number);
  }
  return "[" + list + "]";
}

template <class Of>
Value of_future(const I& i, Of of) {
  const auto* suspended = std::get_if<tables::Suspended>(&i.row.status);
  return suspended ? of(suspended->awaiting) : Value();
}

template <class Of>
Value of_attempt(const I& i, Of of) {
  return i.attempt ? of(*i.attempt) : Value();
}

Value trigger_name(const I& i, wire::TriggerKind kind) {
  return i.row.trigger && i.row.trigger->kind == kind ? Value(i.row.trigger->name) : Value();
}

// --- columns that more than one table has ---

constexpr Cell partition_key = {
    {"partition_key", Type::key, "Hash that determines the row's partition."},
    [](const I& i) -> Value { return key_value(i.id.partition_key); }};
constexpr Cell id = {{"id", Type::text, "Invocation ID, starting with `inv_1`."},
                     [](const I& i) -> Value { return i.id.text(); }};
constexpr Cell vqueue_id = {
    {"vqueue_id", Type::text, "ID of the invocation's queue, starting with `vq_1`."},
    [](const I& i) -> Value { return wire::queue_id(i.id, i.row.target); }};
constexpr Cell completion_result = {
    {"completion_result", Type::text, "`success` or `failure`."}, [](const I& i) -> Value {
      if (!i.completed_at) return {};
      return std::holds_alternative<wire::Failure>(i.row.output) ? "failure" : "success";
    }};
constexpr Cell completion_failure = {
    {"completion_failure", Type::text, "The failure, as `[code] message`."},
    [](const I& i) -> Value {
      const auto* failure = std::get_if<wire::Failure>(&i.row.output);
      if (!i.completed_at || !failure) return {};
      return "[" + std::to_string(failure->code) + "] " + failure->message;
    }};
constexpr Cell target = {{"target", Type::text, "`Service/handler` or `Object/key/handler`."},
                         [](const I& i) -> Value { return i.row.target.text(); }};
constexpr Cell target_service_name = {
    {"target_service_name", Type::text, "Name of the invoked service."},
    [](const I& i) -> Value { return i.row.target.service; }};
constexpr Cell target_service_key = {
    {"target_service_key", Type::text, "Key of the virtual object or workflow."},
    [](const I& i) -> Value {
      if (i.row.target.service_type == wire::ServiceType::service) return {};
      return i.row.target.key;
    }};
constexpr Cell target_handler_name = {
    {"target_handler_name", Type::text, "Name of the invoked handler."},
    [](const I& i) -> Value { return i.row.target.handler; }};
constexpr Cell target_service_ty = {
    {"target_service_ty", Type::text, "`service`, `virtual_object` or `workflow`."},
    [](const I& i) -> Value { return service_type(i.row.target.service_type); }};
constexpr Cell scope = {{"scope", Type::text, "Scope of the invocation, if any."},
                        [](const I& i) { return text_or_null(i.row.target.scope); }};
constexpr Cell limit_key = {{"limit_key", Type::text, "Limit key of the invocation, if any."},
                            [](const I& i) { return text_or_null(i.row.target.limit_key); }};
constexpr Cell idempotency_key = {
    {"idempotency_key", Type::text, "Idempotency key of the request, if any."},
    [](const I& i) -> Value {
      return i.row.idempotency_key ? Value(*i.row.idempotency_key) : Value();
    }};
constexpr Cell invoked_by = {
    {"invoked_by", Type::text,
     "`ingress`, `service`, `subscription`, `schedule`, `hook` or `restart_as_new`."},
    [](const I& i) -> Value {
      if (i.row.restarted_from) return "restart_as_new";
      if (i.row.trigger) {
        if (i.row.trigger->kind == wire::hook_trigger) return "hook";
        return i.row.trigger->kind == wire::TriggerKind::schedule ? "schedule" : "subscription";
      }
      return i.row.invoked_by ? "service" : "ingress";
    }};
constexpr Cell invoked_by_id = {
    {"invoked_by_id", Type::text, "ID of the calling invocation."}, [](const I& i) -> Value {
      return i.row.invoked_by ? Value(i.row.invoked_by->text()) : Value();
    }};
constexpr Cell invoked_by_subscription_id = {
    {"invoked_by_subscription_id", Type::text, "ID of the subscription that started it."},
    [](const I& i) { return trigger_name(i, wire::TriggerKind::subscription); }};
constexpr Cell invoked_by_schedule = {
    {"invoked_by_schedule", Type::text, "Name of the schedule that started it."},
    [](const I& i) { return trigger_name(i, wire::TriggerKind::schedule); }};
constexpr Cell invoked_by_service_name = {
    {"invoked_by_service_name", Type::text, "Service of the calling invocation."},
    [](const I& i) -> Value {
      return i.row.invoked_by_target ? Value(i.row.invoked_by_target->service) : Value();
    }};
constexpr Cell invoked_by_target = {
    {"invoked_by_target", Type::text, "Target of the calling invocation."},
    [](const I& i) -> Value {
      return i.row.invoked_by_target ? Value(i.row.invoked_by_target->text()) : Value();
    }};
constexpr Cell restarted_from = {
    {"restarted_from", Type::text, "ID of the invocation that this one was restarted from."},
    [](const I& i) -> Value {
      return i.row.restarted_from ? Value(i.row.restarted_from->text()) : Value();
    }};
constexpr Cell pinned_deployment_id = {
    {"pinned_deployment_id", Type::text,
     "The deployment that the invocation started on and must continue on."},
    [](const I& i) -> Value {
      return i.row.deployment ? Value(i.row.deployment->text()) : Value();
    }};
constexpr Cell pinned_service_protocol_version = {
    {"pinned_service_protocol_version", Type::uint32,
     "Service protocol version used with that deployment."},
    [](const I& i) -> Value {
      return i.row.deployment ? Value(std::int64_t{i.row.protocol_version}) : Value();
    }};
constexpr Cell trace_id = {
    {"trace_id", Type::text, "The caller's trace ID, if the request had one."},
    [](const I& i) -> Value {
      constexpr std::size_t begin = 3, length = 32;  // 00-<trace id>-<span id>-<flags>
      if (i.row.traceparent.size() < begin + length) return {};
      return i.row.traceparent.substr(begin, length);
    }};
constexpr Cell journal_size = {{"journal_size", Type::uint32,
                                "Number of journal entries: commands and notifications. It stays "
                                "when the journal is deleted."},
                               [](const I& i) -> Value {
                                 return has_begun(i) ? Value(std::int64_t{i.row.journal.entries})
                                                     : Value();
                               }};
constexpr Cell journal_commands_size = {
    {"journal_commands_size", Type::uint32, "Number of commands in the journal."},
    [](const I& i) -> Value {
      return has_begun(i) ? Value(std::int64_t{i.row.journal.commands}) : Value();
    }};
constexpr Cell created_at = {{"created_at", Type::time, "Time of creation."},
                             [](const I& i) -> Value { return time_or_null(i.row.times.created); }};
constexpr Cell created_using_restate_version = {
    {"created_using_restate_version", Type::text, "Always null: specific to Restate.", false},
    null};
constexpr Cell modified_at = {
    {"modified_at", Type::time, "When the invocation last changed."},
    [](const I& i) -> Value { return time_or_null(i.row.times.modified); }};
constexpr Cell inboxed_at = {
    {"inboxed_at", Type::time, "When the invocation was queued for its virtual object."},
    [](const I& i) -> Value { return time_or_null(i.row.times.queued); }};
constexpr Cell scheduled_at = {
    {"scheduled_at", Type::time, "When the invocation was scheduled for a delayed start."},
    [](const I& i) -> Value { return time_or_null(i.row.times.scheduled); }};
constexpr Cell scheduled_start_at = {
    {"scheduled_start_at", Type::time,
     "When a scheduled invocation will start; null in any other status."},
    [](const I& i) -> Value {
      const auto* scheduled = std::get_if<tables::Scheduled>(&i.row.status);
      return scheduled ? time_or_null(scheduled->due) : Value();
    }};
constexpr Cell running_at = {{"running_at", Type::time, "When the invocation started running."},
                             [](const I& i) -> Value { return time_or_null(i.row.times.running); }};
constexpr Cell completed_at = {{"completed_at", Type::time, "When the invocation completed."},
                               [](const I& i) -> Value { return time_or_null(i.completed_at); }};
constexpr Cell completion_retention = {
    {"completion_retention", Type::span, "How long the result is kept after completion."},
    [](const I& i) -> Value { return span_value(i.row.retention.completion); }};
constexpr Cell journal_retention = {
    {"journal_retention", Type::span, "How long the journal is kept after completion."},
    [](const I& i) -> Value { return span_value(i.row.retention.journal); }};
constexpr Cell suspended_waiting_for_completions = {
    {"suspended_waiting_for_completions", Type::uint32_list,
     "IDs that the suspended invocation is waiting for."},
    [](const I& i) {
      return of_future(i, [](const wire::Future& f) { return numbers(f.completions); });
    }};
constexpr Cell suspended_waiting_for_signals = {
    {"suspended_waiting_for_signals", Type::uint32_list,
     "IDs that the suspended invocation is waiting for."},
    [](const I& i) {
      return of_future(i, [](const wire::Future& f) { return numbers(f.signals); });
    }};
constexpr Cell suspended_waiting_future_json = {
    {"suspended_waiting_future_json", Type::text,
     "Everything that the suspended invocation is waiting for, as a JSON tree."},
    [](const I& i) {
      return of_future(i, [](const wire::Future& f) -> Value { return future_as_json(f); });
    }};

// --- of attempts ---

constexpr Cell in_flight = {
    {"in_flight", Type::truth, "Whether an attempt is running."}, [](const I& i) {
      return of_attempt(i, [](const Attempt& a) -> Value { return std::int64_t{a.in_flight}; });
    }};
constexpr Cell retry_count = {
    {"retry_count", Type::uint64, "Number of attempts since the partition's leader last changed."},
    [](const I& i) {
      return of_attempt(i, [](const Attempt& a) -> Value { return std::int64_t{a.attempts}; });
    }};
constexpr Cell last_start_at = {
    {"last_start_at", Type::time, "When the last attempt started."}, [](const I& i) {
      return of_attempt(i, [](const Attempt& a) { return time_or_null(a.last_start); });
    }};
constexpr Cell next_retry_at = {
    {"next_retry_at", Type::time, "When the next retry is due."}, [](const I& i) {
      if (is_in_stage(i, tables::FlowStage::backing_off)) return time_or_null(i.row.flow->retry_at);
      return of_attempt(i, [](const Attempt& a) { return time_or_null(a.next_retry); });
    }};
constexpr Cell last_attempt_deployment_id = {
    {"last_attempt_deployment_id", Type::text, "Deployment that served the last attempt."},
    [](const I& i) {
      return of_attempt(i, [](const Attempt& a) -> Value {
        return a.deployment ? Value(a.deployment->text()) : Value();
      });
    }};
constexpr Cell last_attempt_server = {
    {"last_attempt_server", Type::text,
     "Name and version of the SDK that served the last attempt."},
    [](const I& i) {
      return of_attempt(i, [](const Attempt& a) { return text_or_null(a.server); });
    }};
constexpr Cell last_failure = {
    {"last_failure", Type::text,
     "The most recent attempt failure: the first 4 KiB of its message and of its stack trace."},
    [](const I& i) -> Value {
      if (const auto* paused = std::get_if<tables::Paused>(&i.row.status)) {
        return paused->last_failure ? text_or_null(paused->last_failure->message) : Value();
      }
      return of_attempt(i, [](const Attempt& a) { return text_or_null(a.failure); });
    }};
constexpr Cell last_failure_error_code = {
    {"last_failure_error_code", Type::text, "A Restate error code, such as RT0007."},
    [](const I& i) {
      return of_attempt(i, [](const Attempt& a) { return text_or_null(a.failure_code); });
    }};
Value command_index(const I& i) {
  return of_attempt(i, [](const Attempt& a) -> Value {
    return a.command_index ? Value(std::int64_t{*a.command_index}) : Value();
  });
}
Value command_name(const I& i) {
  return of_attempt(i, [](const Attempt& a) { return text_or_null(a.command_name); });
}
Value command_type(const I& i) {
  return of_attempt(i, [](const Attempt& a) { return text_or_null(a.command_type); });
}
constexpr Cell last_failure_related_command_index = {
    {"last_failure_related_command_index", Type::uint64,
     "Index of the journal command that the failure relates to."},
    command_index};
constexpr Cell last_failure_related_command_name = {
    {"last_failure_related_command_name", Type::text,
     "Name of the command that the failure relates to."},
    command_name};
constexpr Cell last_failure_related_command_type = {
    {"last_failure_related_command_type", Type::text,
     "Type of the command that the failure relates to."},
    command_type};
constexpr Cell last_failure_related_entry_index = {
    {"last_failure_related_entry_index", Type::uint64,
     "Older name of `last_failure_related_command_index`."},
    command_index};
constexpr Cell last_failure_related_entry_name = {
    {"last_failure_related_entry_name", Type::text,
     "Older name of `last_failure_related_command_name`."},
    command_name};
constexpr Cell last_failure_related_entry_type = {
    {"last_failure_related_entry_type", Type::text,
     "Older name of `last_failure_related_command_type`."},
    command_type};
constexpr Cell last_awaiting_on_future_json = {
    {"last_awaiting_on_future_json", Type::text,
     "What the running handler is waiting for, as a JSON tree, if its SDK reports that."},
    [](const I& i) {
      return of_attempt(i, [](const Attempt& a) -> Value {
        return a.awaiting ? future_as_json(*a.awaiting) : Value();
      });
    }};

// --- of labels, hooks and repairs ---

constexpr Cell labels = {{"labels", Type::text, "Its labels, as a JSON object. Not in Restate."},
                         [](const I& i) -> Value {
                           return i.row.labels.empty() ? Value() : wire::labels_json(i.row.labels);
                         }};
constexpr Cell invoked_by_hook = {
    {"invoked_by_hook", Type::text, "Name of the hook that started it."},
    [](const I& i) { return trigger_name(i, wire::hook_trigger); }};
constexpr Cell restarted_as = {
    {"restarted_as", Type::text, "ID of the latest invocation that was restarted from this one."},
    [](const I& i) -> Value {
      return i.row.repair && i.row.repair->restarted_as ? i.row.repair->restarted_as->text()
                                                        : Value();
    }};
constexpr Cell retries_in_place = {
    {"retries_in_place", Type::uint32, "How often it was retried after it had failed."},
    [](const I& i) -> Value { return std::int64_t{i.row.repair ? i.row.repair->retries : 0}; }};
constexpr Cell failure_retention = {
    {"failure_retention", Type::span,
     "How long the result and the journal of a failure are kept at least."},
    [](const I& i) -> Value { return span_value(i.row.retention.failure); }};

// --- the tables ---

constexpr std::array of_status = {
    partition_key,
    id,
    Cell{{"canonical_id", Type::text, "The same as `id`. Restate appends a sequence number."},
         id.of},
    vqueue_id,
    Cell{{"status", Type::text,
          "`scheduled`, `inboxed`, `invoked`, `suspended`, `paused` or `completed`."},
         [](const I& i) -> Value { return std::string(stored_status(i)); }},
    completion_result,
    completion_failure,
    target,
    target_service_name,
    target_service_key,
    target_handler_name,
    target_service_ty,
    scope,
    limit_key,
    idempotency_key,
    invoked_by,
    invoked_by_id,
    invoked_by_subscription_id,
    invoked_by_service_name,
    invoked_by_target,
    restarted_from,
    pinned_deployment_id,
    pinned_service_protocol_version,
    trace_id,
    journal_size,
    journal_commands_size,
    created_at,
    created_using_restate_version,
    modified_at,
    inboxed_at,
    scheduled_at,
    scheduled_start_at,
    running_at,
    completed_at,
    completion_retention,
    journal_retention,
    suspended_waiting_for_completions,
    suspended_waiting_for_signals,
    suspended_waiting_future_json,
    invoked_by_schedule,
    Cell{{"random_seed", Type::text,
          "Seed of the handler's random numbers, in decimal. Not in Restate."},
         [](const I& i) -> Value {
           return i.hides_payloads ? Value() : Value(std::to_string(i.row.random_seed));
         }},
    labels,
    invoked_by_hook,
    restarted_as,
    retries_in_place,
    failure_retention};

constexpr std::array of_state = {partition_key,
                                 id,
                                 in_flight,
                                 retry_count,
                                 last_start_at,
                                 last_attempt_deployment_id,
                                 last_attempt_server,
                                 next_retry_at,
                                 last_failure,
                                 last_failure_error_code,
                                 last_failure_related_command_index,
                                 last_failure_related_command_name,
                                 last_failure_related_command_type,
                                 last_failure_related_entry_index,
                                 last_failure_related_entry_name,
                                 last_failure_related_entry_type,
                                 last_awaiting_on_future_json};

// With a deduced std::array, g++ 12 puts this into writable memory.
constexpr auto of_both = std::to_array(
    {id,
     vqueue_id,
     target,
     target_service_name,
     target_service_key,
     target_handler_name,
     target_service_ty,
     scope,
     limit_key,
     idempotency_key,
     invoked_by,
     invoked_by_service_name,
     invoked_by_id,
     invoked_by_subscription_id,
     invoked_by_target,
     restarted_from,
     pinned_deployment_id,
     pinned_service_protocol_version,
     trace_id,
     journal_size,
     journal_commands_size,
     created_at,
     created_using_restate_version,
     modified_at,
     inboxed_at,
     scheduled_at,
     scheduled_start_at,
     running_at,
     completed_at,
     completion_retention,
     journal_retention,
     suspended_waiting_for_completions,
     suspended_waiting_for_signals,
     suspended_waiting_future_json,
     retry_count,
     last_start_at,
     next_retry_at,
     last_attempt_deployment_id,
     last_attempt_server,
     last_failure,
     last_failure_error_code,
     last_failure_related_entry_index,
     last_failure_related_entry_name,
     last_failure_related_entry_type,
     last_failure_related_command_index,
     last_failure_related_command_name,
     last_failure_related_command_type,
     last_awaiting_on_future_json,
     Cell{{"status", Type::text,
           "`scheduled`, `pending` (queued for its virtual object or a limit), `ready`, `running`, "
           "`backing-off`, `suspended`, `paused` or `completed`."},
          [](const I& i) -> Value { return std::string(status_for_people(i)); }},
     completion_result,
     completion_failure,
     invoked_by_schedule,
     labels,
     invoked_by_hook,
     restarted_as,
     retries_in_place,
     failure_retention});

constexpr auto status_columns = columns_of(of_status);
constexpr auto state_columns = columns_of(of_state);
constexpr auto both_columns = columns_of(of_both);

// The mode `filtered` of a plan, and scans without one.
class InvocationCursor final : public Cursor {
 public:
  InvocationCursor(const Table& table, const Reading& reading, const Wanted& wanted)
      : table_(table),
        rows_(reading, wanted, &table == &sys_invocation ? With::attempts : With::rows) {}
  Result<bool> next() override { return rows_.next(); }
  Value value(std::size_t column) const override {
    return invocation_cell(table_, column, rows_.row());
  }

 private:
  const Table& table_;
  Invocations rows_;
};

template <const Table& table>
std::unique_ptr<Cursor> open_invocations(const Reading& reading, const Wanted& wanted) {
  const ScanPlan::Mode mode = wanted.plan != nullptr ? wanted.plan->mode : ScanPlan::Mode::filtered;
  if (mode == ScanPlan::Mode::ordered) return open_ordered(reading, *wanted.plan);
  if (mode == ScanPlan::Mode::counted && !wanted.plan->needs_whole_rows)
    return open_counted(reading, *wanted.plan);
  if (mode == ScanPlan::Mode::counted && planned_reads(reading, *wanted.plan).keys.is_all() &&
      InvocationFilter(*wanted.plan).can_match_completed())
    return open_sampled(reading, *wanted.plan);
  return std::make_unique<InvocationCursor>(table, reading, wanted);
}

class Attempted : public Invocations {
 public:
  Attempted(const Reading& reading, const Wanted& wanted)
      : Invocations(reading, wanted, With::attempts) {
    skip_completed();
  }
  Result<bool> next() {
    while (true) {
      TRY(found, Invocations::next());
      if (!found || row().attempt) return found;
    }
  }
};

}  // namespace invocation_tables
}  // namespace

Value invocation_cell(const Table& table, std::size_t column, const Invocation& invocation) {
  if (&table == &sys_invocation_status) return invocation_tables::of_status[column].of(invocation);
  return (column < invocation_tables::of_both.size() ? invocation_tables::of_both[column]
                                                     : invocation_tables::partition_key)
      .of(invocation);
}

constexpr Table sys_invocation = {
    "sys_invocation", "All invocations, with their stored status and the state of their attempts.",
    "id", invocation_tables::both_columns, invocation_tables::open_invocations<sys_invocation>};
constexpr Table sys_invocation_state = {
    "sys_invocation_state",
    "The leader's in-memory attempt state of invocations that are running or due to run.", "id",
    invocation_tables::state_columns,
    open_cells<invocation_tables::Attempted, invocation_tables::of_state>};
constexpr Table sys_invocation_status = {
    "sys_invocation_status", "The stored status of every invocation.", "id",
    invocation_tables::status_columns, invocation_tables::open_invocations<sys_invocation_status>};

}  // namespace perdure::query
