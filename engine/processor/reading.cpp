#include "engine/processor/reading.h"

#include <algorithm>
#include <array>
#include <functional>

#include "engine/base/knob.h"
#include "engine/base/match.h"
#include "engine/io/admission.h"
#include "engine/processor/flow_rows.h"
#include "engine/tables/history.h"
#include "engine/tables/lock.h"
#include "engine/tables/scan.h"
#include "engine/wire/journal_steps.h"

namespace perdure::processor {
namespace {

constexpr std::size_t scan_bytes = 256 * 1024;
constexpr std::size_t journal_piece_bytes = 1 << 20;

State state_of(const tables::InvocationRow& row, bool queued) {
  return match(
      row.status, [](const std::monostate&) { return State::absent; },
      [](const tables::Scheduled&) { return State::scheduled; },
      [&](const tables::Active&) {
        return queued || waits_for_first_slot(row) ? State::queued : State::running;
      },
      [](const tables::Suspended&) { return State::suspended; },
      [](const tables::Paused&) { return State::paused; });
}

std::uint32_t count_frames(std::string_view frames) {
  std::uint32_t count = 0;
  while (wire::next_frame(frames)) ++count;
  return count;
}

Result<InvocationStatus> completed_status(tables::Store& store,
                                          const tables::ReadPayload& read_payload,
                                          const wire::InvocationId& id, std::string_view ended_row,
                                          WallTime now) {
  TRY(ended, wire::decode<tables::EndedRow>(ended_row));
  if (ended.kept_until <= now) return InvocationStatus();
  TRY(bytes, store.read(tables::completed_key(tables::bucket_of(ended.kept_until), id)));
  if (!bytes) return InvocationStatus();
  TRY(row, wire::decode<tables::CompletedRow>(*bytes));
  if (row.invocation.output_payload != 0) {
    Result<wire::Outcome> outcome;
    const auto decode = [&](std::string_view payload) {
      outcome = tables::outcome_in_payload(payload);
    };
    TRY(found, read_payload(tables::payload_key(row.invocation.output_payload), decode));
    if (!found) return InvocationStatus();  // it was purged meanwhile
    if (!outcome) return std::unexpected(outcome.error());
    row.invocation.output = std::move(*outcome);
  }
  return InvocationStatus{.state = State::completed,
                          .random_seed = row.invocation.random_seed,
                          .service = std::move(row.invocation.target.service),
                          .handler = std::move(row.invocation.target.handler),
                          .outcome = std::move(row.invocation.output),
                          .kept_until = row.kept_until,
                          .output_type = std::move(row.invocation.output_type),
                          .stacktrace = std::move(row.invocation.stacktrace),
                          .due = tables::due_of(row.invocation),
                          .repair = row.invocation.repair,
                          .invoked_by = row.invocation.invoked_by,
                          .restarted_from = row.invocation.restarted_from};
}

}  // namespace

std::string_view name_of(State state) {
  switch (state) {
    case State::absent: return "absent";
    case State::scheduled: return "scheduled";
    case State::queued: return "queued";
    case State::running: return "running";
    case State::suspended: return "suspended";
    case State::paused: return "paused";
    case State::completed: return "completed";
  }
  return "?";
}

Reader::Reader(tables::Store& store, std::size_t bytes_max)
    : store_(store), bytes_max_(bytes_max), even_(store), odd_(store) {}

void Reader::release_excess() {
  if (fetching_ > 0 || pinned_bytes() / 2 <= bytes_max_) return;
  even_.release();
  odd_.release();
  filled_ = 0;
}

Result<void> Reader::have(const tables::Reads& reads) {
  constexpr std::size_t pin_cost = 256, pins_min = 64;
  const std::size_t affordable = std::clamp(bytes_max_ / pin_cost, pins_min, pins_max);
  const io::Counted counted(fetching_);
  while (!store_.ready(reads)) {
    if (filled_ >= affordable || (fill_even_ ? even_ : odd_).bytes() >= bytes_max_) {
      fill_even_ = !fill_even_;
      (fill_even_ ? even_ : odd_).release();
      filled_ = 0;
    }
    filled_ += reads.keys.size() + reads.ranges.size();
    TRY_VOID(store_.prepare(reads, fill_even_ ? even_ : odd_));
  }
  return {};
}

// Mostly they are in memory, and nothing is allocated to ask.
Result<void> Reader::have_keys(std::span<const std::string_view> keys) {
  if (std::ranges::all_of(keys, [this](std::string_view key) { return store_.ready(key); }))
    return {};
  return have({.keys = {keys.begin(), keys.end()}, .ranges = {}});
}

// Its live row, unless it is absent.  On return nothing was parked since the rows were looked at,
// so they belong together.
Result<State> Reader::live(const wire::InvocationId& id, bool with_journal,
                           tables::InvocationRow& row) {
  const tables::Key own = tables::live_key(id), tail = tables::journal_tail_key(id);
  tables::Key lock;  // of its object, once that is known
  std::array<std::string_view, 3> keys = {own, tail, {}};
  const std::size_t always = with_journal ? 2 : 1;
  for (std::size_t needed = always;; needed = always + 1) {
    TRY_VOID(have_keys(std::span(keys).first(needed)));
    const std::string* bytes = store_.get(own);
    if (!bytes) return State::absent;
    TRY(found, wire::decode<tables::InvocationRow>(*bytes));
    row = std::move(found);
    if (row.target.handler_type != wire::HandlerType::exclusive ||
        !std::holds_alternative<tables::Active>(row.status)) {
      return state_of(row, false);
    }
    lock = tables::lock_key(tables::object_of(id, row.target));
    if (store_.ready(lock)) {
      const std::string* held = store_.get(lock);
      return state_of(row, !held || !tables::LockView(*held).held_by(id));
    }
    keys[always] = lock;
  }
}

Result<bool> Reader::runs(const wire::InvocationId& id) {
  tables::InvocationRow row;
  TRY(state, live(id, false, row));
  return state == State::running && !tables::waits_in_flow(row);
}

bool Reader::is_known_to_live(const wire::InvocationId& id) {
  const tables::Key key = tables::live_key(id);
  return store_.ready(key) && store_.get(key) != nullptr;
}

// A retry in place moves an invocation from the completed rows back to the live ones. So if its
// result is missing, it is absent only if the rows that led there are unchanged.
Result<InvocationStatus> Reader::status(const wire::InvocationId& id, WallTime now) {
  for (std::optional<std::string> followed;;) {
    tables::InvocationRow alive;
    TRY(state, live(id, false, alive));
    if (state != State::absent) {
      return InvocationStatus{.state = state,
                              .random_seed = alive.random_seed,
                              .service = std::move(alive.target.service),
                              .handler = std::move(alive.target.handler),
                              .deployment = alive.deployment,
                              .protocol_version = alive.protocol_version,
                              .due = tables::due_of(alive),
                              .repair = alive.repair};
    }
    const tables::Key own = tables::live_key(id), end = tables::ended_key(id);
    TRY_VOID(have_keys(std::array<std::string_view, 2>{own, end}));
    if (store_.get(own) != nullptr) continue;
    const std::string* const ended = store_.get(end);
    if (ended == nullptr || followed == *ended) return InvocationStatus();
    followed = *ended;
    const auto read = [this](std::string_view key, const tables::UsePayload& use) {
      return read_payload(key, use);
    };
    TRY(completed, completed_status(store_, read, id, *followed, now));
    if (completed.state != State::absent) return std::move(completed);
  }
}

// A payload is not pinned, because it is seldom read twice.
Result<bool> Reader::read_payload(std::string_view key, const tables::UsePayload& use) {
  if (const std::string* payload = store_.in_memory(key)) {
    use(*payload);
    return true;
  }
  TRY(payload, store_.read(key));
  if (payload) use(*payload);
  return payload.has_value();
}

Result<bool> Reader::resolve(std::string& frames) {
  return tables::resolve_references(frames, std::bind_front(&Reader::read_payload, this));
}

// A journal only grows at its end, and the tail keeps its offsets when it becomes a chunk.
Result<std::string> Reader::journal_piece(const wire::InvocationId& id, wire::JournalRest& rest) {
  const auto gone = [] { return fail(Code::not_found, "the invocation is no longer running"); };
  const std::size_t piece_bytes = knob("processor.journal_piece_bytes", journal_piece_bytes);
  const tables::ReadPayload read = std::bind_front(&Reader::read_payload, this);
  std::string frames;
  while (rest.entries > 0 && frames.size() < piece_bytes) {
    const tables::Key own = tables::live_key(id), tail = tables::journal_tail_key(id);
    const tables::Key chunk_key = tables::journal_chunk_key(id, rest.chunk);
    TRY_VOID(have_keys(std::array<std::string_view, 3>{own, tail, chunk_key}));
    const std::string* bytes = store_.get(own);
    if (bytes == nullptr) return gone();
    TRY(row, wire::decode<tables::InvocationRow>(*bytes));
    const bool is_tail = rest.chunk >= row.journal.chunks;
    bytes = store_.get(is_tail ? tail : chunk_key);
    if (row.born != rest.born || bytes == nullptr || bytes->size() < rest.offset) return gone();
    const std::string chunk = bytes->substr(rest.offset);
    if (chunk.empty() && is_tail) return gone();
    std::string_view unread = chunk;
    while (rest.entries > 0 && frames.size() < piece_bytes && !unread.empty()) {
      TRY(found, tables::append_resolved(frames, wire::next_frame(unread).value(), read));
      if (!found) return gone();
      --rest.entries;
    }
    rest.offset += chunk.size() - unread.size();
    if (unread.empty() && !is_tail) rest = {rest.entries, rest.chunk + 1, 0, rest.born};
  }
  return frames;
}

Result<std::string> Reader::chunks(const wire::InvocationId& id) {
  const tables::KeyRange range = tables::journal_range(id);
  std::string frames;
  TRY(scan, store_.scan(range.from, range.to));
  while (true) {
    auto rows = scan->next(knob("processor.read_piece_bytes", scan_bytes));
    if (!rows) return std::unexpected(rows.error());
    if (rows->empty()) return frames;
    for (const auto& [key, chunk] : *rows) frames += chunk;
  }
}

// The tail is read last: as long as it is there, the chunks before it were.
Result<std::string> Reader::kept_journal(const wire::InvocationId& id,
                                         const tables::EndedRow& ended, WallTime now) {
  if (!ended.journal_until || *ended.journal_until <= now) return std::string();
  std::string frames;
  if (ended.chunks > 0) {
    TRY(before, chunks(id));
    frames = std::move(before);
  }
  TRY(tail, store_.read(tables::kept_key(tables::bucket_of(*ended.journal_until), id)));
  if (!tail) return std::string();
  return frames + *tail;
}

Result<std::vector<std::uint64_t>> Reader::entry_times(const wire::InvocationId& id,
                                                       const tables::InvocationRow& row) {
  std::vector<std::uint64_t> all(row.journal.entries);
  const auto add = [&](std::uint32_t entries, std::string_view encoded) {
    const std::vector<WallTime> times = tables::decode_entry_times(encoded, row.times.created);
    if (times.size() > entries || entries > all.size()) return;
    std::ranges::transform(times, all.begin() + entries - std::ssize(times),
                           [](WallTime time) { return time.time_since_epoch().count(); });
  };
  add(row.journal.entries, row.journal.times);
  for (std::uint32_t chunk = 0; chunk < row.journal.chunks; ++chunk) {
    TRY(bytes, store_.read(tables::chunk_times_key(id, chunk)));
    TRY(times, wire::decode<tables::ChunkTimesRow>(bytes.value_or("")));
    add(times.entries, times.times);
  }
  return all;
}

Result<Past> Reader::past(const wire::InvocationId& id, WallTime now) {
  TRY(ended_bytes, store_.read(tables::ended_key(id)));
  if (!ended_bytes)
    return fail(Code::not_found, "the invocation has not completed or is no longer retained");
  TRY(ended, wire::decode<tables::EndedRow>(*ended_bytes));
  if (ended.kept_until <= now) return fail(Code::not_found, "the invocation is no longer retained");
  TRY(bytes, store_.read(tables::completed_key(tables::bucket_of(ended.kept_until), id)));
  if (!bytes) return fail(Code::not_found, "the invocation is no longer retained");
  TRY(row, wire::decode<tables::CompletedRow>(*bytes));
  TRY(frames, kept_journal(id, ended, now));
  tables::InvocationRow& was = row.invocation;
  if (count_frames(frames) != was.journal.entries) frames.clear();  // it went while we looked
  TRY(is_whole, resolve(frames));
  if (!is_whole) frames.clear();
  auto* const failure = std::get_if<wire::Failure>(&was.output);
  TRY(times, failure != nullptr ? entry_times(id, was) : std::vector<std::uint64_t>());
  return Past{.target = std::move(was.target),
              .retention = was.retention,
              .deployment = was.deployment,
              .protocol_version = was.protocol_version,
              .random_seed = was.random_seed,
              .traceparent = std::move(was.traceparent),
              .frames = std::move(frames),
              .labels = std::move(was.labels),
              .is_hook_work = was.is_hook_work,
              .born = was.born,
              .failure = failure != nullptr ? std::optional(std::move(*failure)) : std::nullopt,
              .stacktrace = std::move(was.stacktrace),
              .entry_times = std::move(times)};
}

Result<ObjectFacts> Reader::object_facts(const wire::InvocationId& id, const Past& past) {
  ObjectFacts facts;
  if (past.target.service_type == wire::ServiceType::service) return facts;
  const tables::ObjectName object = tables::object_of(id, past.target);
  const wire::StateUse use = wire::JournalSteps(past.frames).state_use(UINT32_MAX);
  for (const auto& [key, hash] : use.values) {
    TRY(value, store_.read(tables::state_key(object, key)));
    facts.state.push_back({key, value ? std::optional(wire::state_hash(*value)) : std::nullopt});
  }
  if (use.knows_all_keys) {
    const tables::KeyRange range = tables::state_range(object);
    TRY(scan, store_.scan(range.from, range.to));
    for (bool has_more = true; has_more;) {
      TRY(rows, scan->next(scan_bytes));
      for (const auto& [key, value] : rows)
        facts.state_keys += wire::state_hash(tables::state_key_in(key, object));
      has_more = !rows.empty();
    }
  }
  TRY(lock, store_.read(tables::lock_key(object)));
  TRY(held_queue, store_.read(tables::held_queue_key(object, past.target.limit_key)));
  facts.is_locked = lock || held_queue;
  return facts;
}

Result<void> Reader::add_state(const tables::ObjectName& object, std::uint64_t bytes_max,
                               Replay& replay) {
  return add_all_state(object, {.bytes_max = bytes_max}, replay);
}

// As much as fits.  More than that is not kept in memory, nor read to its end.
Result<void> Reader::add_all_state(const tables::ObjectName& object,
                                   const wire::StateSelection& selection, Replay& replay) {
  const std::uint64_t bytes_max = selection.bytes_max;
  if (bytes_max == 0) return {};
  const tables::KeyRange range = tables::state_range(object);
  replay.state_is_partial = false;
  std::uint64_t bytes = 0;
  std::vector<wire::StateView> entries;
  bool encodes = false;
  const auto add = [&](std::string_view key, const std::string& value) {
    const std::string_view name = tables::state_key_in(key, object);
    bytes += name.size() + value.size();
    replay.state_is_partial = bytes > bytes_max;
    if (replay.state_is_partial) return false;
    if (encodes) {
      entries.push_back({.key = name, .value = value});
    } else {
      replay.state.push_back({.key = std::string(name), .value = value});
    }
    return true;
  };
  const Result<void> whole = have({.keys = {}, .ranges = {range}, .range_bytes_max = bytes_max});
  if (!whole && whole.error().code != Code::invalid) return whole;
  if (whole) {
    encodes = selection.may_encode;  // The views stay valid, because nothing parks from here on.
    store_.visit(range.from, range.to, add);
    if (!entries.empty()) wire::encode_state(replay, entries);
    return {};
  }
  TRY(scan, store_.scan(range.from, range.to));
  while (true) {
    auto rows = scan->next(knob("processor.read_piece_bytes", scan_bytes));
    if (!rows) return std::unexpected(rows.error());
    if (rows->empty()) return {};
    for (const auto& [key, value] : *rows) {
      if (!add(key, value)) return {};
    }
  }
}

// Listed keys are point reads, so the size of the object's other state does not matter.
Result<void> Reader::add_selected_state(const tables::ObjectName& object,
                                        const wire::StateSelection& selection, Replay& replay) {
  if (!selection.keys) return add_all_state(object, selection, replay);
  std::uint64_t bytes = 0;
  for (const std::string& name : *selection.keys) {
    const tables::Key key = tables::state_key(object, name);
    TRY_VOID(have_keys(std::array<std::string_view, 1>{key}));
    const std::string* value = store_.get(key);
    if (value == nullptr) continue;
    bytes += name.size() + value->size();
    if (bytes > selection.bytes_max) break;
    replay.state.push_back({.key = name, .value = *value});
  }
  return {};
}

Result<Replay> Reader::replay(const wire::InvocationId& id, std::uint64_t state_bytes_max) {
  return replay(id,
                [=](const Replay&) { return wire::StateSelection{.bytes_max = state_bytes_max}; });
}

Result<Replay> Reader::replay(const wire::InvocationId& id, const wire::SelectState& select) {
  return replay(id, select, nullptr);
}

Result<Replay> Reader::replay(const wire::InvocationId& id, const wire::SelectState& select,
                              const Admit& admit) {
  TRY(replay, replay_beginning(id, select, admit));
  while (replay.rest.entries > 0) {
    TRY(piece, journal_piece(id, replay.rest));
    replay.frames += piece;
  }
  return std::move(replay);
}

Result<Replay> Reader::replay_beginning(const wire::InvocationId& id,
                                        const wire::SelectState& select, const Admit& admit) {
  tables::InvocationRow row;
  TRY(state, live(id, true, row));
  if (state != State::running || tables::waits_in_flow(row))
    return fail(Code::not_found, "the invocation is not running");
  if (admit && !admit(row)) return fail(Code::conflict, "the invocation needs a slot");
  Replay replay;
  replay.id = id;
  replay.has_slot = row.flow.has_value();
  replay.entries = row.journal.entries;
  if (row.journal.chunks == 0 && row.journal.payloads.empty()) {  // live() has made the tail ready
    if (const std::string* tail = store_.get(tables::journal_tail_key(id))) replay.frames = *tail;
  } else {
    replay.rest = {.entries = replay.entries, .born = row.born};
    TRY(frames, journal_piece(id, replay.rest));
    replay.frames = std::move(frames);
  }
  replay.target = std::move(row.target);
  replay.deployment = row.deployment;
  replay.protocol_version = row.protocol_version;
  replay.random_seed = row.random_seed;
  replay.idempotency_key = std::move(row.idempotency_key);
  replay.traceparent = std::move(row.traceparent);
  if (replay.target.service_type != wire::ServiceType::service) {
    TRY_VOID(add_selected_state(tables::object_of(id, replay.target), select(replay), replay));
  }
  return replay;
}

}  // namespace perdure::processor
