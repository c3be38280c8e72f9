// The housekeeper: keeps one segment ready, retires those that nobody wants, and moves
// the few frames that keep a file alive to the front of the stream.
#include <algorithm>
#include <utility>
#include <vector>

#include "engine/base/check.h"
#include "engine/base/probe.h"
#include "engine/wal/wal.h"

namespace perdure::wal {
namespace {

// Retired files are kept for reuse only while the disk has space for this many whole segments.
constexpr std::uint64_t free_segments_for_surplus = 4;

}  // namespace

void Wal::rest_after_opening() {
  constexpr Duration look_again = std::chrono::milliseconds(20);
  const Instant rested = fibers_.now() + options_.rest_after_open;
  const auto roomy = [this] { return bytes_left(0) > segments_.current().capacity / 2; };
  while (!stopping_ && fibers_.now() < rested && roomy() && whole_until_ <= fibers_.now()) {
    if (!fibers_.sleep_until(std::min(rested, fibers_.now() + look_again))) return;
  }
}

void Wal::keep_house_forever() {
  rest_after_opening();
  prepare_pause_ = options_.retry_prepare;
  while (!stopping_ && !failure_) {
    const auto before = std::pair(segments_.at(0).number, segments_.current().number);
    is_keeping_house_ = true;
    // A full disk is freed a file at a time, and a move ends when it needs the next segment.
    const bool went_well =
        keep_house() || before != std::pair(segments_.at(0).number, segments_.current().number);
    is_keeping_house_ = false;
    segment_awaited_since_.reset();
    Instant again = next_spare_expiry();
    if (!went_well) {
      again = fibers_.now() + prepare_pause_;
      prepare_pause_ = std::min(2 * prepare_pause_, options_.retry_prepare_max);
    }
    if (stopping_ || failure_ || house_has_work(went_well)) continue;
    auto woken = house_.wait(again);
    if (!woken && woken.error().code == Code::cancelled) return;
  }
}

// Nothing parks between this look and the wait that follows, so no wake is lost.
bool Wal::house_has_work(bool went_well) const {
  return went_well && (may_retire_oldest() || worth_moving() || !next_is_ready());
}

// A spare that is larger than new segments expires only when the burst is over.
Instant Wal::next_spare_expiry() const {
  const Instant expiry = segments_.next_expiry(next_capacity()).value_or(io::never);
  return whole_until_ > fibers_.now() ? std::min(expiry, whole_until_) : expiry;
}

Result<void> Wal::keep_house() {
  // One retirement provides a file to recycle. Appends may be waiting for it, so the others follow.
  while (may_retire_oldest()) {
    TRY_VOID(retire_oldest());
    if (!no_next_ && !next_is_ready()) break;
  }
  const Result<void> prepared = prepare_next();
  if (!prepared && !is_full()) return prepared;
  // In an idle log, no further trim would make the postponed ones durable.
  if (has_put_off_ && !is_full() && !failure_ && !stopping_ &&
      admit(bytes_to_tell(), Admission::finishing))
    tell_what_was_put_off();
  if (worth_rolling()) begin_next();
  // Without room above all: a few frames may keep the file that is wanted.
  if (worth_moving()) TRY_VOID(move_survivors());
  while (may_retire_oldest() && (no_next_ || next_is_ready())) TRY_VOID(retire_oldest());
  if (next_spare_expiry() <= fibers_.now()) TRY_VOID(segments_.remove_expired(next_capacity()));
  return prepared;
}

// --- a segment stands ready ---

Result<void> Wal::prepare_next() {
  if (next_is_ready()) {
    note_next_ready();  // A smaller one may have become enough.
    return {};
  }
  // The log counts as full while no whole segment fits, so that checkpoints start in time.
  if (!wants_whole_segments() && !segments_.check_space(options_.segment_bytes)) {
    want_whole_segments();
  }
  auto prepared = segments_.prepare(next_capacity());
  if (prepared) {
    if (!next_is_ready()) return {};  // a smaller one that stood by
    note_next_ready();
    prepare_pause_ = options_.retry_prepare;
    return {};
  }
  no_whole_one(prepared.error());
  if (is_full() && !segments_.has_ready()) TRY_VOID(prepare_smaller());
  return prepared;
}

void Wal::note_next_ready() {
  if (no_next_) trace_.event(io::Level::info, "wal.room_again", {{"folder", options_.folder}});
  no_next_.reset();
  segment_awaited_since_.reset();
}

void Wal::no_whole_one(const Error& why) {
  const bool was_full = is_full(), news = !no_next_ || no_next_->code != why.code;
  no_next_ = why;
  segments_.end_condemnation();  // A file that is deleted now may not be replaced.
  if (news) {
    trace_.event(io::Level::warn, "wal.no_room",
                 {{"folder", options_.folder}, {"why", why.detail}});
  }
  if (is_full() && !was_full && options_.became_full) options_.became_full();
}

// Work goes on in it while the disk is looked at; a record that is too large for it waits.
Result<void> Wal::prepare_smaller() {
  TRY_VOID(segments_.prepare(options_.first_segment_bytes));
  prepare_pause_ = options_.retry_prepare;
  trace_.event(io::Level::info, "wal.smaller_segment",
               {{"folder", options_.folder}, {"bytes", segments_.next_ready().capacity}});
  return {};
}

// --- a segment goes ---

// Its seals, trims and tails are told again by the roster of the segment after it, so
// that roster has to be durable.
bool Wal::oldest_is_dead() const {
  if (segments_.in_use() < 2 || segments_.at(0).readers > 0) return false;
  return loglets_.live_in(segments_.at(0).number).frames == 0 &&
         durable_ > position_of(segments_.at(1).number, segment_head_bytes);
}

// Recovery would take the file for lost while the last roster names it as needed.
bool Wal::retirement_needs_roster() const {
  return has_put_off_ || oldest_needed_ == segments_.at(0).number;
}

// What made it dead (a trim, a copy elsewhere) must be durable before it is gone.
Result<void> Wal::retire_oldest() {
  // Trims come in bursts. A file that is deleted now would have to be allocated again soon.
  std::optional<Instant> surplus_until;
  if (!no_next_ && !is_tight_ &&
      segments_.check_space(free_segments_for_surplus * options_.segment_bytes)) {
    surplus_until = fibers_.now() + options_.burst_memory;
  }
  if (!may_retire_oldest()) return {};  // the check above parks
  if (retirement_needs_roster()) tell_what_was_put_off();
  TRY_VOID(wait_durable(freed_at_));
  const std::uint32_t number = segments_.at(0).number;
  CHECK(loglets_.live_in(number).frames == 0);
  CHECK(oldest_needed_ != number);
  CHECK(durable_ > position_of(segments_.at(1).number, segment_head_bytes));
  TRY_VOID(segments_.retire_oldest(surplus_until));
  trace_.event(io::Level::debug, "wal.segment.retired", {{"number", number}});
  return {};
}

bool Wal::refuses_work() const { return is_full() && !admit(0, Admission::ordinary); }

// The only one that is in use is used up, so nothing can go before the next is begun.
bool Wal::worth_rolling() const {
  return refuses_work() && segments_.in_use() == 1 && segments_.has_ready() &&
         byte_of(head_) > segments_.at(0).capacity / 2;
}

void Wal::begin_next() {
  roll();
  tell_all();
}

// At most a quarter of what is on disk is wanted: then moving costs less than it frees.  A full
// disk is worth twice as much, and while there is room for it: before work is refused.
bool Wal::worth_moving() const {
  const bool is_oversized = is_tight_ && segments_.at(0).capacity > tight_capacity();
  if (segments_.in_use() < (refuses_work() || is_oversized ? 2 : 4)) return false;
  if (loglets_.live_in(segments_.at(0).number).frames == 0) return false;
  std::uint64_t capacity = 0;
  for (std::size_t i = 0; i < segments_.in_use(); ++i) capacity += segments_.at(i).capacity;
  const std::uint64_t live_max = capacity / (is_full() || is_disk_full_ ? 2 : 4);
  return loglets_.live().bytes <= live_max || oldest_are_nearly_dead();
}

// A start reads every file in use. A few frames of an idle partition or of the metadata must not
// keep many files, however much is live in later ones.
bool Wal::oldest_are_nearly_dead() const {
  constexpr std::size_t segments_max = 16, newest_left_out = 2;
  constexpr std::uint64_t freed_per_moved_byte = 16;
  std::uint64_t live = 0, capacity = 0;
  for (std::size_t i = 0; i < segments_max && i + newest_left_out < segments_.in_use(); ++i) {
    live += loglets_.live_in(segments_.at(i).number).bytes;
    capacity += segments_.at(i).capacity;
    // The oldest file alone is nearly dead whenever trims are about to reach its end.
    if (i > 0 && live * freed_per_moved_byte <= capacity) return true;
  }
  return false;
}

// On a full disk all that is left of a file must find a place, or moving a part only takes room.
Result<void> Wal::move_survivors() {
  PROBE("wal.survivors_moved");
  const std::uint32_t oldest = segments_.at(0).number;
  if (is_full()) {
    const std::uint32_t wanted = bytes_to_move(oldest);
    const auto fits = [&] { return bytes_left(wanted) >= wanted + held_back(Admission::freeing); };
    // Otherwise a few frames would keep every later file, and the disk would stay full for ever.
    const std::uint32_t small = options_.first_segment_bytes;
    const bool are_few = !segments_.has_ready() && wanted <= small / 2;
    const bool frees_most = loglets_.live().bytes * 4 <= segments_.bytes();
    if (!fits() && (are_few || frees_most)) {
      PROBE("wal.survivors_need_the_reserve");
      const std::uint32_t capacity = (wanted + small / 2 + small - 1) / small * small;
      const Result<void> made = segments_.prepare_from_reserve(capacity);
      if (!made && made.error().code == Code::full && frees_most)
        (void)segments_.prepare_in_exchange_for_oldest(capacity);
    }
    if (!fits()) return no_room();
    moving_ = oldest;
  }
  auto moved = move_each(oldest);
  moving_.reset();
  return moved;
}

// A read ends the batch that gathers, and each batch is padded. So a whole batch is read first.
Result<void> Wal::move_each(std::uint32_t segment) {
  std::vector<Survivor> batch;
  std::size_t bytes = 0;
  const auto move_batch = [&]() -> Result<void> {
    for (const Survivor& survivor : std::exchange(batch, {})) TRY_VOID(move_one(survivor));
    bytes = 0;
    return {};
  };
  for (const Loglets::Found& found : loglets_.found_in(segment)) {
    if (loglets_.place_of(found.loglet, found.offset) != found.place) continue;
    TRY(frame, fetch(found.place));
    batch.push_back({.found = found, .kind = frame.kind, .bytes = std::string(frame.bytes)});
    bytes += frame_bytes(found.place.length);
    if (bytes >= options_.batch_bytes_max) TRY_VOID(move_batch());
  }
  return move_batch();
}

// Of what is wanted of it, with what is lost where it has to be read and so a batch may end.
std::uint32_t Wal::bytes_to_move(std::uint32_t segment) const {
  const std::uint64_t live = loglets_.live_in(segment).bytes;
  const std::uint64_t batches =
      2 + live / options_.read_window_bytes + live / options_.batch_bytes_max;
  return static_cast<std::uint32_t>(live + batches * options_.physical_sector_bytes);
}

Result<void> Wal::move_one(const Survivor& survivor) {
  const Loglets::Found& found = survivor.found;
  const Admission admission = moving_ ? Admission::freeing : Admission::finishing;
  if (auto room = admit(found.place.length, admission);
      !room && room.error().code == Code::retry_later) {
    TRY_VOID(wait_durable(freed_at_));
  }
  if (loglets_.place_of(found.loglet, found.offset) != found.place) return {};  // gone meanwhile
  TRY_VOID(admit(survivor.bytes.size(), admission));
  move(found, survivor.kind, survivor.bytes);
  return {};
}

void Wal::move(const Loglets::Found& found, Kind kind, std::string_view bytes) {
  freed_at_ = put({.kind = kind,
                   .loglet = found.loglet,
                   .offset = found.offset,
                   .bytes = bytes,
                   .flags = moved});
  if (is_durable(found.place)) moving_frames_.insert(freed_at_);
}

}  // namespace perdure::wal
