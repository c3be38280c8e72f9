// sys_vqueue_meta and sys_scheduler: one row per queue, summed up from its invocations.
//
// All invocations of a queue have the same partition key, and are stored in the order of that key.
// So only the queues of one key are in memory at a time.
#include <algorithm>
#include <nlohmann/json.hpp>
#include <tuple>

#include "engine/flow/policy.h"
#include "engine/query/flow_rows.h"
#include "engine/query/flow_tables.h"
#include "engine/wire/queue_id.h"
#include "engine/wire/time_text.h"

namespace perdure::query {
namespace {
namespace queue_tables {  // Other files of the batch have columns of the same names.

// A scope with more queues is read several times.
constexpr std::size_t queues_in_memory_max = 50'000;
constexpr std::size_t finished_per_read = 256;

// The invocations of one partition in the order of their partition keys.
class EntriesByKey {
 public:
  EntriesByKey(const Reading& reading, PartitionId partition, PartitionKeys keys,
               bool with_finished)
      : reading_(reading), live_(reading, partition, keys, With::rows) {
    if (with_finished) places_.emplace(reading, partition, keys);
  }

  // Parks. Null at the end. It returns the same entry until pop() is called.
  Result<const Invocation*> peek() {
    if (!has_live_ && !has_live_ended_) {
      TRY(found, live_.next(next_live_));
      has_live_ = found;
      has_live_ended_ = !found;
    }
    TRY_VOID(read_finished());
    if (is_live_next()) return &next_live_;
    return finished_.empty() ? nullptr : &*finished_.back();
  }

  void pop() {
    if (is_live_next()) {
      has_live_ = false;
    } else {
      finished_.pop_back();
    }
  }

 private:
  bool is_live_next() const {
    return has_live_ && (finished_.empty() || next_live_.id < finished_.back()->id);
  }

  Result<void> read_finished() {
    while (places_) {
      while (!finished_.empty() &&
             (!finished_.back() || live_.has_returned(finished_.back()->id))) {
        finished_.pop_back();
      }
      if (!finished_.empty()) break;
      TRY(places, places_->next(finished_per_read));
      if (places.empty()) places_.reset();
      std::ranges::reverse(places);
      TRY(read, read_completed(reading_, places));
      finished_ = std::move(read);
    }
    return {};
  }

  const Reading reading_;
  LiveInvocations live_;
  Invocation next_live_;
  bool has_live_ = false, has_live_ended_ = false;
  std::optional<CompletedPlaces> places_;
  std::vector<std::optional<Invocation>> finished_;  // the next one is the last
};

// In the order in which entries get their turn.
enum class Wait : std::uint8_t { permit, slot, lock, time };

// The entry of an inbox that runs next.
struct Head {
  Wait wait = Wait::time;
  std::uint64_t position = 0;  // among those with the same wait; for `time`, in ms since 1970
  wire::InvocationId id;
  std::optional<wire::DeploymentId> pinned;
  bool has_started = false;
};

Head head_from(const Invocation& entry) {
  Head head{
      .id = entry.id, .pinned = entry.row.deployment, .has_started = has_entry_started(entry)};
  if (const std::optional<WallTime> due = entry_due(entry)) {
    head.position = static_cast<std::uint64_t>(due->time_since_epoch().count());
  } else if (entry.row.flow) {
    head.wait = entry.row.flow->stage == tables::FlowStage::requesting ? Wait::permit : Wait::slot;
    head.position = entry.row.flow->ticket;
  } else if (const auto* active = std::get_if<tables::Active>(&entry.row.status)) {
    head.wait = Wait::lock;
    head.position = active->queued_at;
  }
  return head;
}

struct Queue {
  std::uint64_t partition_key = 0;
  wire::Target target;  // of the head, or else of any entry; empty if there is none
  std::array<std::uint64_t, static_cast<std::size_t>(EntryStage::finished) + 1> counts{};
  WallTime created_at, last_enqueued_at, last_start_at, last_finish_at;
  std::optional<Head> head;

