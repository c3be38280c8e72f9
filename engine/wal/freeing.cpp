// Trims and drops.  Most let no file go, and on a full disk the frame of each would take a sector
// of the little that is left, for ever.  So there they are put off: known here at once, and told
// by one roster when there is room, or when a file goes by them.
#include <utility>

#include "engine/base/check.h"
#include "engine/wal/wal.h"

namespace perdure::wal {

Result<Position> Wal::set_free(const Frame& frame) {
  if (failure_) return fail(Code::failed, failure_->detail);
  TRY_VOID(tell_if_dropped(frame.loglet));
  if (admit(has_put_off_ ? bytes_to_tell() : 0, Admission::finishing)) {
    if (has_put_off_) tell_what_was_put_off();
    freed_at_ = put(frame);
  } else {
    TRY_VOID(put_off(frame));
  }
  if (oldest_is_dead() || worth_moving()) house_.notify_all();
  return has_put_off_ ? later : freed_at_;
}

// A crash before it is told undoes it, as it undoes any trim that is not durable: so a file goes
// only after it is.
Result<void> Wal::put_off(const Frame& frame) {
  const bool takes_a_line = frame.kind == Kind::drop || !loglets_.find(frame.loglet);
  if (takes_a_line && !can_tell()) return no_room();
  const Header header{.kind = frame.kind, .loglet = frame.loglet, .offset = frame.offset};
  TRY_VOID(loglets_.apply(header, {}, {}));
  if (frame.kind == Kind::drop) drops_put_off_.insert(frame.loglet);
  has_put_off_ = true;
  return {};
}

// A roster, and the drops, with room for one more and its successor; and what is lost where
// batches end.
std::uint32_t Wal::bytes_to_tell() const {
  const auto lines = static_cast<std::uint32_t>(loglets_.size() + 2);
  const auto drops = static_cast<std::uint32_t>(drops_put_off_.size() + 1);
  const std::uint32_t bytes = frame_bytes(lines * roster_line_bytes) + drops * frame_bytes(0);
  return bytes + (2 + 2 * bytes / options_.batch_bytes_max) * options_.physical_sector_bytes;
}

void Wal::tell_what_was_put_off() {
  CHECK(can_tell());
  while (!fits_here(is_fresh() ? 0 : bytes_to_tell())) roll();
  tell_all();
}

// What each segment begins with, as those before it may go, and their seals and trims with them.
// Of a loglet that is dropped the roster says nothing: that it was must be told beside it, or the
// next start would find the loglet again, and not what it was.
void Wal::tell_all() {
  std::size_t dead = 0;
  while (dead + 1 < segments_.in_use() && loglets_.live_in(segments_.at(dead).number).frames == 0)
    ++dead;
  const std::uint32_t oldest = segments_.at(dead).number;
  const Position told = put_here(
      {.kind = Kind::roster, .offset = Offset(oldest), .bytes = encode_roster(loglets_.roster())});
  if (std::exchange(oldest_needed_, oldest) != oldest) freed_at_ = told;
  if (!std::exchange(has_put_off_, false)) return;
  freed_at_ = told;
  for (const LogletId loglet : std::exchange(drops_put_off_, {})) {
    freed_at_ = put_here({.kind = Kind::drop, .loglet = loglet});
  }
}

// What comes back after a drop begins anew: recovery may not add it to what was before.
Result<void> Wal::tell_if_dropped(LogletId loglet) {
  if (!drops_put_off_.contains(loglet)) return {};
  TRY_VOID(admit(bytes_to_tell(), Admission::reserved));
  tell_what_was_put_off();
  return {};
}

}  // namespace perdure::wal
