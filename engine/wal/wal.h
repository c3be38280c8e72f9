// engine/wal/wal.h
//
// One shard's append-only stream: all records of all its loglets, its seals and trims and
// the control room's metadata, in the order in which they came, under one sync.
//
//     append()  ─► [ batch that gathers ]  ─ turn's end, the one before is done ─►
//                  [ batch being written and synced ]  ─► durable()  ─► listeners
//
//     positions        ... durable  |  in flight  |  gathering
//                                 durable()                  head
//
//     one batch in flight          so all before a batch is durable when it is written
//     read() returns what append() took, durable or not: bound yourself by durable()
//     what append() took has a place on disk that stands ready: it cannot meet "full"
//
// A batch waits for the batch before it and for the end of the turn, so one append alone costs one
// sync, and a thousand cost one sync more. Only on a slow disk does it wait longer (flush.cpp).
//
// Admission.  Bytes are held back: the last for what lets a file go, those before it for
// what ends work (seals, metadata, announcements), those before these for repairs, and
// before all for what finishes work that exists (responses, timers, deliveries).  New work
// is refused first, else a full disk could never be trimmed.
//
// Room for telling of trims is kept besides, whoever asks (freeing.cpp).
//
// A write or sync that fails ends it (fail-safe): the bytes are in doubt for ever, so
// nothing after them is acknowledged by this process; reads go on.  Restarting recovers.
//
// In     append(), seal(), trim() by engine/log and engine/metadata; io::Disk
// Out    positions that became durable, in order; records by (loglet, offset)
// Not    what a loglet's offsets mean to whom, quorums, LSNs: engine/log
//
// Read   frame.h     bytes on disk, and why an old frame never verifies
//        recovery.h  torn tail or rot
//        segments.h  files, recycled; sizing.cpp chooses their size
//        loglets.h   the index
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/ids.h"
#include "engine/base/interval_set.h"
#include "engine/base/result.h"
#include "engine/base/usage.h"
#include "engine/io/disk.h"
#include "engine/io/fibers.h"
#include "engine/io/trace.h"
#include "engine/wal/frame.h"
#include "engine/wal/loglets.h"
#include "engine/wal/old_frames.h"
#include "engine/wal/recovery.h"
#include "engine/wal/ring.h"
#include "engine/wal/segments.h"
#include "engine/wal/tail_memory.h"

namespace perdure::wal {

struct Options {
  std::string folder = "wal/0";
  std::uint64_t stream_id = 0;  // random, from the storage marker: seeds every check

  std::uint32_t segment_bytes = 64 << 20;
  // Of a stream that is written slowly, and of a disk with no room for a whole one.  As much of the
  // disk is left to others.
  std::uint32_t first_segment_bytes = 4 << 20;
  std::uint64_t bytes_max = std::uint64_t{256} << 30;  // on disk
  // A larger record makes a batch of its own. Above 1 MiB, a quarter of `memory_bytes` is the
  // limit.
  std::uint32_t batch_bytes_max = 4 << 20;
  // Gathered and in flight; or half of it and one record that is larger than that.
  std::uint32_t unsynced_bytes_max = 16 << 20;
  std::uint64_t memory_bytes = 16 << 20;        // of the newest frames
  std::uint32_t read_window_bytes = 512 << 10;  // of older ones
  std::uint32_t read_windows = 8;
  // Held back from ordinary appends, and from finishing ones; at most an eighth of the
  // current segment each.
  std::uint32_t finishing_reserve_bytes = 8 << 20;
  std::uint32_t last_reserve_bytes = 8 << 20;
  // After opening, unless half of the current segment is used: whoever opened us waits for
  // syncs of its own, and writing the next segment would be in their way.
  Duration rest_after_open = std::chrono::milliseconds(0);
  // After a segment could not be made: at first, then twice as long each time, and at most.
  Duration retry_prepare = std::chrono::milliseconds(250);
  Duration retry_prepare_max = std::chrono::seconds(2);
  std::function<void()> became_full;  // called in the turn in which is_full() begins; may be empty
  // From this many bytes a second on, segments are whole instead of small. With 0 they always are.
  std::uint64_t whole_segments_from_rate = 16 << 20;
  // For this long after a burst, new segments are whole and all retired files are kept for reuse.
  Duration burst_memory = std::chrono::seconds(5);
  // A folder without segments is then corrupt, and not a new stream. So is one that has lost its
  // oldest segment.
  bool must_exist = false;
  // A power of two from 512 to 4,096. It is reduced for segments too small to hold 32 such sectors.
  std::uint32_t physical_sector_bytes = usual_physical_sector_bytes;
};

// A segment has room for the largest record and for what is held back from it.
inline constexpr std::uint32_t record_bytes_max_of(std::uint64_t segment_bytes) {
  return static_cast<std::uint32_t>(segment_bytes / 8 * 5);
}

enum class Admission {
  ordinary,   // new work
  finishing,  // ends or moves work that exists: responses, timers, outbox deliveries
  repairing,  // copies what a writer left on too few disks, so that its loglet can end
  reserved,   // keeps the system whole: seals, durability, announce, metadata
  freeing,    // lets a file go
};

struct Entry {
  LogletId loglet;
  Offset offset;
  std::string_view bytes;  // copied once
  Admission admission = Admission::ordinary;
  Kind kind = Kind::record;  // or metadata
};

struct Record {
  Offset offset;
  std::string bytes;
};

// Told in the turn in which it became true, by the flusher's fiber; may append, may not park.
class Listener {
 public:
  virtual ~Listener() = default;
  // Every record of the loglet up to `last` that was appended here is durable.
  virtual void durable(LogletId loglet, Offset last) = 0;
  // Fail-safe: what is not durable now will never be told so.
  virtual void failed(const Error& why) = 0;
};

class Wal {
 public:
  // Parks: finds what is there, or begins a new stream.  Errors: corrupt, naming the place;
  // invalid, another version; full; failed.
  static Result<std::unique_ptr<Wal>> open(io::Disk& disk, io::Fibers& fibers, io::Trace& trace,
                                           Options options);
  ~Wal();
  Wal(const Wal&) = delete;
  Wal& operator=(const Wal&) = delete;

