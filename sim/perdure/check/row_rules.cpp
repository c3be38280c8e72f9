#include "sim/perdure/check/row_rules.h"

#include <fmt/format.h>

#include <algorithm>
#include <forward_list>
#include <vector>

#include "engine/base/bytes.h"
#include "engine/base/match.h"
#include "engine/base/probe.h"
#include "engine/processor/context.h"
#include "engine/processor/entries.h"
#include "engine/tables/lock.h"
#include "engine/tables/payloads.h"

namespace perdure::sim {

namespace {

using enum wire::MessageType;
using RowKind = tables::Kind;

template <wire::Message T>
std::optional<T> decoded(const std::string* bytes) {
  if (bytes == nullptr) return std::nullopt;
  auto value = wire::decode<T>(*bytes);
  return value ? std::optional(std::move(*value)) : std::nullopt;
}

template <class Status>
bool is(const tables::InvocationRow& row) {
  return std::holds_alternative<Status>(row.status);
}

bool needs_lock(const tables::InvocationRow& row) {
  return processor::has_lock(row.target) && !is<tables::Scheduled>(row);
}

bool lacks_slot(const tables::InvocationRow& row) {
  return row.flow && row.flow->stage != tables::FlowStage::running;
}

// --- whether what somebody waits for is there --------------------------------------------------

enum class Got { nothing, good, bad };

Got of_one(bool there, bool failed) {
  if (!there) return Got::nothing;
  return failed ? Got::bad : Got::good;
}

Got got(const wire::Future& future, const tables::JournalRow& journal) {
  std::vector<Got> all;
  for (const std::uint32_t n : future.completions) {
    all.push_back(of_one(journal.completions.contains(n), journal.failures.contains(n)));
  }
  for (const std::uint32_t n : future.signals) {
    all.push_back(of_one(journal.signals.contains(n), journal.failed_signals.contains(n)));
  }
  for (const std::string& name : future.named_signals) {
    const auto signal = std::ranges::find(journal.named_signals, name, &tables::NamedSignal::name);
    const bool there = signal != journal.named_signals.end() && !signal->heard;
    all.push_back(of_one(there, there && signal->failed));
  }
  for (const wire::Future& nested : future.nested) all.push_back(got(nested, journal));
  const auto has = [&](Got what) { return std::ranges::find(all, what) != all.end(); };
  if (all.empty()) return Got::good;
  switch (future.combinator) {
    case wire::Combinator::all_completed: return has(Got::nothing) ? Got::nothing : Got::good;
    case wire::Combinator::first_succeeded_or_all_failed:
      if (has(Got::good)) return Got::good;
      return has(Got::nothing) ? Got::nothing : Got::bad;
    case wire::Combinator::all_succeeded_or_first_failed:
      if (has(Got::bad)) return Got::bad;
      return has(Got::nothing) ? Got::nothing : Got::good;
    default:
      if (has(Got::good)) return Got::good;
      return has(Got::bad) ? Got::bad : Got::nothing;
  }
}

struct Completion {  // of whatever command: the rest is skipped
  std::uint32_t id = 0;
  static constexpr auto fields = wire::list(wire::field(11, "id", &Completion::id));
};

// The completion that a command is answered by; 0: by none.
std::uint32_t completion_of(const wire::FrameView& command) {
  switch (command.header.type) {
    case get_lazy_state_command:
    case get_lazy_state_keys_command:
    case get_promise_command:
    case peek_promise_command:
    case complete_promise_command:
    case sleep_command:
    case call_command:
    case attach_invocation_command:
    case get_invocation_output_command: {
      const auto found = wire::decode<Completion>(command.payload);
      return found ? found->id : 0;
    }
    default: return 0;  // a run's is the handler's own business
  }
}

}  // namespace

// A journal as its frames have it.
struct RowRules::Journal {
  std::uint32_t chunks = 0, entries = 0, commands = 0;
  IntervalSet completions, failures;
  std::vector<std::pair<wire::FrameView, std::uint32_t>> asking;  // with what answers them
  std::forward_list<std::string> buffers;                         // of compressed payloads

