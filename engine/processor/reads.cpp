// What each command reads, told before it is applied.  This file says for every command
// which rows its on_*.cpp looks at; a read forgotten here fails a CHECK in the store the
// first time the row is not in memory, and the tests run on a store that forgets.
//
// The rows are looked at as they are before the record.  Where it has several commands, one may
// find what another left: an object's next in line, a name that is free again, a handler that
// has just begun.  Each command ends one invocation at most.
#include <algorithm>
#include <set>

#include "engine/base/match.h"
#include "engine/processor/apply.h"
#include "engine/processor/context.h"
#include "engine/processor/entries.h"
#include "engine/processor/promise_expiry.h"
#include "engine/processor/state_expiry.h"
#include "engine/tables/index.h"
#include "engine/tables/payloads.h"
#include "engine/tables/schedules.h"
#include "engine/tables/topic_marks.h"

namespace perdure::processor {
namespace {

// The few fields of a live row that lead to other rows.
struct Glance {
  wire::Target target;
  std::vector<wire::Waiter> waiters;
  std::uint64_t output_payload = 0;
  static constexpr auto fields = wire::list(
      wire::field(5, "target", &Glance::target), wire::field(11, "waiters", &Glance::waiters),
      wire::field(26, "output_payload", &Glance::output_payload));
};

template <wire::Message T>
std::optional<T> decoded(const std::string* row) {
  if (!row) return std::nullopt;
  Result<T> value = wire::decode<T>(*row);
  if (!value) return std::nullopt;
  return std::move(*value);
}

class Gather {
 public:
  Gather(const Owner& owner, tables::Store& store, tables::Reads& missing)
      : owner_(owner), store_(store), missing_(missing) {}

  void record(const wire::Record& record);

 private:
  using Id = wire::InvocationId;

  bool have(std::string_view key) {
    if (store_.ready(key)) return true;
    missing_.keys.emplace_back(key);
    return false;
  }
  const std::string* row(std::string_view key) { return have(key) ? store_.get(key) : nullptr; }
  void have_range(const tables::KeyRange& range) {
    tables::Reads one{.keys = {}, .ranges = {range}};
    if (!store_.ready(one)) missing_.ranges.push_back(range);
  }

  StateExpiryReads state_expiry() { return {store_, missing_}; }

  std::optional<Glance> glance(const Id& id) { return decoded<Glance>(row(tables::live_key(id))); }
  // A notification is going to be appended, if it lives.
  void notified(const Id& id) {
    if (row(tables::live_key(id))) have(tables::journal_tail_key(id));
  }
  void answered(const wire::Waiter& waiter) {
    if (owner_.owns(waiter.invocation.partition_key)) responded_to(waiter);
  }
  void responded_to(const wire::Waiter& waiter) {
    if (!wire::is_schedule(waiter)) return notified(waiter.invocation);
    have(tables::schedule_key(waiter.invocation));
  }
  void schedule(std::string_view name) { have(tables::schedule_key(wire::schedule_id(name))); }
  // The lock of its object.  When it lets go, a patch of the state may be next in line, which
  // compares the whole state: then that is read, too.  Each other command of the record may end one
  // invocation, so as many may stand before the patch.  Who only waits lets nobody in: to look who
  // is next would be a walk over all that were killed in the queue.
  void lock(const Id& id, const wire::Target& target, bool lets_go) {
    if (!has_lock(target)) return;
    const tables::ObjectName object = tables::object_of(id, target);
    const std::string* bytes = row(tables::lock_key(object));
    if (lets_go) state_expiry().object_use(object);
    if (!bytes || !lets_go) return;
    const tables::LockView view(*bytes);
    if (others_ == 0 && !view.held_by(id)) return;
    std::size_t others = others_;
    for (auto next = view.next(); next; next = view.after(*next)) {
      if (next->kind != tables::Waiting::patch) {
        if (others-- == 0) return;
        continue;
      }
      const auto patch = wire::decode<wire::PatchState>(next->bytes);
      if (!patch || patch->expected_version.empty()) continue;
      return have_range(tables::state_range(object));
    }
  }
  void looks_at_lock(const Id& id) {
    if (const auto live = glance(id)) lock(id, live->target, false);
  }
  // Of a handler that another command of the record may have begun; null: none does.
  const wire::Target* begun(const Id& id) const {
    const auto found = std::ranges::find(begun_, id, &Begun::id);
    return found == begun_.end() ? nullptr : found->target;
  }
  // What is left of one that has ended.  Who lives has no such row, but may end before.
  void outcome_of(const Id& id) {
    const bool lives = row(tables::live_key(id)) != nullptr;
    if (lives && others_ == 0) return;
    const auto ended = decoded<tables::EndedRow>(row(tables::ended_key(id)));
    if (ended) have(tables::completed_key(tables::bucket_of(ended->kept_until), id));
    if (ended && ended->output_payload != 0) have(tables::payload_key(ended->output_payload));
    if (ended && !is_retained(id, *ended)) leaves_index(*ended);  // an Invoke forgets it
  }
  bool is_retained(const Id& id, const tables::EndedRow& ended) {
    const tables::Key key = tables::completed_key(tables::bucket_of(ended.kept_until), id);
    return ended.kept_until > at_ && (!store_.ready(key) || store_.get(key) != nullptr);
  }
  // The entries of an hour that is over go with their hour.
  void leaves_index(const tables::EndedRow& ended) {
    const tables::Bucket bucket = tables::bucket_of(ended.kept_until);
    if (ended.index_block == 0 || at_ >= tables::end_of(bucket)) return;
    have(tables::index_tail_key());
    have(tables::index_block_key(bucket, ended.index_block));
    have(tables::section_summary_key(bucket, tables::section_of(ended.index_block)));
  }
  void ends(const Id& id) {
    have(tables::index_tail_key());
    const auto live = glance(id);
    if (!live) return;
    have(tables::journal_tail_key(id));
    if (live->output_payload != 0) have(tables::payload_key(live->output_payload));
    lock(id, live->target, true);
    for (const auto& waiter : live->waiters) answered(waiter);
  }

