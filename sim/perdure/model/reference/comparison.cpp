#include "sim/perdure/model/reference/comparison.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "engine/base/bytes.h"
#include "engine/tables/labels.h"
#include "engine/tables/lock.h"
#include "engine/tables/payloads.h"
#include "engine/tables/rows.h"
#include "engine/tables/schedules.h"
#include "engine/tables/state_ttl.h"
#include "engine/tables/topic_marks.h"
#include "engine/wire/scope.h"

namespace perdure::sim::reference {
namespace {

// Most messages have no operator==.
template <class Message>
bool same(const Message& a, const Message& b) {
  return wire::encode(a) == wire::encode(b);
}

bool same(const wire::Outcome& a, const wire::Outcome& b) {
  return same(wire::OutputCommand{.result = a}, wire::OutputCommand{.result = b});
}

Status status_of(const tables::InvocationRow& row) {
  if (std::holds_alternative<tables::Scheduled>(row.status)) return Status::scheduled;
  if (std::holds_alternative<tables::Suspended>(row.status)) return Status::suspended;
  return std::holds_alternative<tables::Paused>(row.status) ? Status::paused : Status::active;
}

Slot slot_of(const tables::InvocationRow& row) {
  if (!row.flow) return Slot::unlimited;
  switch (row.flow->stage) {
    case tables::FlowStage::idle: return Slot::idle;
    case tables::FlowStage::waiting: return Slot::waiting;
    case tables::FlowStage::requesting: return Slot::requesting;
    case tables::FlowStage::running: return Slot::running;
    case tables::FlowStage::backing_off: return Slot::backing_off;
  }
  UNREACHABLE();
}

// The model does not know which steps the engine still has at hand when it writes a report.
std::string without_reported_step(tables::OutboxRow message) {
  auto* call = std::get_if<wire::Invoke>(&message.command.body);
  if (call != nullptr && call->trigger && call->trigger->kind == wire::hook_trigger)
    call->input.resize(call->input.rfind(",\"step\":"));
  return wire::encode(message);
}

bool has_same_request(const tables::InvocationRow& row, const Invocation& invocation) {
  const wire::Invoke& request = invocation.request;
  return row.labels == request.labels && row.is_hook_work == request.is_hook_work &&
         row.repair.has_value() == invocation.repair.has_value() &&
         same(row.repair.value_or(wire::Repair()), invocation.repair.value_or(wire::Repair())) &&
         same(row.target, request.target) && same(row.retention, request.retention) &&
         row.invoked_by == request.invoked_by && row.random_seed == request.random_seed &&
         row.idempotency_key == request.idempotency_key && row.traceparent == request.traceparent &&
         row.restarted_from == request.restarted_from && row.times.created == invocation.created &&
         same(row.trigger.value_or(wire::Trigger()), request.trigger.value_or(wire::Trigger()));
}

// A function that returns text names what differs, or returns nothing.
class Comparison {
 public:
  Comparison(const State& state, const Rows& rows) : state_(state), rows_(rows) {}

  std::string_view invocation(const Id& id) const {
    const auto live = state_.live.find(id);
    const auto retained = state_.retained.find(id);
    const std::string* live_row = row(tables::live_key(id));
    const std::string* ended_row = row(tables::ended_key(id));
    if ((live != state_.live.end()) != (live_row != nullptr)) return "whether it is unfinished";
    if ((retained != state_.retained.end()) != (ended_row != nullptr)) {
      return "whether it is retained";
    }
    if (!has_label_rows(live_row != nullptr    ? &live->second
                        : ended_row != nullptr ? &retained->second.invocation
                                               : nullptr))
      return "the index of its labels";
    if (live_row != nullptr) {
      return unfinished(live->second, decoded<tables::InvocationRow>(*live_row));
    }
    if (ended_row == nullptr) return "";
    return completed(retained->second, decoded<tables::EndedRow>(*ended_row));
  }

