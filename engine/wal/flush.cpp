// The flusher: takes the oldest batch, writes and syncs it, tells who waits.
#include <algorithm>
#include <span>
#include <utility>
#include <vector>

#include "engine/base/check.h"
#include "engine/base/probe.h"
#include "engine/wal/wal.h"

namespace perdure::wal {
namespace {

constexpr std::uint32_t zeroed_page_bytes = 4096;
// A batch of this size costs more than the update of the file's metadata that zeros would save.
constexpr std::uint32_t unzeroed_batch_bytes = 16 << 10;
// One write of zeros serves at least this many batches, and the next batch waits for it.
constexpr std::uint32_t batches_per_zeroing = 32;
constexpr std::uint32_t zeroed_bytes_min = 64 << 10;
// From here on, a sync takes much longer than a handler needs for its next step.
constexpr Duration slow_sync = std::chrono::milliseconds(4);
constexpr std::uint32_t zeroed_bytes_min_if_slow = 1 << 20;
// The time of a larger batch depends on its size, and pausing before one would waste bandwidth.
constexpr std::uint32_t small_batch_bytes = 256 << 10;

}  // namespace

void Wal::flush_forever() {
  while (true) {
    while (batches_.empty()) {
      if (stopping_) return;
      if (!work_.wait() && !stopping_) return;
    }
    if (fastest_sync_ >= slow_sync) await_follow_ups();
    // What this turn still appends goes along.
    if (!trace_.rarely("wal.flush_early")) fibers_.turn_end();
    if (auto flushed = flush_one(); !flushed) return fail_safe(flushed.error());
  }
}

// Most records are followed by another within a millisecond of their commit: the handler's next
// step, or the client's next request. That would just miss the next batch, and so wait for two
// syncs. The batch therefore stays open while records keep coming, until each record of the last
// one has had its follow-up, and for at most a quarter of a sync.
void Wal::await_follow_ups() {
  const Instant end = synced_at_ + fastest_sync_ / 4;
  while (!stopping_ && records_appended_ < records_expected_ && batches_.size() == 1 &&
         unsynced_bytes_ < small_batch_bytes && fibers_.now() < end) {
    PROBE("wal.batch_awaits_follow_ups");
    if (!work_.wait(std::min(end, fibers_.now() + fastest_sync_ / 8))) return;
  }
}

// The estimate falls at once and rises slowly, so that a few slow syncs do not count.
void Wal::note_sync(Duration took, std::uint32_t bytes, std::uint64_t records) {
  synced_at_ = fibers_.now();
  records_expected_ = records_appended_ + records;
  if (bytes < small_batch_bytes)
    fastest_sync_ = std::min(took, fastest_sync_ + fastest_sync_ / 8 + slow_sync / 32);
}

Result<void> Wal::flush_one() {
  if (!batches_.front().closed) close_batch(batches_.front());
  const Position begin = batches_.front().begin;
  const std::uint32_t from = byte_of(begin);
  const std::uint32_t used = batches_.front().end - from;
  const std::uint32_t padding = batches_.front().padding;
  const std::uint32_t size = round_up(batches_.front().end + padding, sector_bytes) - from;
  std::byte* const bytes = memory_.find(begin, size);
  CHECK(bytes != nullptr);
  std::uint64_t frames = 0, records = 0;
  for (std::uint32_t at = 0; at < used; at += frame_bytes(length_of(bytes + at)), ++frames) {
    put_checks(bytes + at, seed_at(options_.stream_id, begin + at));
    if (kind_of(bytes + at) == Kind::record) ++records;
  }
  if (padding > 0) put_checks(bytes + used, seed_at(options_.stream_id, begin + used));

  Segment* const segment = segments_.find(segment_of(begin));
  CHECK(segment != nullptr);
  CHECK(begin >= durable_);  // No acknowledged byte is written again.
  CHECK(from + size <= segment->capacity);
  // From here on others append; the front batch stays where and as it is.
  const Instant begun = fibers_.now();
  TRY_VOID(write(*segment, from, std::span(bytes, size)));
  trace_.took("wal.sync", fibers_.now() - begun);
  note_sync(fibers_.now() - begun, size, records);

  CHECK(batches_.front().begin == begin);
  CHECK(batches_.front().end == from + used);
  CHECK(unsynced_bytes_ >= used);
  const bool crossed = segment_of(durable_) != segment_of(begin);
  durable_ = begin + size;
  unsynced_bytes_ -= used;
  std::vector<Touched> touched = std::move(batches_.front().touched);
  batches_.pop_front();
  memory_.evict(durable_);
  moving_frames_.erase(moving_frames_.begin(), moving_frames_.lower_bound(durable_));
  trace_.count("wal.syncs");
  trace_.count("wal.frames", frames);
  trace_.count("wal.bytes", size);

  tell(touched);
  touched.clear();
  touched_unused_ = std::move(touched);
  if (waiting_ > 0) durable_grew_.notify_all();
  if (crossed) house_.notify_all();  // what was the current segment may be retired now
  if (live_bytes() >= options_.segment_bytes) want_whole_segments();
  segment->written = std::max(segment->written, from + size);
  return zero_ahead(size);
}

Result<void> Wal::write(Segment& segment, std::uint32_t at, std::span<const std::byte> bytes) {
  write_begun_ = fibers_.now();
  Result<void> written = segment.file->write_and_sync(at, bytes);
  write_begun_.reset();
  return written;
}

Duration Wal::write_age() const {
  const Instant now = fibers_.now();
  return now - std::min(write_begun_.value_or(now), segment_awaited_since_.value_or(now));
}

// The first write to an allocated block also changes the file's metadata, which makes the sync of
// a small batch much slower. Zeros ahead of the log pay that cost once for many batches. Only the
// flusher writes to a segment in use, so the zeros cannot overtake a batch.
Result<void> Wal::zero_ahead(std::uint32_t batch_bytes) {
  if (batch_bytes >= unzeroed_batch_bytes || stopping_) return {};
  if (segment_of(durable_) != segment_of(head_)) return {};
  Segment& segment = segments_.current();
  if (segment.written >= byte_of(durable_) + 2 * batch_bytes) return {};
  // A torn write must not reach a page that holds an acknowledged frame.
  const std::uint32_t from = round_up(segment.written, zeroed_page_bytes);
  const std::uint32_t limit = segment.capacity - end_room_bytes();  // It spares the head's copy.
  if (from >= limit) return {};
  CHECK(from >= byte_of(durable_));
  const std::uint32_t wanted =
      std::max(batches_per_zeroing * batch_bytes,
               fastest_sync_ >= slow_sync ? zeroed_bytes_min_if_slow : zeroed_bytes_min);
  const std::uint32_t length = std::min(wanted, limit - from);
  const std::vector<Sector> zeros(round_up(length, sector_bytes) / sector_bytes);
  TRY_VOID(write(segment, from, std::as_bytes(std::span(zeros)).first(length)));
  segment.written = from + length;
  return {};
}

void Wal::tell(const std::vector<Touched>& touched) {
  for (const Touched& t : touched) {
    const auto found = listeners_.find(t.loglet);  // a listener may unlisten another
    if (found != listeners_.end()) found->second->durable(t.loglet, t.last);
  }
}

// The bytes are in doubt for ever (io/disk.h): nothing after them may be acknowledged.
void Wal::fail_safe(const Error& why) {
  failure_ = Error{Code::failed, "disk error in the write-ahead log: " + why.detail};
  trace_.event(io::Level::error, "wal.failed", {{"folder", options_.folder}, {"why", why.detail}});
  std::vector<LogletId> listening;
  for (const auto& [loglet, listener] : listeners_) listening.push_back(loglet);
  for (const LogletId loglet : listening) {
    const auto found = listeners_.find(loglet);
    if (found != listeners_.end()) found->second->failed(*failure_);
  }
  durable_grew_.notify_all();
  house_.notify_all();
}

}  // namespace perdure::wal