  void object_entry(const wire::Entry& entry);
  void promise_completed(const tables::Key& key) {
    const auto promise = decoded<tables::PromiseRow>(row(key));
    if (!promise) return;
    for (const auto& waiter : promise->waiters) answered(waiter);
  }
  void workflow_run(const Id& handler, const wire::Target& target) {
    const Id run = run_of(handler, target);
    have(tables::live_key(run));
    have(tables::ended_key(run));
  }
  void promise_expires(const Id& handler, const std::string* timer_row);
  void to_others(const wire::Entry& entry);
  void signal_if_ours(const Id& id) {
    if (owner_.owns(id.partition_key)) notified(id);
  }
  void begins(const Id& id, const wire::Target& target, const std::optional<wire::Waiter>& waiter);

  void command(const wire::Command& command);
  void command(const wire::Invoke& c) { begins(c.id, c.target, c.waiter); }
  void command(const wire::Pin& c) { have(tables::live_key(c.id)); }
  void command(const wire::Entry& c);
  void command(const wire::CompleteRun& c) { notified(c.id); }
  void command(const wire::Suspend& c) { looks_at_lock(c.id); }
  void command(const wire::End& c) { ends(c.id); }
  void command(const wire::Fail& c) { ends(c.id); }
  void command(const wire::Pause& c) { looks_at_lock(c.id); }
  void command(const wire::Resume& c) { looks_at_lock(c.id); }
  void command(const wire::Respond& c) { responded_to(c.to); }
  void command(const wire::Signal& c) { ends(c.id); }  // number 1 may end it
  void command(const wire::Cancel& c) { ends(c.id); }
  void command(const wire::Kill& c) { ends(c.id); }
  void command(const wire::Attach& c);
  void command(const wire::Purge& c) {
    for (const auto& id : c.ids) have(tables::ended_key(id));
    if (c.hours_through > 0) have(tables::index_tail_key());
    if (c.journal_only) return;
    for (const auto& id : c.ids) {
      const tables::Key key = tables::ended_key(id);
      if (!store_.ready(key)) continue;
      if (const auto ended = decoded<tables::EndedRow>(store_.get(key))) leaves_index(*ended);
    }
  }
  void command(const wire::PatchState& c);
  void command(const wire::Fire& c);
  void command(const wire::SetStateTtl& c) { state_expiry().command(c); }
  void command(const wire::TrackObjects& c) { state_expiry().command(c); }
  void command(const wire::ExpireState& c) { state_expiry().command(c); }
  void command(const wire::TruncateOutbox&) {}
  void command(const wire::AnnounceLeader&) {}
  void command(const wire::RecordFailure& c) { have(tables::live_key(c.id)); }
  void command(const wire::SealIndex& c);
  void command(const wire::Enqueue& c) { looks_at_lock(c.id); }
  void command(const wire::Dispatch& c) { have(tables::live_key(c.id)); }
  void command(const wire::RequestPermit&) {}
  void command(const wire::GrantPermit& c) { have(tables::permit_key(c.id, c.ticket)); }
  void command(const wire::PermitGranted& c) { have(tables::live_key(c.id)); }
  void command(const wire::ReleasePermit&) {}
  void command(const wire::MarkRate&) {}
  void command(const wire::CalleeQueued& c) { have(tables::live_key(c.id)); }
  void command(const wire::MarkTopic& c) {
    have(tables::subscription_tombstone_key(c.subscription));
    have(tables::topic_mark_key(c.subscription, c.partition));
  }
  void command(const wire::ForgetSubscription&) {}
  void command(const wire::PutSchedule& c) { schedule(c.definition.name); }
  void command(const wire::DeleteSchedule& c) { schedule(c.name); }
  void command(const wire::PauseSchedule& c) { schedule(c.name); }
  void command(const wire::TriggerSchedule& c) { schedule(c.name); }
  void command(const wire::AdvanceSchedule& c) {
    schedule(c.name);
    have(tables::schedule_payload_key(wire::schedule_id(c.name)));
  }

