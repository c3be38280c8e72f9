#include "engine/processor/context.h"

#include <algorithm>

#include "engine/base/knob.h"
#include "engine/base/match.h"
#include "engine/base/probe.h"
#include "engine/processor/fan_out.h"
#include "engine/processor/flow_rows.h"
#include "engine/processor/future.h"
#include "engine/processor/held_queues.h"
#include "engine/processor/history.h"
#include "engine/processor/hooks.h"
#include "engine/processor/indexing.h"
#include "engine/processor/payloads.h"
#include "engine/processor/repairs.h"
#include "engine/processor/requests.h"
#include "engine/processor/row_indexes.h"
#include "engine/processor/state_expiry.h"
#include "engine/processor/state_rows.h"
#include "engine/processor/state_version.h"
#include "engine/tables/labels.h"
#include "engine/tables/payloads.h"
#include "engine/tables/scoped_keys.h"

namespace perdure::processor {
namespace {

constexpr std::size_t chunk_bytes = 32 * 1024;  // a tail that reaches it becomes a chunk

// What is in our own rows decodes, or the disk lied past every checksum.
template <wire::Message T>
T row_of(const std::string& bytes) {
  Result<T> row = wire::decode<T>(bytes);
  CHECK(row.has_value());
  return std::move(*row);
}

// Over a row that was read; others are put() blindly.
template <wire::Message T>
void rewrite(tables::Store& store, std::string_view key, const T& row) {
  std::string& bytes = store.edit(key);
  bytes.clear();
  wire::encode_to(bytes, row);
}

bool is_failure(const wire::NotificationResult& result) {
  return std::holds_alternative<wire::Failure>(result);
}

void note(IntervalSet& present, IntervalSet& failures, std::uint32_t number, bool failed) {
  present.insert(number);
  if (failed) failures.insert(number);
}

// Of signals of one name, which may come often, the last counts: the handler takes them in turn.
void note_signal(tables::JournalRow& journal, const std::string& name, bool failed, bool is_last) {
  if (is_last) std::erase_if(journal.named_signals, [&](const auto& s) { return s.name == name; });
  journal.named_signals.push_back({.name = name, .failed = failed});
}

// False when a completion was there before.
bool note_presence(tables::JournalRow& journal, const wire::Notification& notification,
                   bool fresh_signals) {
  const bool failed = is_failure(notification.result);
  switch (notification.id.index()) {
    case 1: {
      const std::uint32_t id = std::get<1>(notification.id);
      if (journal.completions.contains(id)) return false;
      note(journal.completions, journal.failures, id, failed);
      return true;
    }
    case 2:
      note(journal.signals, journal.failed_signals, std::get<2>(notification.id), failed);
      return true;
    case 3: note_signal(journal, std::get<3>(notification.id), failed, fresh_signals); return true;
    default: return false;
  }
}

// An invocation is due when it is first queued or run, and at the latest when it ends.
Origin origin_of(const tables::InvocationRow& row, WallTime now) {
  const WallTime due = row.times.queued != WallTime() ? row.times.queued : row.times.running;
  const auto is_caller = [&row](const wire::Waiter& waiter) {
    return waiter.invocation == row.invoked_by &&
           waiter.notification == wire::MessageType::call_completion;
  };
  return {.traceparent = row.traceparent,
          .caller = row.invoked_by,
          .caller_waits = std::ranges::any_of(row.waiters, is_caller),
          .created = row.times.created,
          .due = due == WallTime() ? now : due};
}

WallTime later_by(WallTime from, std::chrono::milliseconds by) {
  constexpr std::chrono::milliseconds longest = std::chrono::hours(24 * 365 * 1000);
  return from + std::clamp(by, std::chrono::milliseconds(0), longest);
}

}  // namespace

// --- rows -----------------------------------------------------------------------------

Live* Context::live(const wire::InvocationId& id) {
  const auto known = lives_.find(id);
  if (known != lives_.end()) return known->second.exists ? &known->second : nullptr;
  const std::string* bytes = store.get(tables::live_key(id));
  if (!bytes) return nullptr;
  Live& found = lives_[id];
  found.id = id;
  found.exists = true;
  found.row = row_of<tables::InvocationRow>(*bytes);
  found.existed = true;
  found.was_dormant = tables::dormant_of(found.row);
  return &found;
}

// An attempt's proposals may still be on their way to the log when its invocation is killed and
// another one begins under the same id, or when it is paused and resumed.  The next attempt has
// started without them, so they must not count any more.
bool Context::is_outdated(const Live& live) const {
  return by_leader && by_leader->applied < std::max(live.row.born, live.row.resumed);
}

Live* Context::attempted(const wire::InvocationId& id) {
  Live* found = live(id);
  if (!found || !std::holds_alternative<tables::Active>(found->row.status)) return nullptr;
  return is_outdated(*found) || tables::waits_in_flow(found->row) ? nullptr : found;
}

Live& Context::begin(const wire::InvocationId& id) {
  Live& live = lives_[id];  // An earlier generation may have ended in this record.
  return live = Live{.id = id,
                     .exists = true,
                     .changed = true,
                     .existed = live.existed,
                     .was_dormant = std::move(live.was_dormant)};
}

tables::InvocationRow& Context::change(Live& live) {
  live.changed = true;
  live.row.times.modified = at;
  return live.row;
}

std::optional<tables::EndedRow> Context::ended(const wire::InvocationId& id) {
  const std::string* bytes = store.get(tables::ended_key(id));
  if (!bytes) return std::nullopt;
  return row_of<tables::EndedRow>(*bytes);
}

// Hours that a clock dropped while it was ahead come again: what ended since is there.
bool Context::kept(const wire::InvocationId& id, const tables::EndedRow& row) const {
  if (row.kept_until <= at) return false;
  const tables::Bucket bucket = tables::bucket_of(row.kept_until);
  if (bucket >= partition.dropped_buckets) return true;
  return uses(wire::kept_results) && store.get(tables::completed_key(bucket, id)) != nullptr;
}

wire::Outcome Context::outcome_of(const wire::InvocationId& id, const tables::EndedRow& ended) {
  const std::string* bytes =
      store.get(tables::completed_key(tables::bucket_of(ended.kept_until), id));
  if (!bytes) return not_found();
  if (ended.output_payload != 0) return read_output_payload(*this, ended.output_payload);
  wire::Outcome outcome = row_of<tables::CompletedRow>(*bytes).invocation.output;
  if (std::holds_alternative<wire::Failure>(outcome)) note_consumed(*this, id, ended);
  return outcome;
}

void Context::put_rows() {
  for (const auto& [id, live] : lives_) {
    if (!live.changed) continue;
    if (live.exists) {
      rewrite(store, tables::live_key(id), live.row);
    } else {
      store.erase(tables::live_key(id));
    }
  }
  update_live_index(*this, lives_);
}

// --- journal --------------------------------------------------------------------------

void Context::append_frame(Live& live, wire::MessageType type, std::string_view payload,
                           std::string* buffer) {
  tables::JournalRow& journal = change(live).journal;
  if (!live.stored) {
    live.stored = changes.list.size();
    changes.list.push_back(Stored{.id = live.id, .first = journal.entries});
  }
  std::string& stored = std::get<Stored>(changes.list[*live.stored]).frames;
  const bool is_large = is_large_payload(*this, payload.size());
  const bool is_large_output = is_large && type == wire::MessageType::output_command;
  if (!is_large_output) wire::put_frame(stored, type, payload);
  std::string reference;
  if (is_large) {
    put_large_frame(*this, live, reference, type, payload_row(*this, payload, buffer));
  }
  if (is_large_output) stored += reference;
  const tables::Key tail_key = tables::journal_tail_key(live.id);
  std::string& tail = store.edit(tail_key);
  if (is_large) {
    tail += reference;
  } else {
    wire::put_frame(tail, type, payload);
  }
  journal.entries++;
  record_entry_time(*this, live);
  if (tail.size() < knob("processor.chunk_bytes", chunk_bytes)) return;
  std::string chunk = std::move(tail);
  tail.clear();
  store.put(tables::journal_chunk_key(live.id, journal.chunks++), std::move(chunk));
  move_times_to_chunk(*this, live);
}

void Context::append_command(Live& live, wire::MessageType type, std::string_view payload) {
  change(live).journal.commands++;
  append_frame(live, type, payload);
}

void Context::notify(Live& live, wire::MessageType type, const wire::Notification& notification) {
  if (!note_presence(live.row.journal, notification, uses(wire::fresh_signals))) return;
  std::string payload = wire::encode(notification);
  append_frame(live, type, payload, &payload);
  const auto* suspended = std::get_if<tables::Suspended>(&live.row.status);
  if (!suspended) return;
  if (settle(suspended->awaiting, live.row.journal) != Settled::open) resume(live);
}

void Context::complete(Live& live, wire::MessageType type, std::uint32_t completion_id,
                       wire::NotificationResult result) {
  notify(live, type, wire::Notification::of_completion(completion_id, std::move(result)));
}

void Context::drop_journal(const wire::InvocationId& id, std::uint32_t chunks) {
  for (std::uint32_t chunk = 0; chunk < chunks; ++chunk) {
    store.erase(tables::journal_chunk_key(id, chunk));
  }
  drop_chunk_times(*this, id, chunks);
  store.erase(tables::journal_tail_key(id));
}

// Its commands had their effects when they were first carried out: here they only count.
void Context::take_journal(Live& live, const std::string& frames,
                           std::span<const std::uint64_t> times) {
  tables::InvocationRow& row = change(live);
  std::string stored;
  std::string_view rest = frames;
  while (const auto frame = wire::next_frame(rest)) {
    if (is_large_payload(*this, frame->payload.size())) {
      put_large_frame(*this, live, stored, frame->header.type, std::string(frame->payload));
    } else {
      wire::put_frame(stored, frame->header.type, frame->payload);
    }
    const std::uint32_t index = row.journal.entries++;
    if (index >= times.size()) {
      record_entry_time(*this, live);
    } else if (times[index] != 0 || !row.journal.times.empty()) {
      tables::append_entry_time(row.journal.times, row.times.created, date_of(times[index]));
    }
    if (wire::is_notification(frame->header.type)) {
      note_presence(row.journal, row_of<wire::Notification>(std::string(frame->payload)),
                    uses(wire::fresh_signals));
      continue;
    }
    row.journal.commands++;
    if (frame->header.type == wire::MessageType::output_command) {
      PROBE("processor.output_inherited");
      set_output(*this, live, row_of<wire::OutputCommand>(std::string(frame->payload)).result,
                 frame->payload.size());
    }
  }
  const bool is_long = stored.size() >= knob("processor.chunk_bytes", chunk_bytes);
  if (is_long) store.put(tables::journal_chunk_key(live.id, row.journal.chunks++), stored);
  store.put(tables::journal_tail_key(live.id), is_long ? std::string() : stored);
  if (is_long) move_times_to_chunk(*this, live);
}

// --- the invocation's life ----------------------------------------------------------------

// A cancel counts for the attempt it reaches, not for those after: a handler that caught
// it may go on and wait again.
void forget_cancel(tables::JournalRow& journal) {
  if (!journal.signals.contains(wire::cancel_signal)) return;
  IntervalSet rest;
  for (const auto& interval : journal.signals.intervals()) {
    for (std::uint64_t n = interval.first; n <= interval.last; ++n) {
      if (n != wire::cancel_signal) rest.insert(n);
    }
  }
  journal.signals = std::move(rest);
}

void Context::admit(Live& live) {
  tables::InvocationRow& row = change(live);
  row.status = tables::Active{};
  if (has_lock(row.target)) {
    tables::LockEdit lock(store.edit(tables::lock_key(tables::object_of(live.id, row.target))));
    if (!lock.idle()) {
      row.times.queued = at;
      row.status =
          tables::Active{.queued_at = lock.push(tables::Waiting::invocation, live.id.bytes())};
      return;
    }
    lock.hold(live.id, at);
  }
  (row.target.scope.empty() ? row.times.running : row.times.queued) = at;
  run_or_enqueue(*this, live);
}

bool Context::queued(const Live& live) {
  if (!has_lock(live.row.target) || !std::holds_alternative<tables::Active>(live.row.status)) {
    return false;
  }
  const auto key = tables::lock_key(tables::object_of(live.id, live.row.target));
  const std::string* lock = store.get(key);
  return !lock || !tables::LockView(*lock).held_by(live.id);
}

void Context::resume(Live& live) {
  tables::InvocationRow& row = change(live);
  row.status = tables::Active{};
  if (uses(wire::births)) row.resumed = partition.applied;
  if (uses(wire::fresh_signals)) {
    for (tables::NamedSignal& signal : row.journal.named_signals) signal.heard = true;
  }
  forget_cancel(row.journal);
  run_or_enqueue(*this, live);
}

void Context::leave_lock(Live& live) {
  if (!has_lock(live.row.target)) return;
  if (std::holds_alternative<tables::Scheduled>(live.row.status)) return;
  if (leave_held_queue(*this, live)) return;
  const tables::ObjectName object = tables::object_of(live.id, live.row.target);
  const tables::Key key = tables::lock_key(object);
  if (queued(live)) {
    const auto position = std::get<tables::Active>(live.row.status).queued_at;
    tables::LockEdit(store.edit(key)).remove(position, live.id);
    return;
  }
  tables::LockEdit(store.edit(key)).let_go();
  let_next_in(object);
}

// Patches that are next take their turn at once; then the first invocation gets the lock.
void Context::let_next_in(const tables::ObjectName& object) {
  const tables::Key key = tables::lock_key(object);
  while (true) {
    std::string& bytes = store.edit(key);
    tables::LockEdit lock(bytes);
    const auto next = tables::LockView(bytes).next();
    if (!next) {
      store.erase(key);
      return note_object_use(*this, object);
    }
    if (next->kind == tables::Waiting::invocation) {
      const Result<wire::InvocationId> id = wire::InvocationId::from_bytes(next->bytes);
      CHECK(id.has_value());
      lock.pop();
      lock.hold(*id, at);
      changes.list.push_back(Run{.id = *id});
      return;
    }
    const auto patch = row_of<wire::PatchState>(std::string(next->bytes));
    lock.pop();
    patch_state(patch);
  }
}

void Context::finish(Live& live, wire::Outcome outcome, Keep wish, wire::HookEvent if_failed) {
  tables::InvocationRow& row = change(live);
  const bool keeps_nothing =
      wish == Keep::nothing && !was_retried(row) && row.retention.failure.count() == 0;
  const wire::Retention retention = retention_after(row.retention, outcome);
  if (const auto* failure = std::get_if<wire::Failure>(&outcome)) {
    report_failure(*this, live, *failure, if_failed);
    note_failure(*this, row);
  }
  drop_deadline(*this, live);
  if (!std::holds_alternative<wire::Value>(outcome)) row.output_payload = 0;
  for (const auto& sleep : row.open_sleeps) {
    remove_timer({.due = sleep.due, .id = live.id, .completion_id = sleep.completion_id});
  }
  if (const auto* scheduled = std::get_if<tables::Scheduled>(&row.status)) {
    remove_timer({.due = scheduled->due,
                  .kind = wire::TimerKind::start,
                  .id = live.id,
                  .arrival = scheduled->arrival});
  }
  for (const auto& waiter : row.waiters) respond(waiter, as_result(outcome));
  leave_lock(live);
  leave_flow(*this, live);
  Origin origin = origin_of(row, at);
  const WallTime kept_until =
      keeps_nothing ? at : later_by(at, std::max(retention.completion, retention.journal));
  if (kept_until > at) {
    keep(live, outcome, kept_until, retention.journal);
  } else {
    drop_journal(live.id, row.journal.chunks);
    drop_payloads(*this, row);
    unindex_scoped_key(*this, live.id, row.target);
    for (const std::uint64_t hash : tables::label_hashes(row.labels))
      store.erase(tables::label_key(hash, live.id));
    remember_request(*this, live.id, row.submitted_at, row.random_seed);
    if (is_workflow_run(row.target)) clear_state(tables::object_of(live.id, row.target));
  }
  if (kept_until <= at) drop_events(*this, live.id, row.journal.events);
  live.exists = false;
  origin.key = std::move(row.target.key);
  changes.list.push_back(Stopped{.id = live.id});
  changes.list.push_back(Completed{.id = live.id,
                                   .outcome = std::move(outcome),
                                   .kept_until = kept_until > at ? kept_until : WallTime(),
                                   .service = std::move(row.target.service),
                                   .handler = std::move(row.target.handler),
                                   .output_type = std::move(row.output_type),
                                   .stacktrace = std::move(row.stacktrace),
                                   .origin = std::move(origin)});
}

// Moves what remains of it under the hours in which it may go.
void Context::keep(Live& live, wire::Outcome& outcome, WallTime kept_until,
                   std::chrono::milliseconds journal_retention) {
  tables::InvocationRow& row = live.row;
  tables::EndedRow ended{.kept_until = kept_until, .chunks = row.journal.chunks};
  ended.submitted_at = std::exchange(row.submitted_at, {});
  if (ended.submitted_at != WallTime()) ended.random_seed = row.random_seed;
  if (is_workflow_run(row.target)) ended.workflow = row.target;
  ended.labels = tables::label_hashes(row.labels);
  if (journal_retention.count() > 0) {
    ended.journal_until = later_by(at, journal_retention);
    const tables::Bucket bucket = tables::bucket_of(*ended.journal_until);
    const tables::Key tail_key = tables::journal_tail_key(live.id);
    std::string tail = std::move(store.edit(tail_key));
    store.erase(tail_key);
    store.put(tables::kept_key(bucket, live.id), std::move(tail));
    if (ended.chunks > 0) store.put(tables::long_kept_key(bucket, live.id), {});
    ended.events = row.journal.events;
    if (ended.events > 0) store.put(tables::long_kept_key(bucket, live.id), {});
    if (kept_until != *ended.journal_until) {
      changes.list.push_back(WillExpire{.bucket = bucket});
    }
  } else {
    drop_journal(live.id, ended.chunks);
    ended.chunks = 0;
    drop_events(*this, live.id, row.journal.events);
  }
  if (uses(wire::release_4)) {
    ended.index_block = add_to_index(*this, live.id, row, outcome, kept_until);
  }
  retain_payloads(*this, row, ended);
  ended.scoped_key = index_scoped_key(*this, live.id, row.target);
  store.put(tables::ended_key(live.id), wire::encode(ended));

  tables::CompletedRow completed{
      .invocation = std::move(row), .completed_at = at, .kept_until = kept_until};
  completed.invocation.status = {};
  completed.invocation.waiters.clear();
  completed.invocation.open_calls.clear();
  completed.invocation.open_sleeps.clear();
  const bool is_inline = ended.output_payload == 0;
  completed.invocation.output = is_inline ? std::move(outcome) : wire::Value{};
  const tables::Bucket bucket = tables::bucket_of(kept_until);
  store.put(tables::completed_key(bucket, live.id), wire::encode(completed));
  if (is_inline) outcome = std::move(completed.invocation.output);
  row = std::move(completed.invocation);
  changes.list.push_back(WillExpire{.bucket = bucket});
}

void Context::kill_calls(const Live& live) {
  for (const auto& call : live.row.open_calls) {
    send_by_outbox(call.callee, {.body = wire::Kill{.id = call.callee}});
  }
}

void Context::erase_completion(const wire::InvocationId& id, const tables::EndedRow& row) {
  const bool dropped_whole = at >= tables::end_of(tables::bucket_of(row.kept_until));
  if (!dropped_whole) {
    store.erase(tables::completed_key(tables::bucket_of(row.kept_until), id));
    remove_from_index(*this, id, row);
  }
  purge_journal_payloads(*this, row);
  purge_output_payload(*this, row);
  if (row.journal_until) {
    const tables::Bucket bucket = tables::bucket_of(*row.journal_until);
    if (at < tables::end_of(bucket)) {
      store.erase(tables::kept_key(bucket, id));
      if (row.chunks > 0 || row.events > 0) store.erase(tables::long_kept_key(bucket, id));
    }
    if (row.chunks > 0) drop_journal(id, row.chunks);
  }
  store.erase(tables::ended_key(id));
}

void Context::forget(const wire::InvocationId& id, const tables::EndedRow& row) {
  erase_completion(id, row);
  drop_events(*this, id, row.events);
  if (row.workflow) clear_state(tables::object_of(id, *row.workflow));
  if (row.scoped_key != 0) store.erase(tables::scoped_key_key(row.scoped_key, id));
  for (const std::uint64_t hash : row.labels) store.erase(tables::label_key(hash, id));
  if (at < row.kept_until) remember_request(*this, id, row.submitted_at, row.random_seed);
}

// --- objects ----------------------------------------------------------------------------------

void Context::patch_state(const wire::PatchState& patch) {
  const tables::ObjectName object = object_of(patch);
  const tables::KeyRange range = tables::state_range(object);
  if (!patch.expected_version.empty()) {
    std::vector<std::pair<std::string, std::string>> now;
    store.visit(range.from, range.to, [&](std::string_view key, const std::string& value) {
      now.emplace_back(tables::state_key_in(key, object), value);
      return true;
    });
    if (state_version(now) != patch.expected_version) return;
  }
  erase_all_state(*this, object);
  for (const auto& [key, value] : patch.state) put_state(*this, object, key, value);
  note_object_use(*this, object);
}

void Context::clear_state(const tables::ObjectName& object) {
  erase_all_state(*this, object);
  const tables::KeyRange promises = tables::promise_range(object);
  store.erase_range(promises.from, promises.to);
  unindex_scoped_promises(*this, object);
}

// --- timers -------------------------------------------------------------------------------------

void Context::add_timer(const tables::Timer& timer) {
  store.put(tables::timer_key(timer), {});
  changes.list.push_back(TimerAdded{.timer = timer});
}

void Context::remove_timer(const tables::Timer& timer) {
  store.erase(tables::timer_key(timer));
  changes.list.push_back(TimerRemoved{.timer = timer});
}

// --- to other invocations -----------------------------------------------------------------------

void Context::send(const wire::InvocationId& to, wire::Command command) {
  if (owner.owns(to.partition_key)) {
    pending_.push_back(std::move(command));
  } else {
    send_by_outbox(to, std::move(command));
  }
}

void Context::send_by_outbox(const wire::InvocationId& to, wire::Command command) {
  const std::uint64_t seq = partition.outbox_next++;
  store.put(
      tables::outbox_key(seq),
      wire::encode(tables::OutboxRow{.to = wire::partition_of(to.partition_key, owner.partitions),
                                     .command = std::move(command)}));
  changes.list.push_back(OutboxGrew{.seq = seq});
}

void Context::respond(const wire::Waiter& waiter, wire::NotificationResult result) {
  wire::Command response{.body = wire::Respond{.to = waiter, .result = std::move(result)}};
  if (is_response_batched(*this, waiter)) {
    send_by_outbox(waiter.invocation, std::move(response));
  } else {
    send(waiter.invocation, std::move(response));
  }
}

std::optional<wire::Command> Context::take_pending() {
  if (pending_.empty()) return std::nullopt;
  wire::Command next = std::move(pending_.front());
  pending_.pop_front();
  return next;
}

// --- words ---------------------------------------------------------------------------------------

wire::NotificationResult as_result(const wire::Outcome& outcome) {
  return match(
      outcome, [](const std::monostate&) -> wire::NotificationResult { return wire::Void{}; },
      [](const wire::Value& value) -> wire::NotificationResult { return value; },
      [](const wire::Failure& failure) -> wire::NotificationResult { return failure; });
}

wire::Failure canceled() { return {.code = 409, .message = "canceled"}; }
wire::Failure killed() { return {.code = 409, .message = "killed"}; }
wire::Failure not_found() { return {.code = 404, .message = "not found"}; }
wire::Failure already_invoked() {
  return {.code = 409, .message = "the workflow method was already invoked"};
}

}  // namespace perdure::processor