  // None of these parks.  The frame is durable once its position is less than durable().
  // Errors: retry_later (too much unsynced, or the next segment is being made), full,
  // invalid (too large), failed (fail-safe).
  Result<Position> append(const Entry& entry);
  Result<Position> seal(LogletId loglet, std::string_view why = {});
  // `last` is the last that is to be gone; readers see the gap at once.  On a full disk it is put
  // off, and the position is `later`; only what such a disk has no room to tell of is refused.
  Result<Position> trim(LogletId loglet, Offset last);
  Result<Position> drop(LogletId loglet);
  static constexpr Position later{UINT64_MAX};
  bool has_put_off() const { return has_put_off_; }
  // Would append() take that many bytes now?  The same errors.
  Result<void> admit(std::size_t bytes, Admission admission) const;

  Position durable() const { return durable_; }
  Position head() const { return head_; }  // where the next frame may go at the earliest
  // Errors: timed_out, cancelled, failed.
  Result<void> wait_durable(Position position, Instant deadline = io::never);
  void listen(LogletId loglet, Listener& listener) { listeners_[loglet] = &listener; }
  void unlisten(LogletId loglet) { listeners_.erase(loglet); }
  bool is_syncing() const { return !batches_.empty(); }  // some frames are not durable yet
  // How long the write in flight has been waiting for the disk, or appends for the creation of the
  // next segment. Zero if nothing waits.
  Duration write_age() const;
  bool cannot_create_segment() const { return no_next_.has_value(); }
  bool failed() const { return failure_.has_value(); }
  // The next segment could not be made for want of room.  What is ready is still used.
  bool is_full() const { return no_next_ && no_next_->code == Code::full; }
  // New files leave `left_free` bytes of the disk to the tables. While space `is_tight`, segments
  // are no larger than their records require. A disk `is_full` when the node refuses new work,
  // which it does while segments still fit.
  void share_disk(bool is_tight, std::uint64_t left_free, bool is_full = false);

  // Records [from, to] as far as they are here without a hole, about `bytes_max` of them
  // and one at least.  Parks when they have left memory.  Errors: not_found (trimmed, or
  // no such offset here), corrupt, failed, cancelled.
  Result<std::vector<Record>> read(LogletId loglet, Offset from, Offset to, std::size_t bytes_max);

