#include "engine/reshard/stream_set.h"

#include <map>
#include <optional>
#include <string>
#include <utility>

#include "engine/base/check.h"

namespace perdure::reshard {
namespace {

constexpr std::size_t cancel_check_bytes = 1 << 20;
constexpr Duration segment_poll = std::chrono::milliseconds(1);
// A disk that cannot create a segment in this time must not keep the node from serving.
constexpr Duration segment_timeout = std::chrono::seconds(30);

// The copy counts as new work, so that it leaves the reserves that a start needs for its seals.
Result<void> wait_for_capacity(wal::Wal& stream, std::size_t bytes, io::Fibers& fibers) {
  std::optional<Instant> deadline;
  while (true) {
    Result<void> admitted = stream.admit(bytes, wal::Admission::ordinary);
    if (admitted || admitted.error().code != Code::retry_later) return admitted;
    if (stream.is_syncing()) {
      TRY_VOID(stream.wait_durable(stream.durable()));
      continue;
    }
    if (!deadline) deadline = fibers.now() + segment_timeout;
    if (fibers.now() >= *deadline) return fail(Code::timed_out, admitted.error().detail);
    TRY_VOID(fibers.sleep_until(fibers.now() + segment_poll));
  }
}

// Disk calls ignore a cancel, and a fast disk never makes the copy wait for anything else.
Result<void> check_not_cancelled(io::Fibers& fibers) {
  if (fibers.park(fibers.now()) != io::Woken::by_cancel) return {};
  return fail(Code::cancelled, "the change of the number of shards was interrupted");
}

// Afterwards the stream's index describes exactly what a recovery would find.
Result<void> stop_and_sync(wal::Wal& stream) {
  stream.stop();
  if (stream.failed()) return stream.wait_durable(stream.head());  // returns the disk's error
  CHECK(!stream.is_syncing());
  if (stream.has_put_off()) return fail(Code::full, "the disk has no space for a trim point");
  return {};
}

IntervalSet records_of(const wal::Wal& stream, const wal::LogletState& state) {
  return stream.held(state.loglet, state.trim_point.next(), state.last);
}

// Yields the records of a stream in about the order of its files. Taking one loglet after the
// other would read the whole stream once for each of them.
class DiskOrder {
 public:
  explicit DiskOrder(const wal::Wal& stream) : stream_(stream) {
    for (const wal::LogletState& state : stream.loglets()) {
      const IntervalSet records = records_of(stream, state);
      for (const auto& [first, last] : records.intervals()) {
        add({.loglet = state.loglet, .next = Offset(first), .last = Offset(last)});
      }
    }
  }

  std::optional<std::pair<LogletId, Offset>> next() {
    if (runs_.empty()) return std::nullopt;
    const Run run = runs_.extract(runs_.begin()).mapped();
    if (run.next < run.last) add({.loglet = run.loglet, .next = run.next.next(), .last = run.last});
    return std::pair(run.loglet, run.next);
  }

 private:
  struct Run {  // of consecutive offsets
    LogletId loglet;
    Offset next, last;
  };

  void add(const Run& run) {
    const wal::Place place = stream_.place_of(run.loglet, run.next);
    const bool is_new = runs_.emplace(wal::position_of(place.segment, place.byte), run).second;
    CHECK(is_new);
  }

  const wal::Wal& stream_;
  std::map<wal::Position, Run> runs_;  // by the position of their next record
};

}  // namespace

Result<StreamSet> StreamSet::open(const Parts& parts, Streams streams) {
  StreamSet set(streams);
  while (set.wals_.size() < streams.count) {
    const auto number = static_cast<std::uint32_t>(streams.first + set.wals_.size());
    TRY(stream, set.open_next(parts));
    TRY_VOID(stop_and_sync(*stream));
    if (parts.check_source) TRY_VOID(parts.check_source(number, *stream));
  }
  return set;
}

Result<StreamSet> StreamSet::copy_of(StreamSet& source, const Parts& parts, Streams streams) {
  StreamSet set(streams);
  Result<void> outcome = set.fill_from(source, parts);
  for (const auto& stream : set.wals_) {
    Result<void> stopped = stop_and_sync(*stream);
    if (outcome) outcome = std::move(stopped);
  }
  TRY_VOID(outcome);
  return set;
}

Result<wal::Wal*> StreamSet::open_next(const Parts& parts) {
  const auto number = static_cast<std::uint32_t>(streams_.first + wals_.size());
  TRY(stream, wal::Wal::open(parts.disk, parts.fibers, parts.trace, parts.options_of(number)));
  return wals_.emplace_back(std::move(stream)).get();
}

Result<void> StreamSet::fill_from(StreamSet& source, const Parts& parts) {
  while (wals_.size() < streams_.count) {
    TRY(stream, open_next(parts));
    CHECK(stream->loglets().empty());
  }
  for (const auto& stream : source.wals_) {
    TRY_VOID(copy_states(*stream, parts.fibers));
    TRY_VOID(copy_records(*stream, parts.fibers));
    parts.trace.event(io::Level::debug, "reshard.stream.copied");
  }
  return {};
}

// A trim to offset 0 makes an empty loglet known. A seal does not keep the records out of a WAL.
Result<void> StreamSet::copy_states(const wal::Wal& source, io::Fibers& fibers) {
  for (const wal::LogletState& state : source.loglets()) {
    wal::Wal& target = home_of(state.loglet);
    TRY_VOID(wait_for_capacity(target, 0, fibers));
    TRY_VOID(target.trim(state.loglet, state.trim_point));
    if (state.sealed) TRY_VOID(target.seal(state.loglet));
  }
  return {};
}

Result<void> StreamSet::copy_records(wal::Wal& source, io::Fibers& fibers) {
  DiskOrder order(source);
  std::size_t unchecked_bytes = 0;
  while (const auto next = order.next()) {
    const auto [loglet, offset] = *next;
    TRY(records, source.read(loglet, offset, offset, 1));
    const std::string& bytes = records.front().bytes;
    wal::Wal& target = home_of(loglet);
    TRY_VOID(wait_for_capacity(target, bytes.size(), fibers));
    TRY_VOID(
        target.append({.loglet = loglet,
                       .offset = offset,
                       .bytes = bytes,
                       .kind = is_metadata(loglet) ? wal::Kind::metadata : wal::Kind::record}));
    unchecked_bytes += bytes.size();
    if (unchecked_bytes < cancel_check_bytes) continue;
    unchecked_bytes = 0;
    TRY_VOID(check_not_cancelled(fibers));
  }
  return {};
}

wal::Wal& StreamSet::home_of(LogletId loglet) const {
  return *wals_.at(streams_.home_of(loglet) - streams_.first);
}

Inventory StreamSet::inventory() const {
  Inventory inventory;
  std::uint32_t number = streams_.first;
  for (const auto& stream : wals_) {
    for (const wal::LogletState& state : stream->loglets()) {
      inventory.push_back(
          {.stream = number, .state = state, .records = records_of(*stream, state)});
    }
    ++number;
  }
  return inventory;
}

std::uint64_t StreamSet::live_bytes() const {
  std::uint64_t bytes = 0;
  for (const auto& stream : wals_) bytes += stream->live_bytes();
  return bytes;
}

}  // namespace perdure::reshard