  std::uint64_t count(EntryStage stage) const { return counts.at(static_cast<std::size_t>(stage)); }
  std::string lock_name() const {
    if (target.handler_type != wire::HandlerType::exclusive) return "";
    return target.service + "/" + target.key;
  }

  void add(const Invocation& entry) {
    const tables::Times& times = entry.row.times;
    if (target.service.empty()) {
      target = entry.row.target;
      created_at = times.created;
    }
    const EntryStage stage = entry_stage(entry);
    ++counts.at(static_cast<std::size_t>(stage));
    created_at = std::min(created_at, times.created);
    last_enqueued_at = std::max(last_enqueued_at, times.created);
    if (has_entry_started(entry)) last_start_at = std::max(last_start_at, times.running);
    last_finish_at = std::max(last_finish_at, entry.completed_at.value_or(WallTime()));
    if (stage != EntryStage::inbox) return;
    const Head other = head_from(entry);
    if (head && std::tie(head->wait, head->position) <= std::tie(other.wait, other.position))
      return;
    head = other;
    target = entry.row.target;
  }
};

struct NamedQueue : Queue {
  std::string id;
  bool is_paused = false;
};

// All queues that have entries, or the one that `Wanted::id` names.
class Queues {
 public:
  Queues(const Reading& reading, const Wanted& wanted, bool with_finished)
      : reading_(reading), only_(wanted.id), with_finished_(with_finished) {
    if (!only_) return;
    const auto key = wire::partition_key_of_queue(*only_);
    has_ended_ = !key;
    if (key) keys_ = {.first = *key, .last = *key};
  }

  Result<bool> next() {
    while (summed_.empty()) {
      if (has_ended_) return false;
      TRY_VOID(sum_next_key());
    }
    auto first = summed_.extract(summed_.begin());
    const bool is_paused = flow::is_queue_paused(reading_.schema().flow, first.key());
    row_ = {std::move(first.mapped()), std::move(first.key()), is_paused};
    return true;
  }
  const NamedQueue& row() const { return row_; }

 private:
  PartitionId partition_of(std::uint64_t key) const {
    return wire::partition_of(key, reading_.source.partitions());
  }

  void leave_partition() {
    const PartitionId current = partition_of(keys_.first);
    entries_.reset();
    has_ended_ = current == partition_of(keys_.last);
    if (has_ended_) return;
    keys_.first =
        wire::partition_start(PartitionId(current.raw() + 1), reading_.source.partitions());
  }

  Result<void> sum_next_key() {
    if (!entries_) entries_.emplace(reading_, partition_of(keys_.first), keys_, with_finished_);
    const std::string after = std::exchange(resume_after_, "");
    std::optional<std::uint64_t> key;
    bool has_left_out = false;
    while (true) {
      TRY(entry, entries_->peek());
      if (entry == nullptr || entry->id.partition_key != key.value_or(entry->id.partition_key))
        break;
      key = entry->id.partition_key;
      std::string id = wire::queue_id(entry->id, entry->row.target);
      if (only_ ? id == *only_ : key != keys_.first || id > after) {
        summed_.try_emplace(std::move(id), Queue{.partition_key = *key}).first->second.add(*entry);
      }
      // The lowest ids stay, and an id that was dropped once is dropped again.
      if (summed_.size() > queues_in_memory_max) {
        summed_.erase(std::prev(summed_.end()));
        has_left_out = true;
      }
      entries_->pop();
      TRY_VOID(pace_.step(reading_));
    }
    if (!key) leave_partition();
    if (has_left_out) {
      resume_after_ = summed_.rbegin()->first;
      keys_.first = *key;
      entries_.reset();
    }
    return {};
  }

