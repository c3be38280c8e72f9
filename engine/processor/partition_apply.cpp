// A Partition's loop: it fetches the rows that committed records need, and applies the records.
#include <algorithm>
#include <utility>

#include "engine/base/knob.h"
#include "engine/io/admission.h"
#include "engine/io/clock.h"
#include "engine/io/trace.h"
#include "engine/processor/leader.h"
#include "engine/processor/partition.h"
#include "engine/processor/records.h"
#include "engine/wire/compression.h"

namespace perdure::processor {
namespace {

constexpr std::uint64_t dirtier_by = 1 << 20;  // of the log, which is worth telling
constexpr std::size_t likely_running_max = 4096;
// Replay shares its thread with requests of other shards and nodes, which may be starting too.
constexpr std::size_t replayed_per_turn = 64;
// Replay can fill memory faster than checkpoints empty it. It then waits after this many bytes,
// but not for ever, because the checkpoints may be failing.
constexpr std::size_t replayed_between_waits = 128 << 10;
constexpr std::size_t fetched_ahead_max = 16;
constexpr Duration memory_poll = std::chrono::milliseconds(10);
constexpr Duration memory_wait_max = std::chrono::milliseconds(500);

bool empty(const tables::Reads& reads) { return reads.keys.empty() && reads.ranges.empty(); }

// Most invocations begin and end between two checkpoints. Without what they leave in memory, the
// rows of running invocations stay close together, and in the CPU's cache.
void forget_completed(tables::Store& store, const Changes& changes) {
  for (const Change& change : changes.list) {
    const auto* completed = std::get_if<Completed>(&change);
    if (completed == nullptr) continue;
    store.forget_absent(tables::live_key(completed->id));
    store.forget_absent(tables::journal_tail_key(completed->id));
  }
}

// The bytes of a record's payloads that do not count towards the next checkpoint. The limit on the
// log behind a checkpoint bounds the time of a replay, and replay only copies a large payload. It
// therefore counts a sixteenth after its first KiB. Checkpoints would otherwise follow each other
// without a pause, and their syncs would delay those of the log.
std::size_t discounted_bytes(const wire::Record& record) {
  constexpr std::size_t counted_whole = 1 << 10;
  std::size_t beyond = 0;
  for (const wire::Command& command : record.commands) {
    std::size_t size = 0;
    if (const auto* invoke = std::get_if<wire::Invoke>(&command.body)) size = invoke->input.size();
    if (const auto* entry = std::get_if<wire::Entry>(&command.body)) size = entry->payload.size();
    const auto* run = std::get_if<wire::CompleteRun>(&command.body);
    const auto* result = run != nullptr ? std::get_if<wire::Value>(&run->result) : nullptr;
    if (result != nullptr) size = result->content.size();
    beyond += size - std::min(size, counted_whole);
  }
  return beyond / 16 * 15;
}

}  // namespace

void Partition::committed(Lsn last) {
  CHECK(last >= committed_);
  committed_ = last;
  work_.notify_one();
}

void Partition::ended(const Error& why) {
  log_end_ = why;
  work_.notify_one();
}

void Partition::run() {
  while (true) {
    if (!broken_) {
      const auto done = apply_committed();
      release_excess_pins();
      applied_grew_.notify_all();
      if (!done && done.error().code == Code::cancelled) return;
      if (!done) break_down(done.error());
      if (service_failure_ && !broken_) break_down(*service_failure_);
    }
    if (log_end_ && (leader_ || !pending_.empty())) {
      // Before it parks, while the log that ended is the one that is open.
      forget_pending({.code = Code::failed, .detail = "the log was closed: " + log_end_->detail});
      step_down(elsewhere());
      applied_grew_.notify_all();
    }
    const bool more = !broken_ && applied_ < committed_;
    const bool over = log_end_ && (leader_ || !pending_.empty());
    if (more || over) continue;
    running_ = log_ != nullptr;  // A follower needs no such fiber.
    if (!running_) return;
    if (!work_.wait()) return;
  }
}

Result<void> Partition::apply_committed() {
  while (applied_ < committed_) {
    if (!pending_.empty() && pending_.front().lsn == applied_.next()) {
      TRY_VOID(apply_pending());
    } else {
      TRY_VOID(apply_read());
      if (applied_ < committed_) TRY_VOID(wait_for_memory());
      world_.fibers.yield();
    }
  }
  return {};
}

// Records of our own: as they were proposed.
Result<void> Partition::apply_pending() {
  while (!pending_.empty() && pending_.front().lsn <= committed_) {
    Pending& next = pending_.front();
    if (next.bytes >= options_.bounds.payload_bytes_min)
      compressor_.committed(next.bytes, world_.clock.steady() - next.appended);
    TRY_VOID(apply_one(next.lsn, next.record, next.bytes));
    const Pending done = std::move(next);
    pending_bytes_ -= done.bytes;
    pending_.pop_front();
    settle(done);
    changes_.clear();  // They may hold a large result, which an idle partition would keep.
  }
  return {};
}

// Records of others, or of our past: from the log.
Result<void> Partition::apply_read() {
  TRY(records, log_->read(applied_.next(), options_.bounds.replay_bytes));
  if (records.empty()) return fail(Code::corrupt, "the log has lost a committed record");
  return apply_bytes(records);
}

Result<void> Partition::apply_bytes(std::span<const std::pair<Lsn, std::string>> records) {
  // A slice at a time: its records stay in the CPU's cache from decoding to applying.
  std::vector<wire::Record> decoded;
  const std::size_t per_turn = knob("processor.replayed_per_turn", replayed_per_turn);
  decoded.reserve(std::min(records.size(), per_turn));
  while (!records.empty()) {
    decoded.clear();
    std::size_t expanded = 0;
    for (const auto& [lsn, bytes] : records) {
      if (decoded.size() == per_turn || expanded > options_.bounds.replay_bytes) break;
      auto record = wire::decode_from_log(bytes);
      if (!record) {
        return fail(Code::corrupt, "record " + std::to_string(lsn.raw()) +
                                       " cannot be decoded: " + record.error().detail);
      }
      for (const wire::CompressedPayload& payload : record->compressed) expanded += payload.size;
      decoded.push_back(std::move(*record));
    }
    const auto slice = records.first(decoded.size());
    records = records.subspan(slice.size());
    replayed_bytes_ += expanded;
    for (std::size_t i = 0; i < slice.size(); ++i) {
      const auto& [lsn, bytes] = slice[i];
      replayed_bytes_ += bytes.size();
      TRY_VOID(apply_one(lsn, decoded[i],
                         expanded > 0 ? wire::uncompressed_size(bytes) : bytes.size(),
                         std::span(decoded).subspan(i + 1)));
      follow_changes();
      changes_.clear();
    }
    if (!records.empty()) {
      decoded.clear();
      TRY_VOID(wait_for_memory());
      world_.fibers.yield();
    }
  }
  const bool follows = log_ == nullptr && !decoded.empty();
  if (follows) {
    world_.trace.took("processor.follower_lag", world_.clock.wall() - decoded.back().at);
  }
  return {};
}

Result<void> Partition::wait_for_memory() {
  if (replayed_bytes_ < replayed_between_waits) return {};
  replayed_bytes_ = 0;
  const Instant until = world_.fibers.now() + memory_wait_max;
  while (!admits_new_work_ && world_.fibers.now() < until)
    TRY_VOID(world_.fibers.sleep_until(world_.fibers.now() + memory_poll));
  return {};
}

Result<void> Partition::apply_one(Lsn lsn, const wire::Record& record, std::size_t bytes,
                                  std::span<const wire::Record> ahead) {
  CHECK(lsn == applied_.next());
  TRY_VOID(make_ready(record, ahead));
  changes_.clear();
  const std::size_t rows_before = store_.active_bytes();
  Departures::Rows departed;
  changes_.departures = departures_.is_watched() ? &departed : nullptr;
  const Result<void> applied = apply(lsn, record, owner_, store_, changes_);
  if (std::exchange(changes_.departures, nullptr) != nullptr)
    departures_.add(lsn, departed, world_.clock.steady());
  TRY_VOID(applied);
  applied_ = lsn;
  if (!record.commands.empty()) last_change_ = lsn;
  const bool is_first = !dirty_since_;
  const std::uint64_t told = log_bytes_ / dirtier_by;
  const std::size_t discount = std::min(bytes, discounted_bytes(record));
  log_bytes_ += bytes - discount;
  const bool rows_grew =
      discount > 0 && store_.active_bytes() / dirtier_by > rows_before / dirtier_by;
  if (is_first) dirty_since_ = world_.clock.steady();
  if (options_.became_dirty && (is_first || rows_grew || log_bytes_ / dirtier_by > told)) {
    options_.became_dirty();
  }
  const bool read = world_.trace.wants(io::Level::debug);
  world_.trace.event(io::Level::debug, "processor.applied",
                     {{"partition", owner_.partition.raw()},
                      {"lsn", lsn.raw()},
                      {"commands", read ? summary(record) : std::string()}});
  if (options_.witness) tell_witness(record);
  if (observer_) observer_(lsn, record, changes_);
  forget_completed(store_, changes_);
  return {};
}

void Partition::tell_witness(const wire::Record& record) {
  RowsWritten written{.erased = std::move(written_.erased), .rows = {}};
  // A row that was written and is no longer in memory was erased; see Store::forget_absent().
  for (const std::string& key : written_.keys)
    written.rows.emplace_back(key, store_.in_memory(key));
  options_.witness->applied(owner_, applied_, record, written);
  written_ = {};
}

Result<void> Partition::make_ready(const wire::Record& record,
                                   std::span<const wire::Record> ahead) {
  tables::Pins* pins = nullptr;  // the same in each round: another could release what is needed
  while (true) {
    tables::Reads missing;
    missing_for(record, owner_, store_, missing);
    if (empty(missing)) return {};
    for (const wire::Record& later : ahead) missing_for(later, owner_, store_, missing);
    // The loop is about to wait, so the records behind this one share its trip to the disk.
    const bool is_next = !pending_.empty() && &record == &pending_.front().record;
    const std::size_t behind = is_next ? std::min(pending_.size() - 1, fetched_ahead_max) : 0;
    for (std::size_t i = 1; i <= behind; ++i)
      missing_for(pending_[i].record, owner_, store_, missing);
    if (!pins) pins = &window(1 + ahead.size());
    const io::Counted counted(fetching_);
    TRY_VOID(store_.prepare(missing, *pins));
  }
}

// An error is left to the loop, which meets it again.
bool Partition::prefetch(std::vector<wire::Command>& commands) {
  wire::Record record{.at = world_.clock.wall(), .commands = std::move(commands)};
  tables::Reads missing;
  missing_for(record, owner_, store_, missing);
  if (!empty(missing)) (void)make_ready(record);
  commands = std::move(record.commands);
  return !empty(missing);
}

// Rows stay pinned until all records that were on their way when the next window was
// begun are applied.
tables::Pins& Partition::window(std::size_t records) {
  filled_ += records;
  const bool is_full = filled_ > options_.bounds.window_records ||
                       (fill_even_ ? even_ : odd_).bytes() >= options_.bounds.window_bytes;
  if (is_full && applied_ >= other_until_) {
    fill_even_ = !fill_even_;
    (fill_even_ ? even_ : odd_).release();
    filled_ = 0;
    other_until_ = pending_.empty() ? Lsn(applied_.raw() + records - 1) : pending_.back().lsn;
  }
  return fill_even_ ? even_ : odd_;
}

// A window keeps its last rows however large they are. Without this, each partition would hold
// some large rows for as long as it reads nothing else.
void Partition::release_excess_pins() {
  reader_.release_excess();
  if (fetching_ > 0 || !pending_.empty()) return;
  if ((even_.bytes() + odd_.bytes()) / 2 <= options_.bounds.window_bytes) return;
  even_.release();
  odd_.release();
  filled_ = 0;
}

// The record is applied: its changes are told, then whoever proposed it.
void Partition::settle(const Pending& done) {
  if (done.is_call) {
    for (Change& change : changes_.list) {
      if (auto* run = std::get_if<Run>(&change)) run->is_awaited = true;
    }
  }
  follow_changes();
  if (done.about) handlers_.applied(*done.about);
  if (!done.ticket) return;
  CHECK(done.lsn == applied_);  // A request is acknowledged only once it is committed and applied.
  CHECK(done.lsn <= committed_);
  Submitted submitted{.lsn = done.lsn,
                      .began = changes_.began,
                      .duplicate = changes_.verdict == Verdict::duplicate};
  if (changes_.verdict == Verdict::refused) submitted.refused_at = changes_.request_time;
  done.ticket->resolve(submitted);
}

void Partition::follow_changes() {
  for (const Change& change : changes_.list) {
    const auto* leader = std::get_if<LeaderAnnounced>(&change);
    if (leader) return announced(*leader);  // such a record changes nothing else
  }
  if (leader_) return leader_->follow(changes_);
  for (const Change& change : changes_.list) {
    const auto* run = std::get_if<Run>(&change);
    if (run && likely_running_.size() < knob("processor.likely_running_max", likely_running_max))
      likely_running_.insert(run->id);
    if (const auto* stopped = std::get_if<Stopped>(&change)) likely_running_.erase(stopped->id);
  }
}

}  // namespace perdure::processor