  std::optional<LogletState> find(LogletId loglet) const { return loglets_.find(loglet); }
  std::vector<LogletState> loglets() const { return loglets_.all(); }
  std::optional<LogletId> loglet_after(LogletId loglet) const { return loglets_.after(loglet); }
  std::uint64_t missing(LogletId loglet) const { return loglets_.missing(loglet); }
  // Is it here?  Appended, not trimmed; durable or not.
  bool holds(LogletId loglet, Offset offset) const {
    return loglets_.place_of(loglet, offset).segment != 0;
  }
  // Where the record's frame is. Segment 0 means that it is not here.
  Place place_of(LogletId loglet, Offset offset) const { return loglets_.place_of(loglet, offset); }
  // The offsets of [first, last] that are here, durably.
  IntervalSet held(LogletId loglet, Offset first, Offset last) const;
  std::uint32_t record_bytes_max() const { return record_bytes_max_of(options_.segment_bytes); }
  std::uint64_t disk_bytes() const { return segments_.bytes(); }
  std::uint64_t live_bytes() const { return loglets_.live().bytes; }    // of records here
  std::uint64_t records_appended() const { return records_appended_; }  // since it was opened
  const Recovered& recovered() const { return recovered_; }

  // --- scrubbing (scrubbing.cpp) ---
  // The segments that a restart would read, oldest first.
  std::vector<std::uint32_t> segment_numbers() const;
  // Checks the header and every durable frame of a segment, live or not. It reads through `disk`,
  // which may limit the rate. A segment that has been retired is fine. Error: corrupt; any other
  // may pass.
  Result<void> verify_segment(std::uint32_t number, io::Disk& disk);
  struct Evacuation {
    // Returns an intact copy of a record that is corrupt here. May park.
    std::function<Result<std::string>(LogletId, Offset)> fetch_copy;
    std::function<Result<void>(std::uint64_t bytes)> moved;  // may park, to limit the rate
  };
  // Appends again every live frame of this segment and of all older ones, so that the housekeeper
  // retires their files. Errors: those of `fetch_copy`, after all other frames were moved; full,
  // retry_later, failed, cancelled.
  Result<void> evacuate(std::uint32_t number, const Evacuation& evacuation);
  // Moves all live frames to new files, and deletes the others instead of recycling them. No file
  // then has a record that was trimmed before the call. Errors: those of evacuate().
  Result<void> erase_trimmed(const Evacuation& evacuation);

  // Writes what has gathered, then ends the fibers.  Parks.
  void stop();
  void check_invariants() const;

 private:
  struct Touched {
    LogletId loglet;
    Offset last;
  };
  struct Batch {
    Position begin;
    std::uint32_t end = 0;         // byte after its last frame
    std::uint32_t last_frame = 0;  // byte of it
    bool closed = false;
    std::vector<Touched> touched;
    std::uint32_t padding = 0;  // the size of the padding frame that follows `end`
  };

  Wal(io::Disk& disk, io::Fibers& fibers, io::Trace& trace, Options options);
  Result<void> start();

  // --- appending (wal.cpp) ---
  struct Frame {
    Kind kind = Kind::record;
    LogletId loglet;
    Offset offset;
    std::string_view bytes;
    std::uint8_t flags = 0;
  };
  Position put(const Frame& frame);
  Position put_here(const Frame& frame);
  bool fits_here(std::uint32_t bytes) const;
  bool fits_in_a_ready_one(std::uint32_t bytes) const;
  std::uint64_t bytes_left(std::uint32_t wanted) const;
  std::uint32_t held_back(Admission admission) const;
  bool is_fresh() const { return byte_of(head_) == segment_head_bytes && !batch_is_open(); }
  std::uint32_t opening_bytes() const;
  std::unexpected<Error> no_room() const;
  void begin_batch(std::uint32_t first_frame_bytes);
  void close_batch(Batch& batch);
  void pad(Batch& batch);
  // Stays free behind every frame, for the padding of its batch, the end frame and the head's copy.
  std::uint32_t end_room_bytes() const { return 3 * options_.physical_sector_bytes; }
  bool batch_is_open() const { return !batches_.empty() && !batches_.back().closed; }
  void roll();
  static void touch(Batch& batch, LogletId loglet, Offset last);
  Result<OldFrames::Frame> fetch(Place place);
  bool is_durable(Place place) const;

  // --- flushing (flush.cpp) ---
  void flush_forever();
  void await_follow_ups();
  void note_sync(Duration took, std::uint32_t bytes, std::uint64_t records);
  Result<void> flush_one();
  Result<void> write(Segment& segment, std::uint32_t at, std::span<const std::byte> bytes);
  Result<void> zero_ahead(std::uint32_t batch_bytes);
  void tell(const std::vector<Touched>& touched);
  void fail_safe(const Error& why);