  std::string_view object(const ObjectName& name) const {
    static const Object unused;
    const auto found = state_.objects.find(name);
    const Object& object = found != state_.objects.end() ? found->second : unused;
    const tables::ObjectName stored = {wire::partition_key_of(name.scope, name.key), name.service,
                                       name.key, name.scope};
    const auto same_value = [&stored](const auto& row, const auto& entry) {
      return tables::state_key_in(row.first, stored) == entry.first && row.second == entry.second;
    };
    if (!std::ranges::equal(range(tables::state_range(stored)), object.state, same_value)) {
      return "its state";
    }
    if (!name.scope.empty() && !object.state.empty() &&
        !decoded<tables::PartitionRow>(*row(tables::partition_row_key())).has_scopes) {
      return "whether queries must look for it in a scope";
    }
    Rows promises;
    for (const auto& [key, promise] : object.promises) {
      promises[tables::promise_key(stored, key).str()] =
          wire::encode(tables::PromiseRow{promise.result, promise.waiters, promise.expires});
    }
    if (!std::ranges::equal(range(tables::promise_range(stored)), promises)) return "its promises";
    std::optional<WallTime> last_used;
    if (const std::string* idle = row(tables::idle_key(name.service, tables::lock_key(stored)))) {
      last_used = decoded<tables::IdleRow>(*idle).last_used;
    }
    if (last_used != object.last_used) return "the time of its last use";
    const auto same_queue = [&stored](const auto& row, const auto& held) {
      const auto& [limit_key, ids] = held;
      const Object as_lock{.holder = ids.front(), .queue = {ids.begin() + 1, ids.end()}};
      return tables::state_key_in(row.first, stored) == limit_key &&
             lock(as_lock, tables::LockView(row.second)).empty();
    };
    if (!std::ranges::equal(range(tables::held_queue_range(stored)), object.held_queues,
                            same_queue))
      return "its held queues";
    const std::string* lock_row = row(tables::lock_key(stored));
    return lock(object, tables::LockView(lock_row != nullptr ? *lock_row : std::string_view()));
  }

  bool agrees_on(const Timer& timer) const {
    const auto key =
        tables::timer_key({timer.due, timer.kind, timer.id, timer.completion_id, timer.arrival});
    return state_.timers.contains(timer) == (row(key) != nullptr);
  }

  bool agrees_on_message(std::uint64_t seq) const {
    const auto message = state_.outbox.find(seq);
    const std::string* stored = row(tables::outbox_key(seq));
    if (message == state_.outbox.end()) return stored == nullptr;
    const auto& [to, command] = message->second;
    return stored != nullptr && without_reported_step(decoded<tables::OutboxRow>(*stored)) ==
                                    without_reported_step({to, command});
  }

  // The kinds of which a partition has few rows are compared whole.
  std::string_view small_tables() const {
    Rows expected;
    for (const auto& [name, permit] : state_.permits) {
      expected[tables::permit_key(name.first, name.second).str()] =
          wire::encode(tables::PermitRow{permit.request, permit.is_granted});
    }
    for (const auto& [counter, full_at] : state_.rates) {
      put_be(expected[tables::rate_key(counter).str()], full_at);
    }
    for (const auto& [id, schedule] : state_.schedules) {
      expected[tables::schedule_key(id).str()] = wire::encode(schedule.progress);
      expected[tables::schedule_payload_key(id).str()] = wire::encode(schedule.payload);
    }
    for (const auto& [name, mark] : state_.topic_marks) {
      expected[tables::topic_mark_key(name.first, name.second).str()] = wire::encode(mark);
    }
    for (const std::string& subscription : state_.deleted_subscriptions) {
      expected[tables::subscription_tombstone_key(subscription).str()];
    }
    for (const tables::Kind kind : {tables::permit_kind, tables::rate_kind, tables::schedule_kind,
                                    tables::schedule_payload_kind, tables::topic_mark_kind}) {
      const tables::KeyRange all = tables::all_of(kind);
      if (!std::ranges::equal(range(all), range_in(expected, all))) {
        return tables::find_row_kind(kind)->name;
      }
    }
    return "";
  }

