#include "sim/perdure/model/timeline.h"

#include <fmt/format.h>

#include <algorithm>

#include "engine/base/bytes.h"
#include "engine/tables/all_rows.h"
#include "engine/tables/keys.h"
#include "engine/tables/lock.h"
#include "engine/tables/payloads.h"
#include "engine/tables/rows.h"

namespace perdure::sim {
namespace {

const std::string* row_at(const CommittedRecord& committed, std::string_view key) {
  const auto found = committed.rows.find(key);
  return found == committed.rows.end() ? nullptr : &found->second;
}

std::set<wire::InvocationId> touched_by(const CommittedRecord& committed) {
  std::set<wire::InvocationId> ids;
  for (const std::string& key : committed.written) {
    const auto kind = static_cast<tables::Kind>(key.front());
    if (kind == tables::Kind::live || kind == tables::Kind::ended) {
      ids.insert(
          tables::id_in_live(std::string(1, static_cast<char>(tables::Kind::live)).append(key, 1)));
    }
    const std::string* lock = kind == tables::Kind::lock ? row_at(committed, key) : nullptr;
    if (lock == nullptr) continue;
    if (const auto holder = tables::LockView(*lock).holder()) ids.insert(*holder);
  }
  for (const wire::Command& command : committed.record.commands) {
    std::ranges::copy(subjects_of(command), std::inserter(ids, ids.end()));
  }
  return ids;
}

// Of the latest generation.
std::uint32_t first_commands_of(const std::vector<InvocationState>& states) {
  const auto first = std::ranges::find_if(states, [&](const InvocationState& state) {
    return state.generation == states.back().generation && state.commands > 0;
  });
  return first == states.end() ? 1 : first->commands;
}

Stage stage_of(const tables::InvocationRow& row, bool waits_for_lock) {
  if (std::holds_alternative<tables::Scheduled>(row.status)) return Stage::scheduled;
  if (std::holds_alternative<tables::Suspended>(row.status)) return Stage::suspended;
  if (std::holds_alternative<tables::Paused>(row.status)) return Stage::paused;
  const bool waits_for_first_slot = row.flow && !row.flow->has_started;
  return waits_for_lock || waits_for_first_slot ? Stage::queued : Stage::running;
}

std::uint64_t payload_hash(std::string_view payload) { return hash64(payload) | 1; }

}  // namespace

Timeline::Timeline(Universe& universe, Replicas& replicas)
    : universe_(universe), replicas_(replicas) {
  replicas.on_committed([this](const CommittedRecord& committed) { follow(committed); });
}

// --- following the log ---------------------------------------------------------------------------

void Timeline::follow_import(const CommittedRecord& committed) {
  WallTime latest;
  for (const auto& [number, partition] : partitions_) latest = std::max(latest, partition.latest);
  if (committed.replaces_partitions()) {
    partitions_.clear();
    deliveries_ = {};
  }
  Partition& partition =
      partitions_[committed.partition] = {.rows = &committed.rows, .latest = latest};
  for (const auto& [key, row] : tables::rows_of_kind(committed.rows, tables::Kind::live))
    partition.live.insert(tables::id_in_live(key));
}

void Timeline::follow(const CommittedRecord& committed) {
  if (committed.is_import) return follow_import(committed);
  Partition& partition = partitions_[committed.partition];
  partition.rows = &committed.rows;
  partition.latest = std::max(partition.latest, committed.record.at);
  if (const std::string broken = deliveries_.broken_by(committed); !broken.empty()) {
    return fail("record-counts-once", committed, broken);
  }
  std::map<Id, InvocationState> before;
  for (const Id& id : touched_by(committed)) before[id] = invocations_[id].states.back();
  follow_changes(committed);
  for (const auto& [id, state] : before) follow_rows(committed, id);
  for (const auto& [id, state] : before) {
    const std::vector<InvocationState>& states = invocations_[id].states;
    const InvocationState& after = states.back();
    const std::string broken = broken_lifecycle_rule({.id = id,
                                                      .before = state,
                                                      .after = after,
                                                      .committed = committed,
                                                      .latest = partition.latest,
                                                      .first_commands = first_commands_of(states)});
    if (!broken.empty()) return fail("invocation-lifecycle", committed, id.text() + " " + broken);
    const bool left_queue =
        state.waits_for_lock() && (after.stage == Stage::running || after.waits_for_slot);
    if (left_queue) check_turn(committed, id, state.entered);
  }
  if (committed.changes.verdict != processor::Verdict::applied ||
      !std::holds_alternative<wire::RequestProducer>(committed.record.producer)) {
    return;
  }
  for (const wire::Command& command : committed.record.commands) {
    for (const Id& id : subjects_of(command)) {
      invocations_[id].requests[std::string(name_of(command))].push_back(universe_.loop.now());
    }
  }
}

void Timeline::follow_changes(const CommittedRecord& committed) {
  // The rows show a generation that this record began only after all of its changes.
  const auto begin_if_needed = [&](Invocation& invocation) {
    if (invocation.states.back().is_live()) return;
    invocation.generations.emplace_back();
    invocation.states.push_back({.since = universe_.loop.now(),
                                 .lsn = committed.lsn,
                                 .entered = committed.lsn,
                                 .stage = Stage::running,
                                 .generation = invocation.generations.size()});
  };
  for (const processor::Change& change : committed.changes.list) {
    if (const auto* stored = std::get_if<processor::Stored>(&change)) {
      Invocation& invocation = invocations_[stored->id];
      begin_if_needed(invocation);
      Generation& generation = invocation.generations.back();
      generation.journal.resize(stored->first);
      std::string_view frames = stored->frames;
      while (auto frame = wire::next_frame(frames)) {
        // The row of a large Output is gone only if the invocation has ended, and is not replayed.
        const auto number = tables::referenced_payload(*frame);
        const std::string* payload =
            number ? row_at(committed, tables::payload_key(*number)) : nullptr;
        std::string buffer;
        if (payload != nullptr) frame->payload = tables::payload_in_row(*payload, buffer).value();
        generation.journal.push_back({frame->header.type, payload_hash(frame->payload)});
        if (wire::is_command(frame->header.type)) ++generation.commands;
      }
    } else if (const auto* completed = std::get_if<processor::Completed>(&change)) {
      Invocation& invocation = invocations_[completed->id];
      begin_if_needed(invocation);
      InvocationState state = invocation.states.back();
      state.since = universe_.loop.now();
      state.lsn = state.entered = committed.lsn;
      state.stage = Stage::completed;
      state.waits_for_slot = false;
      state.entries = static_cast<std::uint32_t>(invocation.generations.back().journal.size());
      state.kept_until = completed->kept_until;
      state.outcome = completed->outcome;
      invocation.states.push_back(std::move(state));
    }
  }
}

void Timeline::follow_rows(const CommittedRecord& committed, const Id& id) {
  Invocation& invocation = invocations_[id];
  std::set<Id>& live = partitions_[committed.partition].live;
  const InvocationState last = invocation.states.back();
  InvocationState state = {.since = universe_.loop.now(), .lsn = committed.lsn};
  const std::string* bytes = row_at(committed, tables::live_key(id));
  if (bytes == nullptr) {
    live.erase(id);
    const bool is_kept = row_at(committed, tables::ended_key(id)) != nullptr;
    if (last.stage == Stage::absent || (last.stage == Stage::completed && is_kept)) return;
    invocation.states.push_back(state);
    return;
  }
  const auto row = wire::decode<tables::InvocationRow>(*bytes);
  if (!row) return fail("invocation-lifecycle", committed, id.text() + " has an unreadable row");
  live.insert(id);
  if (!last.is_live()) invocation.generations.emplace_back();
  Generation& generation = invocation.generations.back();
  generation.journal.resize(row->journal.entries);
  generation.commands = row->journal.commands;
  invocation.service = row->target.service;
  const bool is_exclusive = row->target.handler_type == wire::HandlerType::exclusive;
  invocation.lock = is_exclusive ? tables::lock_key(tables::object_of(id, row->target)).str() : "";
  if (is_exclusive)
    invocation.held_queue =
        tables::held_queue_key(tables::object_of(id, row->target), row->target.limit_key).str();
  const std::string* lock = row_at(committed, invocation.lock);
  const bool holds_lock = lock != nullptr && tables::LockView(*lock).held_by(id);
  state.stage = stage_of(*row, is_exclusive && !holds_lock);
  state.waits_for_slot = std::holds_alternative<tables::Active>(row->status) && row->flow &&
                         row->flow->stage != tables::FlowStage::running;
  const bool got_slot = last.waits_for_slot && state.may_have_attempt();
  state.entered = state.stage == last.stage && !got_slot ? last.entered : committed.lsn;
  state.generation = invocation.generations.size();
  state.entries = row->journal.entries;
  state.commands = row->journal.commands;
  state.retention = std::max(row->retention.completion, row->retention.journal);
  state.failure_retention = std::max(state.retention, row->retention.failure);
  state.is_kept_unbegun = row->repair.has_value() || row->retention.failure.count() > 0;
  state.fences_attempts = row->born != Lsn();
  if (const auto* scheduled = std::get_if<tables::Scheduled>(&row->status)) {
    state.due = scheduled->due;
  }
  // One record may queue an invocation and then end the holder of its lock.
  if (!last.is_live() && holds_lock && row->times.queued != WallTime()) {
    invocation.states.push_back(state);
    invocation.states.back().stage = Stage::queued;
  }
  invocation.states.push_back(state);
}

void Timeline::check_turn(const CommittedRecord& committed, const Id& id, Lsn queued_at) {
  for (const Id& other : partitions_[committed.partition].live) {
    const Invocation& waiting = invocations_[other];
    const InvocationState& state = waiting.states.back();
    if (!state.waits_for_lock() || state.entered >= queued_at) continue;
    if (waiting.lock != invocations_[id].lock) continue;
    // A held queue lets others pass. The reference model checks the order within it.
    if (row_at(committed, waiting.held_queue) != nullptr) continue;
    fail("invocation-lifecycle", committed,
         fmt::format("{} got its object before {}, which was queued earlier", id.text(),
                     other.text()));
  }
}

// --- queries -------------------------------------------------------------------------------------

std::span<const InvocationState> Timeline::states_since(const Id& id, Nanos from) const {
  const auto found = invocations_.find(id);
  if (found == invocations_.end()) return {&absent_, 1};
  const std::vector<InvocationState>& states = found->second.states;
  const auto first = std::ranges::lower_bound(states, from, {}, &InvocationState::since);
  return {first == states.begin() ? first : first - 1, states.end()};
}

const InvocationState& Timeline::state_at(const Id& id, Lsn applied) const {
  const std::span<const InvocationState> states = states_since(id, 0);
  return *(std::ranges::upper_bound(states, applied, {}, &InvocationState::lsn) - 1);
}

std::vector<Timeline::Id> Timeline::all_of(std::string_view service) const {
  std::vector<Id> ids;
  for (const auto& [id, invocation] : invocations_) {
    if (invocation.service == service) ids.push_back(id);
  }
  return ids;
}

std::span<const Nanos> Timeline::requests(const Id& id, std::string_view command) const {
  const auto invocation = invocations_.find(id);
  if (invocation == invocations_.end()) return {};
  const auto found = invocation->second.requests.find(command);
  if (found == invocation->second.requests.end()) return {};
  return found->second;
}

std::string Timeline::overdue(WallTime due_before) const {
  const tables::KeyRange timers = tables::all_of(tables::Kind::timer);
  for (const auto& [number, partition] : partitions_) {
    if (partition.rows == nullptr) continue;
    const auto first = partition.rows->lower_bound(timers.from);
    if (first == partition.rows->end() || first->first >= timers.to) continue;
    const tables::Timer timer = tables::timer_in(first->first);
    if (timer.due < due_before) return "a timer of " + timer.id.text() + " is due but never fired";
  }
  return deliveries_.undelivered();
}

// --- what handlers are told ----------------------------------------------------------------------

std::span<const Timeline::Generation> Timeline::generations_of(std::string_view invocation) const {
  const auto id = Id::from_text(invocation);
  const auto found = id ? invocations_.find(*id) : invocations_.end();
  if (found == invocations_.end()) return {};
  return found->second.generations;
}

void Timeline::replayed(std::string_view invocation, std::string_view frames) {
  const auto begins_with_replay = [frames](const Generation& generation) {
    std::string_view rest = frames;
    for (const Entry& entry : generation.journal) {
      const auto frame = wire::next_frame(rest);
      if (!frame) break;
      const bool same =
          entry.type == frame->header.type && entry.hash == payload_hash(frame->payload);
      if (entry.hash != 0 && !same) return false;
    }
    return rest.empty();
  };
  if (std::ranges::any_of(generations_of(invocation), begins_with_replay)) return;
  fail_told(invocation, "was given a journal that is not a prefix of the durable one");
}

void Timeline::notified(std::string_view invocation, std::uint32_t replayed, std::uint32_t nth,
                        std::string_view frame) {
  const auto received = wire::next_frame(frame);
  const auto has_it_next = [&](const Generation& generation) {
    std::uint32_t skip = nth;
    for (std::size_t index = replayed; index < generation.journal.size(); ++index) {
      const Entry& entry = generation.journal[index];
      if (!wire::is_notification(entry.type) || skip-- > 0) continue;
      if (!received) return entry.type == wire::MessageType::run_completion;
      return entry.type == received->header.type && entry.hash == payload_hash(received->payload);
    }
    return false;
  };
  if (std::ranges::any_of(generations_of(invocation), has_it_next)) return;
  fail_told(invocation,
            fmt::format("received {} as notification {} after a replay of {} entries, which the "
                        "durable journal does not have there",
                        received ? name_of(received->header.type) : "the result of a run", nth + 1,
                        replayed));
}

void Timeline::acknowledged(std::string_view invocation, std::uint32_t command) {
  const auto has_it = [command](const Generation& generation) {
    return generation.commands > command;
  };
  if (std::ranges::any_of(generations_of(invocation), has_it)) return;
  fail_told(invocation, fmt::format("was told that command {} is stored, but it is not", command));
}

void Timeline::mismatched(std::string_view invocation, std::string_view detail) {
  universe_.loop.report({.check = "journal-mismatch",
                         .subject = "replay",
                         .detail = fmt::format("{}: {}", invocation, detail)});
}

void Timeline::fail(std::string check, const CommittedRecord& committed,
                    const std::string& detail) {
  universe_.loop.report(
      {.check = std::move(check),
       .subject = "partition",
       .detail = fmt::format("partition {}, LSN {}: {}", committed.partition.raw(),
                             committed.lsn.raw(), detail)});
}

void Timeline::fail_told(std::string_view invocation, const std::string& what) {
  universe_.loop.report({.check = "told-is-durable",
                         .subject = "handler",
                         .detail = fmt::format("the handler of {} {}", invocation, what)});
}

}  // namespace perdure::sim