  Result<void> evacuate_through(std::uint32_t number, const Evacuation& evacuation);

  // --- trims and drops (freeing.cpp) ---
  Result<Position> set_free(const Frame& frame);
  Result<void> put_off(const Frame& frame);
  std::uint32_t bytes_to_tell() const;
  bool can_tell() const { return fits_here(bytes_to_tell()) || fits_in_a_ready_one(0); }
  void tell_what_was_put_off();
  void tell_all();
  Result<void> tell_if_dropped(LogletId loglet);

  // --- the size of the next segment (sizing.cpp) ---
  bool wants_whole_segments() const;
  void want_whole_segments() const;
  void expect_large_record(std::uint32_t bytes) const;
  std::uint32_t tight_capacity() const;
  std::uint32_t next_capacity() const;
  bool next_is_ready() const;
  void note_segment_ended();

  // --- keeping house (housekeeping.cpp) ---
  void keep_house_forever();
  void rest_after_opening();
  Result<void> keep_house();
  bool house_has_work(bool went_well) const;
  Instant next_spare_expiry() const;
  bool retirement_needs_roster() const;
  bool may_retire_oldest() const {
    return oldest_is_dead() && (!retirement_needs_roster() || can_tell());
  }
  Result<void> retire_oldest();
  struct Survivor {
    Loglets::Found found;
    Kind kind;
    std::string bytes;
  };
  Result<void> move_survivors();
  Result<void> move_each(std::uint32_t segment);
  std::uint32_t bytes_to_move(std::uint32_t segment) const;
  Result<void> move_one(const Survivor& survivor);
  void move(const Loglets::Found& found, Kind kind, std::string_view bytes);
  Result<void> prepare_next();
  Result<void> prepare_smaller();
  void note_next_ready();
  void no_whole_one(const Error& why);
  bool oldest_is_dead() const;
  bool refuses_work() const;
  bool worth_rolling() const;
  void begin_next();
  bool worth_moving() const;
  bool oldest_are_nearly_dead() const;

  io::Disk& disk_;
  io::Fibers& fibers_;
  io::Trace& trace_;
  const Options options_;

  Segments segments_;
  Loglets loglets_;
  TailMemory memory_;
  OldFrames old_frames_;
  Recovered recovered_;

  Position head_;
  Position durable_;
  Position freed_at_;         // position of the last frame that set something free
  bool has_put_off_ = false;  // trims or drops
  Usage<"wal.postponed_drops", std::set<LogletId>> drops_put_off_;
  // These are not durable here yet, but at their previous place.
  Usage<"wal.moving_frames", std::set<Position>> moving_frames_;
  std::uint32_t oldest_needed_ = 0;      // see Recovered
  std::optional<std::uint32_t> moving_;  // the segment for whose survivors room is kept
  Ring<Batch> batches_;                  // the front one may be in flight, the last one may be open
  std::vector<Touched> touched_unused_;  // its memory is
  Usage<"wal.unsynced_bytes"> unsynced_bytes_;
  std::uint64_t records_appended_ = 0;  // of Kind::record
  std::optional<Error> failure_;
  std::optional<Error> no_next_;  // why the next segment could not be made
  Duration prepare_pause_{};      // before that is tried again
  Instant segment_begun_;
  std::optional<Instant> write_begun_;
  bool is_keeping_house_ = false;
  mutable std::optional<Instant> segment_awaited_since_;  // only while `is_keeping_house_`
  Duration fastest_sync_ = {};                            // of recent small batches
  Instant synced_at_;
  std::uint64_t records_expected_ = 0;  // as `records_appended_`, after that batch's follow-ups
  // admit() changes nothing that is stored, but a record that it sees may call for a whole segment.
  mutable Instant whole_until_;
  mutable Instant large_record_until_;
  mutable std::uint32_t large_record_bytes_ = 0;  // It counts until then.
  bool is_tight_ = false, is_disk_full_ = false;
  bool stopping_ = false;

  Usage<"wal.listeners", std::map<LogletId, Listener*>> listeners_;
  io::Event work_;           // for the flusher
  mutable io::Event house_;  // for the housekeeper
  io::Event durable_grew_;   // or failed
  std::uint32_t waiting_ = 0;
  io::Group group_;
};

}  // namespace perdure::wal