  const Owner& owner_;
  tables::Store& store_;
  tables::Reads& missing_;
  WallTime at_;             // of the record
  std::size_t others_ = 0;  // commands of the record, but for the one that is looked at
  struct Begun {
    Id id;
    const wire::Target* target;  // in the record
  };
  std::vector<Begun> begun_;  // perhaps, and only when there are others
};

void Gather::begins(const Id& id, const wire::Target& target,
                    const std::optional<wire::Waiter>& waiter) {
  if (has_lock(target)) have(tables::lock_key(tables::object_of(id, target)));
  if (has_lock(target) && others_ > 0) state_expiry().object_use(tables::object_of(id, target));
  if (others_ > 0) begun_.push_back({.id = id, .target = &target});
  outcome_of(id);  // whether it is there still
  if (!waiter) return;
  answered(*waiter);  // also when it begins: a later command of the record may end it
}

void Gather::command(const wire::Attach& c) {
  outcome_of(c.id);
  answered(c.waiter);
}

void Gather::command(const wire::PatchState& c) {
  const tables::ObjectName object = object_of(c);
  have(tables::lock_key(object));
  state_expiry().object_use(object);
  if (!c.expected_version.empty()) have_range(tables::state_range(object));
}

void Gather::command(const wire::Fire& c) {
  const std::string* timer = row(tables::timer_key(
      {.due = c.due, .kind = c.kind, .id = c.id, .completion_id = c.completion_id}));
  if (c.kind == wire::TimerKind::promise) return promise_expires(c.id, timer);
  if (c.kind == wire::TimerKind::sleep) return notified(c.id);
  looks_at_lock(c.id);
}

void Gather::command(const wire::SealIndex& c) {
  const auto partition = decoded<tables::PartitionRow>(row(tables::partition_row_key()));
  if (!partition) return;
  std::set<tables::Bucket> buckets;
  if (const std::string* tail = row(tables::index_tail_key())) {
    for (const tables::IndexEntry& entry : tables::decode_entries(*tail)) {
      buckets.insert(tables::bucket_of(entry.kept_until));
    }
  }
  for (const Id& id : c.older) {
    const auto ended = decoded<tables::EndedRow>(row(tables::ended_key(id)));
    if (!ended || ended->index_block != 0) continue;
    const tables::Bucket bucket = tables::bucket_of(ended->kept_until);
    have(tables::completed_key(bucket, id));
    buckets.insert(bucket);
  }
  const std::uint64_t section = tables::section_of(partition->index_blocks + 1);
  for (const tables::Bucket bucket : buckets) have(tables::section_summary_key(bucket, section));
}

void Gather::promise_expires(const Id& handler, const std::string* timer_row) {
  const auto timer = decoded<tables::PromiseTimerRow>(timer_row);
  if (!timer) return;
  workflow_run(handler, timer->target);
  const auto promise = decoded<tables::PromiseRow>(
      row(tables::promise_key(tables::object_of(handler, timer->target), timer->name)));
  if (!promise) return;
  for (const auto& waiter : promise->waiters) have(tables::live_key(waiter.invocation));
}

// --- journal entries ---------------------------------------------------------------------

using enum wire::MessageType;

void Gather::command(const wire::Entry& c) {
  if (!row(tables::live_key(c.id)) && !begun(c.id)) return;
  have(tables::journal_tail_key(c.id));
  switch (c.type) {
    case get_lazy_state_command:
    case get_lazy_state_keys_command:
    case get_promise_command:
    case peek_promise_command:
    case complete_promise_command: return object_entry(c);
    case call_command:
    case one_way_call_command:
    case send_signal_command:
    case complete_awakeable_command:
    case attach_invocation_command:
    case get_invocation_output_command: return to_others(c);
    default: return;
  }
}

// Rows of the object that the handler runs for.
void Gather::object_entry(const wire::Entry& entry) {
  const auto live = glance(entry.id);
  const wire::Target* target = live ? &live->target : begun(entry.id);
  if (!target || !has_state(*target)) return;
  const tables::ObjectName object = tables::object_of(entry.id, *target);
  if (entry.type == get_lazy_state_keys_command) return have_range(tables::state_range(object));
  if (entry.type == get_lazy_state_command) {
    const auto get = wire::decode<wire::GetLazyStateCommand>(entry.payload);
    if (get) have(tables::state_key(object, get->key));
    return;
  }
  const auto named = wire::decode<wire::PromiseCommand>(entry.payload);  // all three have it
  if (!named) return;
  const tables::Key key = tables::promise_key(object, named->key);
  if (target->handler_type == wire::HandlerType::shared) workflow_run(entry.id, *target);
  if (entry.type == complete_promise_command) return promise_completed(key);
  have(key);
}

// Rows of other invocations of this partition, which are reached in the same record.
void Gather::to_others(const wire::Entry& entry) {
  switch (entry.type) {
    case call_command:
    case one_way_call_command: {
      if (!entry.callee || !owner_.owns(entry.callee->id.partition_key)) return;
      const std::optional<wire::Waiter> caller =
          entry.type == call_command ? std::optional(wire::Waiter{.invocation = entry.id})
                                     : std::nullopt;
      return begins(entry.callee->id, entry.callee->target, caller);
    }
    case send_signal_command: {
      const auto send = wire::decode<wire::SendSignalCommand>(entry.payload);
      if (!send) return;
      const auto id = wire::InvocationId::from_text(send->target_invocation_id);
      if (id) signal_if_ours(*id);
      return;
    }
    case complete_awakeable_command: {
      const auto complete = wire::decode<wire::CompleteAwakeableCommand>(entry.payload);
      if (!complete) return;
      const auto id = wire::AwakeableId::from_text(complete->awakeable_id);
      if (!id) return;
      if (id->signal == wire::cancel_signal) return ends(id->invocation);
      return signal_if_ours(id->invocation);
    }
    default: {
      const auto attach = wire::decode<wire::AttachCommand>(entry.payload);
      if (!attach) return;
      const auto id = target_of(entry, *attach);
      if (!id || !owner_.owns(id->partition_key)) return;
      return command(wire::Attach{.id = *id, .waiter = {.invocation = entry.id}});
    }
  }
}

// --- the record ------------------------------------------------------------------------------

void Gather::command(const wire::Command& c) {
  match(c.body, [](const std::monostate&) {}, [&](const auto& body) { command(body); });
}

void Gather::record(const wire::Record& record) {
  have(tables::partition_row_key());
  match(
      record.producer, [](const std::monostate&) {}, [](const wire::SelfProducer&) {},
      [&](const wire::SourceProducer& source) { have(tables::source_key(source.partition)); },
      [&](const wire::RequestProducer& request) {
        have(tables::request_key(request.first_attempt, request.id()));
      });
  at_ = record.at;
  others_ = std::max<std::size_t>(record.commands.size(), 1) - 1;
  for (const auto& c : record.commands) command(c);
}

}  // namespace

void missing_for(const wire::Record& record, const Owner& owner, tables::Store& store,
                 tables::Reads& missing) {
  Gather(owner, store, missing).record(record);
}

}  // namespace perdure::processor