  const Reading reading_;
  const std::optional<std::string> only_;
  const bool with_finished_;
  PartitionKeys keys_;        // what `entries_` is opened with
  std::string resume_after_;  // the last id of `keys_.first` that has been summed up
  bool has_ended_ = false;
  std::optional<EntriesByKey> entries_;
  std::map<std::string, Queue> summed_;
  ScanPace pace_;
  NamedQueue row_;
};

// --- sys_vqueue_meta ---

// A paused queue is listed also without entries, so that an operator can find and resume it.
class QueuesAndPauses {
 public:
  QueuesAndPauses(const Reading& reading, const Wanted& wanted) : queues_(reading, wanted, true) {
    for (const std::string& id : reading.schema().flow.paused_queues) {
      if (!wanted.id || id == *wanted.id) unlisted_.insert(id);
    }
  }

  Result<bool> next() {
    TRY(found, queues_.next());
    if (found) unlisted_.erase(queues_.row().id);
    if (found || unlisted_.empty()) return found;
    empty_ = NamedQueue{{}, std::move(unlisted_.extract(unlisted_.begin()).value()), true};
    empty_->partition_key = wire::partition_key_of_queue(empty_->id).value_or(0);
    return true;
  }
  const NamedQueue& row() const { return empty_ ? *empty_ : queues_.row(); }

 private:
  Queues queues_;
  std::set<std::string> unlisted_;
  std::optional<NamedQueue> empty_;
};

using Q = NamedQueue;

template <EntryStage stage>
Value entries_in(const Q& queue) {
  return count_value(queue.count(stage));
}

Value is_active(const Q& queue) {
  using enum EntryStage;
  return truth_value(
      queue.count(running) > 0 ||
      (!queue.is_paused && queue.count(inbox) + queue.count(suspended) + queue.count(paused) > 0));
}

constexpr Column partition_key = {"partition_key", Type::key,
                                  "Hash that determines the row's partition."};
constexpr Column queue_id = {"id", Type::text, "ID of the queue, starting with `vq_1`."};
constexpr Column num_inbox = {"num_inbox", Type::uint64,
                              "Entries that wait for a limit, a pause, a lock or a time."};

constexpr std::array meta_cells = {
    Cell<Q>{partition_key, [](const Q& q) { return key_value(q.partition_key); }},
    Cell<Q>{queue_id, [](const Q& q) -> Value { return q.id; }},
    Cell<Q>{{"is_active", Type::truth,
             "Whether an entry runs, or the queue has unfinished entries and is not paused."},
            is_active},
    Cell<Q>{{"queue_is_paused", Type::truth, "Whether the queue was paused by its ID."},
            [](const Q& q) { return truth_value(q.is_paused); }},
    Cell<Q>{{"service_name", Type::text, "Name of the service; null if the queue has no entries."},
            [](const Q& q) { return text_or_null(q.target.service); }},
    Cell<Q>{{"scope", Type::text, "Scope of the entries, if any."},
            [](const Q& q) { return text_or_null(q.target.scope); }},
    Cell<Q>{{"limit_key", Type::text, "Limit key of the entries, if any."},
            [](const Q& q) { return text_or_null(q.target.limit_key); }},
    Cell<Q>{{"lock_name", Type::text, "`Object/key`, if the entries take a lock."},
            [](const Q& q) { return text_or_null(q.lock_name()); }},
    // Restate's CLI cannot show a null here.
    Cell<Q>{{"created_at", Type::time, "When the oldest entry was created; 1970 without entries."},
            [](const Q& q) -> Value { return wire::instant_text(q.created_at, 3, "Z"); }},
    Cell<Q>{{"last_enqueued_at", Type::time, "When the newest entry was created."},
            [](const Q& q) { return time_or_null(q.last_enqueued_at); }},
    Cell<Q>{{"last_start_at", Type::time, "When an entry last started."},
            [](const Q& q) { return time_or_null(q.last_start_at); }},
    unstored_cell<Q>("last_attempt_at", Type::time),
    Cell<Q>{{"last_finish_at", Type::time, "When a retained entry last finished."},
            [](const Q& q) { return time_or_null(q.last_finish_at); }},
    unstored_cell<Q>("avg_queue_duration", Type::span),
    unstored_cell<Q>("avg_inbox_duration", Type::span),
    unstored_cell<Q>("avg_run_duration", Type::span),
    unstored_cell<Q>("avg_suspension_duration", Type::span),
    unstored_cell<Q>("avg_end_to_end_duration", Type::span),
    unstored_cell<Q>("avg_blocked_on_concurrency_rules", Type::span),
    unstored_cell<Q>("avg_blocked_on_invoker_concurrency", Type::span),
    unstored_cell<Q>("avg_blocked_on_invoker_throttling", Type::span),
    unstored_cell<Q>("avg_blocked_on_lock", Type::span),
    Cell<Q>{num_inbox, entries_in<EntryStage::inbox>},
    Cell<Q>{{"num_running", Type::uint64, "Entries that run."}, entries_in<EntryStage::running>},
    Cell<Q>{{"num_suspended", Type::uint64, "Entries that are suspended."},
            entries_in<EntryStage::suspended>},
    Cell<Q>{{"num_paused", Type::uint64, "Entries that are paused themselves."},
            entries_in<EntryStage::paused>},
    Cell<Q>{{"num_finished", Type::uint64, "Entries that have completed and are retained."},
            entries_in<EntryStage::finished>}};
constexpr auto meta_columns = columns_of(meta_cells);

// --- sys_scheduler ---

struct Scheduling {
  const NamedQueue* queue = nullptr;  // has a head
  std::string resource;               // that blocks the head; empty: none
  nlohmann::ordered_json details;
};

class WaitingQueues {
 public:
  WaitingQueues(const Reading& reading, const Wanted& wanted)
      : reading_(reading), queues_(reading, wanted, false) {}