  void add(std::string_view frames, const RowRules& rules) {
    while (auto frame = wire::next_frame(frames)) {
      if (const auto number = tables::referenced_payload(*frame)) {
        const std::string* const payload = rules.row(tables::payload_key(*number));
        // PayloadRules reports a missing one.
        if (payload != nullptr)
          frame->payload = tables::payload_in_row(*payload, buffers.emplace_front()).value();
      }
      ++entries;
      if (!wire::is_notification(frame->header.type)) {
        ++commands;
        if (const std::uint32_t id = completion_of(*frame); id > 0) asking.emplace_back(*frame, id);
        continue;
      }
      const auto told = wire::decode<wire::Notification>(frame->payload);
      if (!told || told->id.index() != 1) continue;
      completions.insert(std::get<1>(told->id));
      if (std::holds_alternative<wire::Failure>(told->result))
        failures.insert(std::get<1>(told->id));
    }
  }
};

const std::string* RowRules::row(std::string_view key) const {
  const auto found = rows_.find(key);
  return found == rows_.end() ? nullptr : &found->second;
}

const tables::InvocationRow* RowRules::live(const Id& id) const {
  const auto found = live_.find(id);
  return found == live_.end() ? nullptr : &found->second;
}

// --- what a record touched ---------------------------------------------------------------------

void RowRules::before_erasing(const tables::KeyRange& range) {
  if (tables::kind_of(range.from) != RowKind::promise) return;
  for (auto at = rows_.lower_bound(range.from); at != rows_.lower_bound(range.to); ++at) {
    const tables::PromiseRow promise = decoded<tables::PromiseRow>(&at->second).value();
    for (const wire::Waiter& waiter : promise.waiters) {
      PROBE("check.promise_purged_under_waiter");
      dropped_waiters_.emplace(waiter.invocation, waiter.born, waiter.completion_id);
    }
  }
}

std::string RowRules::broken_after(const wire::Record& record, const std::set<std::string>& written,
                                   const processor::Changes& changes) {
  if (std::string wrong = flow_.broken_after(written, changes); !wrong.empty()) return wrong;
  touched_.clear();
  rested_.clear();
  locks_.clear();
  outbox_ = false;
  for (const std::string& key : written) touch(key);
  follow(changes);
  std::set<Id> waiting;
  for (const Id& id : touched_) {
    for (auto at = waited_for_.lower_bound({id, Id()}); at != waited_for_.end() && at->first == id;
         ++at) {
      waiting.insert(at->second);
    }
  }
  touched_.merge(waiting);
  for (const Id& id : touched_) {
    if (std::string wrong = of_invocation(id); !wrong.empty()) return id.text() + " " + wrong;
  }
  for (const std::string& lock : locks_) {
    if (std::string wrong = of_lock(lock); !wrong.empty()) return "the lock of an object " + wrong;
    touched_.insert(at_lock_[lock].begin(), at_lock_[lock].end());
  }
  for (const Id& id : touched_) {
    if (std::string wrong = of_changes(id); !wrong.empty()) return id.text() + " " + wrong;
  }
  if (std::holds_alternative<wire::SelfProducer>(record.producer)) {
    if (std::string wrong = of_resting(); !wrong.empty()) return wrong;
  }
  const auto partition = decoded<tables::PartitionRow>(row(tables::partition_row_key()));
  return outbox_ && partition ? of_outbox(*partition) : "";
}

// A new leader derives from the rows what changes would have told it.
std::string RowRules::broken_at_start(const std::set<std::string>& keys) {
  if (std::string wrong = flow_.broken_at_start(); !wrong.empty()) return wrong;
  for (const std::string& key : keys) touch(key);
  told_timers_ = timers_;
  for (const auto& [id, row] : live_) {
    if (runs(id)) told_to_run_.insert(id);
  }
  return broken_after({}, keys, {});
}

void RowRules::touch(const std::string& key) {
  const std::string* const value = row(key);
  switch (static_cast<RowKind>(key.front())) {
    case RowKind::live: {
      const Id id = tables::id_in_live(key);
      touched_.insert(id);
      if (const auto before = live_.find(id); before != live_.end()) {
        const tables::ObjectName object = tables::object_of(id, before->second.target);
        const std::string lock = tables::lock_key(object).str();
        if (at_lock_[lock].erase(id) > 0) locks_.insert(lock);
        if (is<tables::Suspended>(before->second) || is<tables::Paused>(before->second) ||
            (lacks_slot(before->second) && before->second.flow->has_started)) {
          rested_[id] = before->second.journal.commands;
        }
        live_.erase(before);
      }
      auto now = decoded<tables::InvocationRow>(value);
      if (!now) return;
      const auto& [place, fresh] = live_.emplace(id, std::move(*now));
      if (!needs_lock(place->second)) return;
      const std::string lock = tables::lock_key(tables::object_of(id, place->second.target)).str();
      at_lock_[lock].insert(id);
      locks_.insert(lock);
      return;
    }
    case RowKind::ended:
    case RowKind::journal: touched_.insert(tables::id_in_live(key)); return;
    case RowKind::completed:
    case RowKind::kept: touched_.insert(tables::in_bucket(key).id); return;
    case RowKind::timer: {
      const tables::Timer timer = tables::timer_in(key);
      touched_.insert(timer.id);
      if (value != nullptr) {
        timers_[timer.id].insert(timer);
      } else {
        timers_[timer.id].erase(timer);
      }
      return;
    }
    case RowKind::lock: locks_.insert(key); return;
    case RowKind::outbox: outbox_ = true; return;
    default: return;
  }
}

// As a leader does.
void RowRules::follow(const processor::Changes& changes) {
  using namespace processor;
  for (const Change& change : changes.list) {
    match(
        change, [&](const Run& c) { touched_.insert(c.id), told_to_run_.insert(c.id); },
        [&](const Stopped& c) { touched_.insert(c.id), told_to_run_.erase(c.id); },
        [&](const TimerAdded& c) {
          told_timers_[c.timer.id].insert(c.timer);
          // The invoker has asked for this timer, and waits for the next Run.
          if (c.timer.kind == wire::TimerKind::retry) told_to_run_.erase(c.timer.id);
        },
        [&](const TimerRemoved& c) { told_timers_[c.timer.id].erase(c.timer); },
        [](const Stored&) {}, [](const Completed&) {}, [](const OutboxGrew&) {},
        [](const WillExpire&) {}, [](const LeaderAnnounced&) {}, [](const RowChanged&) {},
        [](const Called&) {});
  }
}

bool RowRules::runs(const Id& id) const {
  const tables::InvocationRow* const alive = live(id);
  if (alive == nullptr || !is<tables::Active>(*alive) || lacks_slot(*alive)) return false;
  if (!needs_lock(*alive)) return true;
  const std::string* const lock = row(tables::lock_key(tables::object_of(id, alive->target)));
  return lock != nullptr && tables::LockView(*lock).held_by(id);
}

// --- the rules -----------------------------------------------------------------------------------

std::string RowRules::of_changes(const Id& id) const {
  if (runs(id) != told_to_run_.contains(id)) {
    return runs(id) ? "is running, but the leader was not notified"
                    : "stopped running, but the leader was not notified";
  }
  const auto rows = timers_.find(id), told = told_timers_.find(id);
  if (rows == timers_.end() || rows->second.empty()) return "";
  const bool knows =
      told != told_timers_.end() && std::ranges::includes(told->second, rows->second);
  return knows ? "" : "has a timer that the leader was not notified of";
}

std::string RowRules::of_resting() const {
  for (const auto& [id, commands] : rested_) {
    const tables::InvocationRow* const alive = live(id);
    if (alive == nullptr) return id.text() + " was not running, but an attempt completed it";
    if (alive->journal.commands != commands)
      return id.text() + " was not running, but an attempt added to its journal";
  }
  return "";
}

std::string RowRules::of_invocation(const Id& id) {
  const tables::InvocationRow* const alive = live(id);
  const auto ended = decoded<tables::EndedRow>(row(tables::ended_key(id)));
  if (alive != nullptr && ended) return "is recorded as both live and completed";
  if (std::string wrong = of_timers(id, alive); !wrong.empty()) return wrong;
  if (ended) return of_ended(id, *ended);
  if (alive == nullptr) return "";
  if (is<std::monostate>(*alive)) return "is live but has no status";
  if (const auto* suspended = std::get_if<tables::Suspended>(&alive->status)) {
    if (got(suspended->awaiting, alive->journal) != Got::nothing) {
      return "is suspended on a result that it already has";
    }
  }
  return of_journal(id, *alive);
}

std::string RowRules::of_timers(const Id& id, const tables::InvocationRow* alive) const {
  std::set<tables::Timer> expected;
  if (alive != nullptr) {
    for (const tables::OpenSleep& sleep : alive->open_sleeps) {
      expected.insert({.due = sleep.due, .id = id, .completion_id = sleep.completion_id});
    }
    if (const auto* scheduled = std::get_if<tables::Scheduled>(&alive->status)) {
      expected.insert({.due = scheduled->due,
                       .kind = wire::TimerKind::start,
                       .id = id,
                       .arrival = scheduled->arrival});
    }
    if (alive->flow && alive->flow->stage == tables::FlowStage::backing_off) {
      expected.insert({.due = alive->flow->retry_at, .kind = wire::TimerKind::retry, .id = id});
    }
    if (alive->deadline && alive->deadline->next != WallTime())
      expected.insert({.due = alive->deadline->next, .kind = wire::overdue_timer, .id = id});
  }
  const auto there = timers_.find(id);
  if (there != timers_.end()) {  // a promise's timer outlives the handler that started it
    for (const tables::Timer& timer : there->second) {
      const bool is_of_no_invocation = timer.kind > wire::overdue_timer;
      if (timer.kind == wire::TimerKind::promise || is_of_no_invocation) expected.insert(timer);
    }
  }
  const std::size_t count = there == timers_.end() ? 0 : there->second.size();
  if (count == expected.size() && (count == 0 || there->second == expected)) return "";
  return fmt::format("has the wrong timers: {} expected, {} stored", expected.size(), count);
}

RowRules::Journal RowRules::read_journal(const Id& id, const std::string* tail) const {
  Journal journal;
  const tables::Key end = tables::journal_tail_key(id);
  for (auto chunk = rows_.lower_bound(std::string_view(tables::journal_chunk_key(id, 0)));
       chunk != rows_.end() && chunk->first < std::string_view(end); ++chunk) {
    ++journal.chunks;
    journal.add(chunk->second, *this);
  }
  if (tail != nullptr) journal.add(*tail, *this);
  return journal;
}

std::string RowRules::of_journal(const Id& id, const tables::InvocationRow& alive) {
  const Journal journal = read_journal(id, row(tables::journal_tail_key(id)));
  const tables::JournalRow& said = alive.journal;
  if (journal.entries != said.entries || journal.commands != said.commands ||
      journal.chunks != said.chunks) {
    return fmt::format(
        "has {} entries, {} commands and {} chunks in its journal, but its row records {}, {} and "
        "{}",
        journal.entries, journal.commands, journal.chunks, said.entries, said.commands,
        said.chunks);
  }
  if (journal.completions != said.completions || journal.failures != said.failures) {
    return "records completions that differ from those in its journal";
  }
  std::size_t calls = 0, sleeps = 0;
  for (const auto& [command, completion] : journal.asking) {
    if (journal.completions.contains(completion)) continue;
    calls += command.header.type == call_command;
    sleeps += command.header.type == sleep_command;
    std::string wrong = of_open_command(id, alive, command, completion);
    if (!wrong.empty()) return wrong;
  }
  if (calls == alive.open_calls.size() && sleeps == alive.open_sleeps.size()) return "";
  return fmt::format(
      "has {} open calls and {} open sleeps in its journal, but its row records {} and {}", calls,
      sleeps, alive.open_calls.size(), alive.open_sleeps.size());
}

// It has no completion yet: then somebody must be there who will give it one.
std::string RowRules::of_open_command(const Id& id, const tables::InvocationRow& alive,
                                      const wire::FrameView& command, std::uint32_t completion) {
  const std::string what = fmt::format("{} {}", wire::name_of(command.header.type), completion);
  const auto is_it = [&](const auto& open) { return open.completion_id == completion; };
  std::optional<Id> whom;
  if (command.header.type == sleep_command) {
    return std::ranges::any_of(alive.open_sleeps, is_it) ? "" : "has no open sleep for " + what;
  }
  if (command.header.type == get_promise_command) {
    if (dropped_waiters_.contains({id, alive.born, completion})) return "";
    const auto get = wire::decode<wire::PromiseCommand>(command.payload);
    const auto promise = decoded<tables::PromiseRow>(
        row(tables::promise_key(tables::object_of(id, alive.target), get ? get->key : "")));
    const bool waits = promise && promise->result.index() == 0 &&
                       std::ranges::any_of(promise->waiters, [&](const wire::Waiter& waiter) {
                         return waiter.invocation == id && waiter.completion_id == completion;
                       });
    return waits ? "" : "is not registered with the promise that it awaits: " + what;
  }
  if (command.header.type == call_command) {
    const auto call = std::ranges::find_if(alive.open_calls, is_it);
    if (call == alive.open_calls.end())
      return "has a pending call that its row does not list: " + what;
    whom = call->callee;
  } else if (command.header.type == attach_invocation_command) {
    const auto attach = wire::decode<wire::AttachCommand>(command.payload);
    if (attach) whom = processor::target_of(*attach);
    if (!whom) return "received no error for the invalid target of " + what;
  } else if (command.header.type == get_invocation_output_command) {
    const auto look = wire::decode<wire::AttachCommand>(command.payload);
    if (look) whom = processor::target_of(*look);
    if (whom && !owner_.owns(whom->partition_key)) return "";
    return "has a command that should have completed immediately: " + what;
  } else {
    return "has a command that should have completed immediately: " + what;
  }
  if (!owner_.owns(whom->partition_key)) return "";  // on its way, there or back
  waited_for_.emplace(*whom, id);
  return listens(*whom, id, completion) || is_response_in_outbox(id, completion)
             ? ""
             : "is not registered with the invocation that it awaits: " + what;
}

// Only a message that this partition has not yet applied counts. The retry of a callee leads to a
// response too.
bool RowRules::is_response_in_outbox(const Id& waiter, std::uint32_t completion) const {
  const std::string* const mark = row(tables::source_key(owner_.partition));
  const std::uint64_t applied = mark != nullptr ? get_be<std::uint64_t>(*mark) : 0;
  for (auto at = rows_.lower_bound(std::string_view(tables::outbox_key(applied + 1)));
       at != rows_.end() && static_cast<RowKind>(at->first.front()) == RowKind::outbox; ++at) {
    const auto message = decoded<tables::OutboxRow>(&at->second);
    const auto* response = message ? std::get_if<wire::Respond>(&message->command.body) : nullptr;
    const auto* retry = message ? std::get_if<wire::Retry>(&message->command.body) : nullptr;
    std::optional<wire::Waiter> to = retry != nullptr ? retry->caller : std::nullopt;
    if (response != nullptr) to = response->to;
    if (to && to->invocation == waiter && to->completion_id == completion)
      return message->to == owner_.partition;
  }
  return false;
}

bool RowRules::listens(const Id& whom, const Id& waiter, std::uint32_t completion) const {
  const tables::InvocationRow* const callee = live(whom);
  return callee != nullptr && std::ranges::any_of(callee->waiters, [&](const wire::Waiter& each) {
           return each.invocation == waiter && each.completion_id == completion;
         });
}

std::string RowRules::of_ended(const Id& id, const tables::EndedRow& ended) const {
  const auto partition = decoded<tables::PartitionRow>(row(tables::partition_row_key()));
  const auto dropped = [&](tables::Bucket hour) { return hour < partition->dropped_buckets; };
  const tables::Bucket hour = tables::bucket_of(ended.kept_until);
  if (!partition || dropped(hour)) return "";
  const auto result = decoded<tables::CompletedRow>(row(tables::completed_key(hour, id)));
  if (!result) return "completed without a stored result";
  if (result->invocation.output.index() == 0) return "completed with an empty result";
  if (result->kept_until != ended.kept_until) return "has two different retention deadlines";
  if (!ended.journal_until || dropped(tables::bucket_of(*ended.journal_until))) return "";
  const std::string* const tail =
      row(tables::kept_key(tables::bucket_of(*ended.journal_until), id));
  const Journal journal = read_journal(id, tail);
  const auto hour_of_journal = tables::bucket_of(*ended.journal_until);
  if (ended.chunks > 0 && row(tables::long_kept_key(hour_of_journal, id)) == nullptr) {
    return "has a retained journal that is not scheduled for cleanup";
  }
  if (tail != nullptr && journal.chunks == ended.chunks &&
      journal.entries == result->invocation.journal.entries) {
    return "";
  }
  return fmt::format("completed with {} journal entries, but {} are stored",
                     result->invocation.journal.entries, journal.entries);
}

std::string RowRules::of_lock(const std::string& key) const {
  const auto found = at_lock_.find(key);
  std::set<Id> expected = found == at_lock_.end() ? std::set<Id>() : found->second;
  const tables::KeyRange held = tables::held_queue_range(tables::object_in(key));
  for (auto at = rows_.lower_bound(held.from); at != rows_.lower_bound(held.to); ++at) {
    const tables::LockView queue(at->second);
    const Id head = queue.holder().value_or(Id());
    if (!expected.contains(head)) return "has a held queue without a live head";
    if (live(head)->flow && live(head)->flow->lacks_lock) expected.erase(head);
    for (auto item = queue.next(); item; item = queue.after(*item)) {
      if (expected.erase(Id::from_bytes(item->bytes).value()) == 0)
        return "has an invocation in a held queue that is not waiting for it";
    }
  }
  const std::string* const bytes = row(key);
  if (bytes == nullptr) {
    return expected.empty()
               ? ""
               : "is free, but " + expected.begin()->text() + " is waiting for it or running";
  }
  const tables::LockView lock(*bytes);
  const auto holder = lock.holder();
  if (!holder) return "has a queue but no holder";
  if (expected.erase(*holder) == 0)
    return "is held by " + holder->text() + ", which is not a live invocation of that object";
  for (auto item = lock.next(); item; item = lock.after(*item)) {
    if (item->kind != tables::Waiting::invocation) continue;
    const auto id = Id::from_bytes(item->bytes);
    if (!id || expected.erase(*id) == 0)
      return "has a queue entry for an invocation that is not waiting for it";
    if (!is<tables::Active>(*live(*id)))
      return "has " + id->text() + " in its queue, which has already started";
  }
  return expected.empty() ? "" : "has no queue entry for " + expected.begin()->text();
}

std::string RowRules::of_outbox(const tables::PartitionRow& partition) const {
  std::uint64_t next = partition.outbox_head;
  for (auto message = rows_.lower_bound(std::string_view(tables::outbox_key(0)));
       message != rows_.end() && static_cast<RowKind>(message->first.front()) == RowKind::outbox;
       ++message) {
    if (tables::seq_in_outbox(message->first) != next++)
      return "the outbox has a missing or an extra message";
  }
  return next == partition.outbox_next ? "" : "the last messages of the outbox are missing";
}

}  // namespace perdure::sim
