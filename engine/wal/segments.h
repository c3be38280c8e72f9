// engine/wal/segments.h
//
// The files of one stream.  A segment is written once from front to back; when nothing in
// it is wanted its file is kept and becomes a later segment, because overwriting a file
// that has been written is twice as fast as growing one, and far steadier.
//
//     00000004.segment  00000005.segment  00000007.segment  00000002.spare  00000008.new
//     oldest in use     current           ready             raw material    half made
//
//     number               rises, and is never given twice: it is the life of the file
//     in use               have frames, or the one before names them as its next
//     ready                head written, file and name synced, nothing appended yet
//
// What is appended goes only where a file stands ready, allocated or recycled, so a disk that
// is full is met here, in the background, and never by a frame that was taken. A new file is
// allocated but not filled, which would write every byte of a growing log twice.
//
// One fiber at a time prepares and retires; taking a ready segment never parks.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/result.h"
#include "engine/base/time.h"
#include "engine/io/disk.h"
#include "engine/wal/frame.h"

namespace perdure::wal {

inline constexpr std::uint32_t segment_bytes_min = 8 << 10;

struct Segment {
  std::uint32_t number = 0;
  std::uint32_t capacity = 0;  // bytes of the file
  std::unique_ptr<io::File> file;
  std::uint32_t readers = 0;  // fibers that read it now: not to be retired
  // The file is known to have been written up to here, by this segment or an earlier one. It is a
  // hint: behind it, a sync may also have to update the file system's metadata.
  std::uint32_t written = 0;
  // Set if the head was damaged and its copy was used. Recovery repairs it, or returns this error.
  std::optional<Error> damaged_head = {};
};

struct SegmentsOptions {
  std::string folder;
  std::uint64_t stream_id = 0;
  std::uint64_t bytes_max = 0;             // of all files together
  std::uint64_t left_to_others_bytes = 0;  // of the disk, when a file is made
};

class Segments {
 public:
  Segments(io::Disk& disk, SegmentsOptions options);

  // Opens what is there.  All segments count as ready until use_first() says better.
  // Errors: corrupt, invalid (another version), failed.
  Result<void> load();
  // The error of the last segment, if load() has left it out because its header is damaged. It
  // holds nothing unless its predecessor names it, and the next prepare() removes it.
  const std::optional<Error>& unreadable_last() const { return unreadable_last_; }
  // The first `count` are in use; the others are ready.
  void use_first(std::size_t count);

  std::size_t in_use() const { return in_use_; }
  std::size_t all() const { return segments_.size(); }
  Segment& at(std::size_t i) { return *segments_[i]; }  // oldest first
  const Segment& at(std::size_t i) const { return *segments_[i]; }
  Segment& current();
  Segment* find(std::uint32_t number);
  std::uint64_t bytes() const;  // on disk, raw material included

  bool has_ready() const { return in_use_ < segments_.size(); }
  const Segment& next_ready() const;
  Segment& take_ready();  // it becomes the current one

  // Makes one more ready.  Error: full, when the disk is or bytes_max is reached.
  Result<void> prepare(std::uint32_t capacity);
  // The same, but the file may take half of the space that is left to others.
  Result<void> prepare_from_reserve(std::uint32_t capacity);
  // The same, but the oldest file counts as free already, and `bytes_max` does not apply. That file
  // is deleted when it is retired, so the space is missing only while its frames move.
  Result<void> prepare_in_exchange_for_oldest(std::uint32_t capacity);
  // Checks whether a new file of this size could be made. Parks. Error: full.
  Result<void> check_space(std::uint64_t capacity);
  void leave_free(std::uint64_t bytes) {
    left_free_ = bytes;
  }  // if it exceeds left_to_others_bytes
  // The oldest in use, not the current one, is wanted no more. Its file is kept as a spare if it is
  // the only spare of its size. With `surplus_until` it is kept in any case, until then.
  Result<void> retire_oldest(std::optional<Instant> surplus_until = std::nullopt);
  // When the first spare expires. The last spare of the size `kept_capacity` or less never does.
  std::optional<Instant> next_expiry(std::uint32_t kept_capacity) const;
  // Deletes that spare. Precondition: there is one.
  Result<void> remove_expired(std::uint32_t kept_capacity);
  std::string path_of(std::uint32_t number) const { return path(number, ".segment"); }

  // The files that exist now will be deleted instead of recycled. Returns their highest number.
  std::uint32_t condemn_all() { return condemned_through_ = next_number_ - 1; }
  // Returns false if it had ended before.
  bool end_condemnation() { return std::exchange(condemned_through_, 0) != 0; }
  bool has_condemned_spares() const;  // that may still be on the disk

 private:
  struct Spare {
    std::uint32_t number = 0;  // in its name
    std::uint32_t capacity = 0;
    std::uint32_t written = 0;  // see Segment
    Instant expires = {};
  };

  std::vector<Spare>::const_iterator first_to_expire(std::uint32_t kept_capacity) const;
  Result<void> make_folders();
  Result<void> load_segment(const std::string& name, std::uint32_t number);
  std::uint64_t reserve_bytes() const;
  Result<void> check_space(std::uint64_t capacity, std::uint64_t reserve);
  Result<void> check_disk(std::uint64_t capacity, std::uint64_t reserve);
  Result<void> make_new(std::uint32_t capacity, std::uint64_t reserve);
  Result<void> allocate(std::uint32_t capacity);
  Result<void> recycle();
  Result<void> finish(std::unique_ptr<io::File> file, const std::string& raw, std::uint32_t number,
                      std::uint32_t capacity, std::uint32_t written);
  Result<void> or_litter(Result<void> made, const std::string& raw, std::uint32_t number);
  Result<void> sweep();
  std::string path(std::uint32_t number, std::string_view ending) const;

  io::Disk& disk_;
  const SegmentsOptions options_;
  std::deque<std::unique_ptr<Segment>> segments_;
  std::size_t in_use_ = 0;
  std::vector<Spare> spares_;        // oldest first
  std::vector<std::string> litter_;  // what a failed prepare() may have left
  std::uint32_t next_number_ = 1;
  std::uint32_t condemned_through_ = 0;
  std::uint32_t exchanged_ = 0;  // the number of a segment that must not become a spare
  std::uint64_t left_free_ = 0;
  std::optional<Error> unreadable_last_;
};

}  // namespace perdure::wal