 private:
  using Range = std::ranges::subrange<Rows::const_iterator>;

  static Range range_in(const Rows& rows, const tables::KeyRange& keys) {
    return {rows.lower_bound(keys.from), rows.lower_bound(keys.to)};
  }
  Range range(const tables::KeyRange& keys) const { return range_in(rows_, keys); }

  const std::string* row(std::string_view key) const {
    const auto found = rows_.find(key);
    return found == rows_.end() ? nullptr : &found->second;
  }

  bool has_label_rows(const Invocation* model) const {
    return model == nullptr ||
           std::ranges::all_of(model->request.labels, [&](const wire::KeyValue& label) {
             return row(tables::label_key(hash64(label.value), model->id())) != nullptr;
           });
  }

  std::string_view unfinished(const Invocation& model, const tables::InvocationRow& row) const {
    if (!has_same_request(row, model)) return "its request";
    if (status_of(row) != model.status) return "its status";
    if (row.born != model.born || row.resumed != model.resumed) return "which attempts are fenced";
    if (row.deployment != model.deployment || row.protocol_version != model.protocol_version) {
      return "its deployment";
    }
    if (!std::ranges::equal(row.waiters, model.waiters, same<wire::Waiter>)) return "its waiters";
    if (!std::ranges::equal(row.open_calls, std::views::values(model.open_calls), {},
                            &tables::OpenCall::callee)) {
      return "its open calls";
    }
    if (slot_of(row) != model.slot) return "its slot";
    if (row.flow && (row.flow->ticket != model.ticket || row.flow->has_permit != model.has_permit ||
                     row.flow->has_started != model.has_had_slot)) {
      return "its ticket, its permit or whether it has started";
    }
    return has_journal(model, "") ? "" : "its journal";
  }

  std::string_view completed(const Retained& model, const tables::EndedRow& ended) const {
    const Id& id = model.invocation.id();
    if (ended.kept_until != model.until || ended.journal_until != model.journal_until) {
      return "its retention";
    }
    if (model.journal_until && !model.is_journal_swept) {
      const std::string* tail = row(tables::kept_key(tables::bucket_of(*model.journal_until), id));
      if (tail == nullptr || !has_journal(model.invocation, *tail)) return "its retained journal";
    }
    const std::string* result = row(tables::completed_key(tables::bucket_of(model.until), id));
    if ((result == nullptr) != model.is_result_swept) return "whether it has a result";
    if (result == nullptr) return "";
    tables::InvocationRow stored = decoded<tables::CompletedRow>(*result).invocation;
    if (const std::string* payload = row(tables::payload_key(ended.output_payload))) {
      stored.output = tables::outcome_in_payload(*payload).value();
    }
    if (!has_same_request(stored, model.invocation)) return "its retained request";
    return same(stored.output, model.invocation.output) ? "" : "its result";
  }

  bool has_journal(const Invocation& model, std::string_view retained_tail) const {
    auto next = model.journal.begin();
    std::string buffer;
    const auto continues_with = [&](std::string_view frames) {
      for (; auto frame = wire::next_frame(frames); ++next) {
        if (const auto number = tables::referenced_payload(*frame)) {
          const std::string* payload = row(tables::payload_key(*number));
          if (payload == nullptr) return false;
          frame->payload = tables::payload_in_row(*payload, buffer).value();
        }
        if (next == model.journal.end() || next->type != frame->header.type) return false;
        if (next->payload != frame->payload && !is_same_report(model, *frame)) return false;
      }
      return true;
    };
    for (const auto& [key, frames] : range(tables::journal_range(model.id()))) {
      if (!continues_with(frames)) return false;
    }
    return continues_with(retained_tail) && next == model.journal.end();
  }

