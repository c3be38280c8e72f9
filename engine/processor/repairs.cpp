#include "engine/processor/repairs.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "engine/base/probe.h"
#include "engine/processor/commands.h"
#include "engine/processor/entries.h"
#include "engine/processor/flow_rows.h"
#include "engine/processor/gather.h"
#include "engine/processor/held_queues.h"
#include "engine/processor/history.h"
#include "engine/processor/hooks.h"
#include "engine/processor/row_indexes.h"
#include "engine/wire/journal_steps.h"

namespace perdure::processor {
namespace {

tables::Key completed_key_of(const wire::InvocationId& id, const tables::EndedRow& ended) {
  return tables::completed_key(tables::bucket_of(ended.kept_until), id);
}

std::optional<tables::CompletedRow> completed_row(Context& context, const wire::InvocationId& id,
                                                  const std::optional<tables::EndedRow>& ended) {
  if (!ended || !context.kept(id, *ended)) return std::nullopt;
  return decoded<tables::CompletedRow>(context.store.get(completed_key_of(id, *ended)));
}

// Without a Repair, an invocation that had a caller may have ended before `repairs`.
wire::Repair& repair_of(tables::InvocationRow& row) {
  return row.repair ? *row.repair
                    : row.repair.emplace(wire::Repair{.is_consumed = row.invoked_by.has_value()});
}

bool has_expected_state(Context& context, const tables::ObjectName& object,
                        const wire::Retry& retry) {
  for (const wire::StateDigest& expected : retry.state) {
    const std::string* value = context.store.get(tables::state_key(object, expected.key));
    if (expected.hash !=
        (value != nullptr ? std::optional(wire::state_hash(*value)) : std::nullopt))
      return false;
  }
  if (!retry.state_keys) return true;
  std::uint64_t keys = 0;
  const tables::KeyRange range = tables::state_range(object);
  context.store.visit(range.from, range.to, [&](std::string_view key, const std::string&) {
    keys += wire::state_hash(tables::state_key_in(key, object));
    return true;
  });
  return keys == *retry.state_keys;
}

bool is_object_free(Context& context, const tables::ObjectName& object,
                    const wire::Target& target) {
  return context.store.get(tables::lock_key(object)) == nullptr &&
         (!may_have_held_queue(target) ||
          context.store.get(tables::held_queue_key(object, target.limit_key)) == nullptr);
}

bool may_retry(Context& context, const wire::Retry& retry, tables::InvocationRow& row) {
  const wire::Repair& repair = repair_of(row);
  const bool is_with_caller = retry.caller && retry.caller->invocation == row.invoked_by;
  if (row.born != retry.born || !std::holds_alternative<wire::Failure>(row.output) ||
      (repair.is_consumed && !is_with_caller && !retry.may_be_consumed) || repair.restarted_as)
    return false;
  const tables::ObjectName object = tables::object_of(retry.id, row.target);
  if (has_lock(row.target) && retry.depends_on_object() &&
      !is_object_free(context, object, row.target))
    return false;
  return has_expected_state(context, object, retry);
}

void reopen(Context& context, Live& live, const wire::Reopened& step) {
  using enum wire::MessageType;
  const wire::Entry& entry = step.entry;
  const auto as = [&entry]<class Command>(Command) {
    return decoded<Command>(&entry.payload).value();
  };
  if (entry.type == sleep_command) return sleep(context, live, as(wire::SleepCommand()));
  if (entry.type == get_promise_command)
    return get_promise(context, live, as(wire::PromiseCommand()));
  if (entry.type != call_command) return attach(context, live, entry, as(wire::AttachCommand()));
  const wire::CallCommand command = as(wire::CallCommand());
  const wire::Callee& callee = entry.callee.value();
  if (!step.awaits_callee) return call(context, live, command, callee);
  PROBE("processor.retry_awaits_callee");
  live.row.open_calls.push_back(
      {.callee = callee.id, .completion_id = command.result_completion_id});
  note_attach(context, live);
  const wire::Waiter waiter{
      .invocation = live.id, .completion_id = command.result_completion_id, .born = live.row.born};
  if (step.callee_retry.empty())
    return context.send(callee.id, {.body = wire::Attach{.id = callee.id, .waiter = waiter}});
  wire::Retry nested = decoded<wire::Retry>(&step.callee_retry).value();
  nested.caller = waiter;
  context.send_by_outbox(callee.id, {.body = std::move(nested)});
}

void reopened_reads(Gather& gather, const wire::Reopened& step, const wire::Target& target) {
  const wire::Entry& entry = step.entry;
  if (entry.type == wire::MessageType::sleep_command) return;
  if (entry.type == wire::MessageType::get_promise_command)
    return promise_entry_reads(gather, entry, target);
  if (entry.type == wire::MessageType::call_command) return call_entry_reads(gather, entry);
  attach_entry_reads(gather, entry);
}

}  // namespace

wire::Retention retention_after(wire::Retention retention, const wire::Outcome& outcome) {
  if (!std::holds_alternative<wire::Failure>(outcome)) return retention;
  retention.completion = std::max(retention.completion, retention.failure);
  retention.journal = std::max(retention.journal, retention.failure);
  return retention;
}

void note_failure(const Context& context, tables::InvocationRow& row) {
  if (!context.uses(wire::repairs)) return;
  (row.repair ? *row.repair : row.repair.emplace()).is_consumed =
      !std::ranges::all_of(row.waiters, wire::is_schedule);
}

void note_consumed(Context& context, const wire::InvocationId& id, const tables::EndedRow& ended) {
  if (!context.uses(wire::repairs)) return;
  tables::CompletedRow row = completed_row(context, id, ended).value();
  if (row.invocation.repair && row.invocation.repair->is_consumed) return;
  repair_of(row.invocation).is_consumed = true;
  context.store.put(completed_key_of(id, ended), wire::encode(row));
}

void keep_for_retry(Context& context, const wire::Signal& signal) {
  constexpr std::size_t signals_max = 64, bytes_max = 256 << 10;
  if (!context.uses(wire::repairs)) return;
  const auto ended = context.ended(signal.id);
  std::optional<tables::CompletedRow> row = completed_row(context, signal.id, ended);
  if (!row || ended.value().journal_until <= context.at ||
      !std::holds_alternative<wire::Failure>(row->invocation.output))
    return;
  std::vector<std::string>& signals = repair_of(row->invocation).signals;
  signals.push_back(wire::encode(signal));
  std::size_t bytes = 0;
  for (const std::string& each : signals) bytes += each.size();
  if (signals.size() > signals_max || bytes > bytes_max) return;
  PROBE("processor.signal_kept_for_retry");
  context.store.put(completed_key_of(signal.id, ended.value()), wire::encode(*row));
}

bool note_restart(Context& context, const wire::Invoke& restart) {
  const wire::InvocationId& id = restart.restarted_from.value();
  if (!context.uses(wire::repairs) || !context.owner.owns(id.partition_key)) return true;
  const auto ended = context.live(id) == nullptr ? context.ended(id) : std::nullopt;
  std::optional<tables::CompletedRow> row = completed_row(context, id, ended);
  if (!row) return !restart.is_only_restart;
  wire::Repair& repair = repair_of(row->invocation);
  if (restart.is_only_restart && repair.restarted_as) return false;
  repair.restarted_as = restart.id;
  context.store.put(completed_key_of(id, ended.value()), wire::encode(*row));
  return true;
}

void reads(Gather& gather, const wire::Retry& retry) {
  gather.outcome_of(retry.id);
  if (retry.caller) reads(gather, wire::Attach{.id = retry.id, .waiter = *retry.caller});
  const auto ended = decoded<tables::EndedRow>(gather.row_in_memory(tables::ended_key(retry.id)));
  if (!ended) return;
  gather.leaves_index(*ended);
  const auto row =
      decoded<tables::CompletedRow>(gather.row_in_memory(completed_key_of(retry.id, *ended)));
  if (!row) return;
  const wire::Target& target = row->invocation.target;
  const tables::ObjectName object = tables::object_of(retry.id, target);
  gather.begins(retry.id, target, std::nullopt);
  for (const wire::StateDigest& expected : retry.state)
    gather.have(tables::state_key(object, expected.key));
  if (retry.state_keys) gather.have_range(tables::state_range(object));
  for (const wire::Reopened& step : retry.reopened) reopened_reads(gather, step, target);
}

// The new generation has a new `born`, so no late response to a discarded step reaches it.
void on(Context& context, const wire::Retry& retry) {
  const auto ended = context.live(retry.id) == nullptr ? context.ended(retry.id) : std::nullopt;
  std::optional<tables::CompletedRow> failed = completed_row(context, retry.id, ended);
  if (!failed || ended->journal_until <= context.at ||
      !may_retry(context, retry, failed->invocation)) {
    if (retry.caller) on(context, wire::Attach{.id = retry.id, .waiter = *retry.caller});
    return;
  }
  PROBE_IF(retry.caller.has_value(), "processor.callee_retried_with_caller");
  context.changes.began = true;
  PROBE("processor.retried_in_place");
  context.erase_completion(retry.id, *ended);
  Live& live = context.begin(retry.id);
  tables::InvocationRow& row = live.row = std::move(failed->invocation);
  // A back-fill that has passed the live rows would find it neither there nor among the completed.
  index_scoped_key(context, retry.id, row.target);
  row.born = context.partition.applied;
  row.resumed = {};
  row.submitted_at = ended->submitted_at;
  row.output = {};
  row.stacktrace.clear();
  row.flow.reset();
  row.slot_holders.clear();
  row.times.queued = row.times.running = {};
  row.journal = {.events = ended->events};
  const std::vector<std::string> signals = std::move(repair_of(row).signals);
  row.repair = {
      .retries = repair_of(row).retries + 1, .retried_at = context.at, .retry_token = retry.token};
  if (retry.deployment) row.deployment = retry.deployment;
  if (retry.caller) row.waiters = {*retry.caller};
  context.take_journal(live, retry.journal, retry.entry_times);
  record_event(context, live, tables::retried_event, retry.failure);
  watch_deadline(context, live);
  if (row.times.due > context.at && !row.deployment) {
    delay_start(context, live, row.times.due);  // It was killed or cancelled before it was due.
  } else {
    context.admit(live);
  }
  for (const wire::Reopened& step : retry.reopened) reopen(context, live, step);
  for (const std::string& signal : signals) on(context, decoded<wire::Signal>(&signal).value());
}

}  // namespace perdure::processor