  Result<bool> next() {
    while (true) {
      TRY(found, queues_.next());
      if (!found) return false;
      const NamedQueue& queue = queues_.row();
      if (!queue.head || queue.is_paused) continue;
      row_ = {.queue = &queue, .resource = "", .details = nlohmann::ordered_json::object()};
      TRY_VOID(explain(queue, *queue.head));
      return true;
    }
  }
  const Scheduling& row() const { return row_; }

 private:
  Result<void> explain(const Queue& queue, const Head& head) {
    const wire::Target& target = queue.target;
    if (head.wait == Wait::time) return {};
    if (head.wait == Wait::lock) {
      row_.resource = "lock";
      row_.details = {{"scope", nullptr}, {"lock_name", queue.lock_name()}};
      if (!target.scope.empty()) row_.details["scope"] = target.scope;
      return {};
    }
    const wire::Schema& schema = reading_.schema();
    const flow::GroupLimits cluster = flow::limits_of(
        schema.flow, flow::group_of(schema, head.id, target, head.pinned, !head.has_started));
    if (cluster.is_paused) {
      row_.resource = "pause";
      return {};
    }
    if (cluster.needs_permit()) row_.resource = "cluster-limit";
    if (head.wait == Wait::permit || target.scope.empty()) return {};
    return explain_rules(queue, head);
  }

  Result<void> explain_rules(const Queue& queue, const Head& head) {
    const std::uint64_t key = queue.partition_key;
    if (slots_key_ != key) {
      const PartitionId partition = wire::partition_of(key, reading_.source.partitions());
      TRY(slots, count_slots(reading_, partition, {.first = key, .last = key}));
      slots_ = std::move(slots);
      slots_key_ = key;
    }
    const tables::Lane lane = tables::lane_of(queue.target, {.has_started = head.has_started});
    const auto blocking = blocking_rule(reading_.schema().flow, slots_, lane);
    if (!blocking) return {};
    const auto level = std::ranges::count(blocking->counter, '/');
    row_.resource = blocking->is_rate ? "limit-key-rate" : "limit-key-concurrency";
    row_.details = {{"scope", lane.scope},
                    {"limit_key", lane.limit_key},
                    {"blocked_level", level == 0 ? "scope" : "level" + std::to_string(level)},
                    {"blocked_rule", blocking->rule->pattern}};
    return {};
  }