  static std::string_view lock(const Object& object, const tables::LockView& stored) {
    if (stored.holder() != object.holder) return "the holder of its lock";
    std::optional<tables::LockItem> item = stored.next();
    for (const auto& waiting : object.queue) {
      const Id* id = std::get_if<Id>(&waiting);
      const std::string bytes =
          id != nullptr ? id->bytes() : wire::encode(std::get<wire::PatchState>(waiting));
      if (!item || item->bytes != bytes) return "its queue";
      item = stored.after(*item);
    }
    return item ? "its queue" : "";
  }

  const State& state_;
  const Rows& rows_;
};

void add_owner_of(std::string_view key, Effects& changed) {
  using enum tables::Kind;
  const tables::Kind kind = tables::kind_of(key);
  switch (kind == tables::held_queue_kind ? lock : kind) {
    case live:
    case ended:
    case journal: changed.invocations.insert(tables::id_in_live(key)); break;
    case completed:
    case kept: changed.invocations.insert(tables::in_bucket(key).id); break;
    case lock:
    case state:
    case promise: {
      const tables::ObjectName name = tables::object_in(key);
      changed.objects.insert(
          {std::string(name.scope), std::string(name.service), std::string(name.key)});
      break;
    }
    case timer: {
      const tables::Timer stored = tables::timer_in(key);
      changed.timers.insert(
          {stored.due, stored.kind, stored.id, stored.completion_id, stored.arrival});
      break;
    }
    case outbox: changed.messages.insert(tables::seq_in_outbox(key)); break;
    default: break;
  }
}

// A result that is not retained is in no row, and reaches its caller only in this way.
bool reports_same_results(const Effects& effects, const processor::Changes& changes) {
  auto next = effects.completed.begin();
  for (const processor::Change& change : changes.list) {
    const auto* completed = std::get_if<processor::Completed>(&change);
    if (completed == nullptr) continue;
    if (next == effects.completed.end() || next->id() != completed->id) return false;
    if (!same((next++)->output, completed->outcome)) return false;
  }
  return next == effects.completed.end();
}

std::string disagreement(std::string_view subject, std::string_view what) {
  return fmt::format("the engine and the model disagree about {}: {}", subject, what);
}

}  // namespace

std::string first_difference(const Model& model, const Rows& rows,
                             const std::set<std::string>& changed_keys,
                             const processor::Changes& changes) {
  const Effects& effects = model.effects();
  if (effects.is_applied != (changes.verdict == processor::Verdict::applied)) {
    return disagreement("the record", "whether it counts");
  }
  Effects changed = {.invocations = effects.invocations,
                     .objects = effects.objects,
                     .timers = effects.timers,
                     .messages = effects.messages};
  for (const std::string& key : changed_keys) add_owner_of(key, changed);

  const Comparison compare(model.state(), rows);
  for (const Id& id : changed.invocations) {
    if (const auto what = compare.invocation(id); !what.empty())
      return disagreement(id.text(), what);
  }
  for (const ObjectName& name : changed.objects) {
    if (const auto what = compare.object(name); !what.empty()) {
      return disagreement(fmt::format("{}/{} in scope '{}'", name.service, name.key, name.scope),
                          what);
    }
  }
  for (const Timer& timer : changed.timers) {
    if (!compare.agrees_on(timer)) return disagreement(timer.id.text(), "its timers");
  }
  for (const std::uint64_t seq : changed.messages) {
    if (!compare.agrees_on_message(seq))
      return disagreement("the outbox", fmt::format("message {}", seq));
  }
  if (const auto kind = compare.small_tables(); !kind.empty()) {
    return disagreement("the rows of one kind", kind);
  }
  return reports_same_results(effects, changes) ? "" : disagreement("the record", "its results");
}

}  // namespace perdure::sim::reference
