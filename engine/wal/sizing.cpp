// Chooses the size of the next segment.
//
// Small segments keep an idle node small and a start short, because a start reads every segment in
// use to its end. The next segment is whole instead when
//
//     the last one filled quickly        preparing a segment takes several syncs
//     a record is large or found no space
//     much of the log is live            each segment holds file descriptors
//     the disk is nearly full            is_full() means that no whole segment fits
//
// While the node reports that space is tight, only a large record makes a segment larger.
#include <chrono>

#include "engine/wal/wal.h"

namespace perdure::wal {

bool Wal::wants_whole_segments() const {
  return fibers_.now() < whole_until_ || no_next_ || options_.whole_segments_from_rate == 0;
}

void Wal::want_whole_segments() const {
  if (!wants_whole_segments()) house_.notify_all();
  whole_until_ = fibers_.now() + options_.burst_memory;
}

void Wal::expect_large_record(std::uint32_t bytes) const {
  want_whole_segments();
  if (fibers_.now() < large_record_until_ && bytes < large_record_bytes_) return;
  large_record_bytes_ = bytes;
  large_record_until_ = fibers_.now() + options_.burst_memory;
}

void Wal::share_disk(bool is_tight, std::uint64_t left_free, bool is_full) {
  segments_.leave_free(left_free);
  if (std::exchange(is_disk_full_, is_full) != is_full) house_.notify_all();
  if (std::exchange(is_tight_, is_tight) != is_tight) house_.notify_all();
}

std::uint32_t Wal::tight_capacity() const {
  const std::uint32_t record = fibers_.now() < large_record_until_ ? large_record_bytes_ : 0;
  std::uint64_t capacity = options_.first_segment_bytes;
  while (record_bytes_max_of(capacity) < record) capacity *= 2;
  return static_cast<std::uint32_t>(std::min<std::uint64_t>(capacity, options_.segment_bytes));
}

std::uint32_t Wal::next_capacity() const {
  if (!wants_whole_segments()) return options_.first_segment_bytes;
  // Each segment begins with a list of all loglets, which must leave space for the largest record.
  std::uint32_t capacity = is_tight_ ? tight_capacity() : options_.segment_bytes;
  while (opening_bytes() > capacity / 4) capacity *= 2;
  return capacity;
}

bool Wal::next_is_ready() const {
  for (std::size_t i = segments_.in_use(); i < segments_.all(); ++i) {
    if (segments_.at(i).capacity >= next_capacity()) return true;
  }
  return false;
}

void Wal::note_segment_ended() {
  const auto lasted =
      std::chrono::duration_cast<std::chrono::milliseconds>(fibers_.now() - segment_begun_);
  segment_begun_ = fibers_.now();
  const std::uint64_t rate =
      std::uint64_t{byte_of(head_)} * 1000 / static_cast<std::uint64_t>(lasted.count() + 1);
  if (rate >= options_.whole_segments_from_rate) want_whole_segments();
}

}  // namespace perdure::wal