  const Reading reading_;
  Queues queues_;
  std::optional<std::uint64_t> slots_key_;
  SlotCounts slots_;
  Scheduling row_;
};

using S = Scheduling;

Value blocked_on_json(const S& s) {
  if (s.resource.empty()) return {};
  nlohmann::ordered_json json{{"resource", s.resource}};
  json.update(s.details);
  return json.dump(-1, ' ', false, nlohmann::ordered_json::error_handler_t::replace);
}

constexpr std::array scheduler_cells = {
    Cell<S>{partition_key, [](const S& s) { return key_value(s.queue->partition_key); }},
    Cell<S>{queue_id, [](const S& s) -> Value { return s.queue->id; }},
    Cell<S>{num_inbox, [](const S& s) { return entries_in<EntryStage::inbox>(*s.queue); }},
    Cell<S>{{"status", Type::text, "`blocked`, `scheduled`, or `ready`: it waits for its turn."},
            [](const S& s) -> Value {
              if (s.queue->head->wait == Wait::time) return "scheduled";
              return s.resource.empty() ? "ready" : "blocked";
            }},
    Cell<S>{{"head_entry_id", Type::text, "ID of the invocation that is first in the inbox."},
            [](const S& s) -> Value { return s.queue->head->id.text(); }},
    Cell<S>{{"scheduled_at", Type::time, "If `scheduled`: from when that invocation may run."},
            [](const S& s) {
              if (s.queue->head->wait != Wait::time) return Value();
              return time_or_null(WallTime(std::chrono::milliseconds(s.queue->head->position)));
            }},
    Cell<S>{{"blocked_on", Type::text,
             "`lock`, `pause` (of its service or deployment) or `limit-key-concurrency`; otherwise "
             "`limit-key-rate` or `cluster-limit` if such a limit applies."},
            [](const S& s) { return text_or_null(s.resource); }},
    Cell<S>{{"blocked_on_json", Type::text, "The same as JSON, with the lock or the rule."},
            blocked_on_json},
    unstored_cell<S>("invoker_concurrency_block_duration", Type::span),
    unstored_cell<S>("throttling_rules_block_duration", Type::span),
    unstored_cell<S>("invoker_throttling_block_duration", Type::span),
    unstored_cell<S>("invoker_memory_block_duration", Type::span),
    unstored_cell<S>("concurrency_rules_block_duration", Type::span),
    unstored_cell<S>("lock_block_duration", Type::span),
    unstored_cell<S>("deployment_concurrency_block_duration", Type::span),
    Cell<S>{{"service_name", Type::text, "Name of the service. Not in Restate."},
            [](const S& s) -> Value { return s.queue->target.service; }},
    Cell<S>{{"scope", Type::text, "Scope of the entries, if any. Not in Restate."},
            [](const S& s) { return text_or_null(s.queue->target.scope); }},
    Cell<S>{{"limit_key", Type::text, "Limit key of the entries, if any. Not in Restate."},
            [](const S& s) { return text_or_null(s.queue->target.limit_key); }}};
constexpr auto scheduler_columns = columns_of(scheduler_cells);

}  // namespace queue_tables
}  // namespace

constexpr Table sys_vqueue_meta = {
    "sys_vqueue_meta",
    "The [virtual queues](flow_control.md#queues) that have entries or are paused. `id = …` reads "
    "only the invocations with that queue's partition key.",
    "id", queue_tables::meta_columns,
    open_cells<queue_tables::QueuesAndPauses, queue_tables::meta_cells>};
constexpr Table sys_scheduler = {
    "sys_scheduler",
    "What the queues with an inbox wait for, except paused ones. It "
    "reads no completed invocations.",
    "id", queue_tables::scheduler_columns,
    open_cells<queue_tables::WaitingQueues, queue_tables::scheduler_cells>};

}  // namespace perdure::query
