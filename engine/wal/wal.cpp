#include "engine/wal/wal.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/probe.h"

namespace perdure::wal {
namespace {

constexpr std::array<char, usual_physical_sector_bytes> zeros_of_padding = {};

Result<void> check_offset(Offset offset) {
  if (offset <= offset_max) return {};
  return fail(Code::invalid, "loglet offset out of range: " + std::to_string(offset.raw()));
}

Options in_whole_sectors(Options options) {
  CHECK(options.segment_bytes >= segment_bytes_min);
  CHECK(options.first_segment_bytes >= segment_bytes_min);
  options.segment_bytes = round_up(options.segment_bytes, sector_bytes);
  options.first_segment_bytes =
      std::min(round_up(options.first_segment_bytes, sector_bytes), options.segment_bytes);
  CHECK(std::has_single_bit(options.physical_sector_bytes));
  CHECK(options.physical_sector_bytes <= usual_physical_sector_bytes);
  if (options.first_segment_bytes <
      physical_sectors_per_segment_min * options.physical_sector_bytes)
    options.physical_sector_bytes = sector_bytes;
  if (options.physical_sector_bytes > sector_bytes) {
    // Moving live frames ends a batch at each read. It frees nothing if that is mostly padding.
    options.read_window_bytes =
        std::max(options.read_window_bytes, 8 * options.physical_sector_bytes);
    options.batch_bytes_max = std::max(options.batch_bytes_max, 4 * options.physical_sector_bytes);
  }
  // Memory is allocated and evicted in blocks of one batch.
  options.batch_bytes_max = static_cast<std::uint32_t>(std::min<std::uint64_t>(
      options.batch_bytes_max, std::max<std::uint64_t>(options.memory_bytes / 4, 1 << 20)));
  return options;
}

}  // namespace

Result<std::unique_ptr<Wal>> Wal::open(io::Disk& disk, io::Fibers& fibers, io::Trace& trace,
                                       Options options) {
  std::unique_ptr<Wal> wal(new Wal(disk, fibers, trace, in_whole_sectors(std::move(options))));
  TRY_VOID(wal->start());
  return wal;
}

Wal::Wal(io::Disk& disk, io::Fibers& fibers, io::Trace& trace, Options options)
    : disk_(disk),
      fibers_(fibers),
      trace_(trace),
      options_(std::move(options)),
      segments_(disk, {.folder = options_.folder,
                       .stream_id = options_.stream_id,
                       .bytes_max = options_.bytes_max,
                       .left_to_others_bytes = options_.first_segment_bytes}),
      memory_(options_.memory_bytes, options_.batch_bytes_max + options_.physical_sector_bytes),
      old_frames_(fibers, options_.stream_id, options_.read_window_bytes, options_.read_windows),
      work_(fibers),
      house_(fibers),
      durable_grew_(fibers),
      group_(fibers) {}

Wal::~Wal() = default;

Result<void> Wal::start() {
  TRY_VOID(segments_.load());
  if (segments_.all() == 0) {
    if (options_.must_exist)
      return fail(Code::corrupt, "the log is missing: " + options_.folder + " has no segment");
    TRY_VOID(segments_.prepare(options_.first_segment_bytes));
    segments_.use_first(1);
    recovered_.head = position_of(segments_.current().number, segment_head_bytes);
  } else {
    LastBatch copy(disk_, options_.folder, options_.stream_id);
    const Result<Recovered> recovered =
        recover(segments_, copy, loglets_, options_.stream_id, options_.must_exist);
    if (!recovered) {
      const Error& why = recovered.error();
      return fail(
          why.code,
          options_.folder + ": " + why.detail +
              (segments_.unreadable_last() ? "; " + segments_.unreadable_last()->detail : ""));
    }
    recovered_ = *recovered;
    if (const auto& why = segments_.unreadable_last()) {
      trace_.event(io::Level::warn, "wal.unused_segment.dropped", {{"why", why->detail}});
    }
  }
  head_ = durable_ = recovered_.head;
  oldest_needed_ = recovered_.oldest_needed;
  segment_begun_ = whole_until_ = fibers_.now();
  if (!segments_.has_ready() && bytes_left(0) < 2 * held_back(Admission::ordinary)) {
    // Who opens us seals and announces at once, and should not have to wait for it.
    auto prepared = segments_.prepare(options_.first_segment_bytes);
    if (!prepared) no_next_ = prepared.error();
  }
  trace_.event(io::Level::info, "wal.opened",
               {{"folder", options_.folder},
                {"segments", segments_.all()},
                {"frames", recovered_.frames},
                {"loglets", loglets_.size()},
                {"torn_bytes", recovered_.zeroed_bytes}});
  group_.start("wal.flusher", [this] { flush_forever(); });
  group_.start("wal.housekeeper", [this] { keep_house_forever(); });
  return {};
}

void Wal::stop() {
  stopping_ = true;
  work_.notify_all();
  group_.stop();
  // The housekeeper may have returned from a disk call and appended after the flusher had ended.
  while (!batches_.empty() && !failure_) {
    if (const Result<void> flushed = flush_one(); !flushed) fail_safe(flushed.error());
  }
}

// --- what comes in ---

Result<Position> Wal::append(const Entry& entry) {
  CHECK(entry.offset != Offset(0));
  CHECK(entry.kind == Kind::record || entry.kind == Kind::metadata);
  TRY_VOID(check_offset(entry.offset));
  TRY_VOID(tell_if_dropped(entry.loglet));
  TRY_VOID(admit(entry.bytes.size(), entry.admission));
  if (entry.kind == Kind::record) ++records_appended_;
  const auto live_before = loglets_.live().frames;
  const Position at = put(
      {.kind = entry.kind, .loglet = entry.loglet, .offset = entry.offset, .bytes = entry.bytes});
  // The file of a frame that this one replaces must stay until this one is durable.
  if (loglets_.live().frames == live_before) freed_at_ = at;
  return at;
}

Result<Position> Wal::seal(LogletId loglet, std::string_view why) {
  TRY_VOID(tell_if_dropped(loglet));
  TRY_VOID(admit(why.size(), Admission::reserved));
  return put({.kind = Kind::seal, .loglet = loglet, .bytes = why});
}

Result<Position> Wal::trim(LogletId loglet, Offset last) {
  TRY_VOID(check_offset(last));
  return set_free({.kind = Kind::trim, .loglet = loglet, .offset = last});
}

Result<Position> Wal::drop(LogletId loglet) {
  return set_free({.kind = Kind::drop, .loglet = loglet});
}

// --- is there room? ---

Result<void> Wal::admit(std::size_t bytes, Admission admission) const {
  if (failure_) return fail(Code::failed, failure_->detail);
  if (bytes > record_bytes_max()) {
    return fail(Code::invalid, "a record of " + std::to_string(bytes) +
                                   " bytes exceeds the limit of " +
                                   std::to_string(record_bytes_max()));
  }
  const std::uint32_t wanted = frame_bytes(static_cast<std::uint32_t>(bytes));
  const bool may_wait = admission == Admission::ordinary || admission == Admission::finishing;
  // New work leaves a quarter to what finishes work, which else would starve on a slow disk.
  const std::uint32_t left = admission == Admission::ordinary ? options_.unsynced_bytes_max / 4 : 0;
  // A large one would wait for ever for a moment in which nothing else is under way.
  const std::uint32_t counts_as = std::min(wanted, options_.unsynced_bytes_max / 2);
  if (may_wait && unsynced_bytes_ + counts_as + left > options_.unsynced_bytes_max) {
    return fail(Code::retry_later,
                std::to_string(unsynced_bytes_) + " bytes are already waiting for a disk sync");
  }
  if (wanted > options_.first_segment_bytes / 4) expect_large_record(wanted);
  if (!fits_here(wanted) && !fits_in_a_ready_one(wanted)) return no_room();
  if (bytes_left(wanted) < std::uint64_t{wanted} + held_back(admission)) return no_room();
  return {};
}

std::unexpected<Error> Wal::no_room() const {
  want_whole_segments();
  if (!no_next_ && (is_tight_ || next_capacity() > options_.segment_bytes)) house_.notify_all();
  if (!no_next_ && is_keeping_house_ && !segment_awaited_since_) {
    PROBE("wal.append_awaits_segment");
    segment_awaited_since_ = fibers_.now();
  }
  if (!no_next_) return fail(Code::retry_later, "the next segment is still being created");
  if (no_next_->code == Code::full) return fail(Code::full, no_next_->detail);
  return fail(Code::retry_later, "cannot create the next segment: " + no_next_->detail);
}

bool Wal::fits_here(std::uint32_t bytes) const {
  const Segment& current = segments_.at(segments_.in_use() - 1);
  const std::uint32_t before = is_fresh() ? opening_bytes() : 0;
  return std::uint64_t{byte_of(head_)} + before + bytes + end_room_bytes() <= current.capacity;
}

bool Wal::fits_in_a_ready_one(std::uint32_t bytes) const {
  const std::uint64_t wanted =
      std::uint64_t{segment_head_bytes} + opening_bytes() + bytes + end_room_bytes();
  for (std::size_t i = segments_.in_use(); i < segments_.all(); ++i) {
    if (wanted <= segments_.at(i).capacity) return true;
  }
  return false;
}

// Of the current segment, when a frame of `wanted` bytes goes there, and of those ready.
std::uint64_t Wal::bytes_left(std::uint32_t wanted) const {
  std::uint64_t left = 0;
  if (fits_here(wanted)) {
    const Segment& current = segments_.at(segments_.in_use() - 1);
    left += current.capacity - byte_of(head_) - end_room_bytes();
  }
  const std::uint32_t lost = segment_head_bytes + opening_bytes() + end_room_bytes();
  for (std::size_t i = segments_.in_use(); i < segments_.all(); ++i) {
    const std::uint32_t capacity = segments_.at(i).capacity;
    if (capacity > lost) left += capacity - lost;
  }
  return left;
}

std::uint32_t Wal::held_back(Admission admission) const {
  // A reserve that the next segment cannot hold would keep the current one from ever ending.
  const std::uint32_t eighth =
      std::min(segments_.at(segments_.in_use() - 1).capacity, next_capacity()) / 8;
  const std::uint32_t last = std::min(options_.last_reserve_bytes, eighth);
  // What stands ready has room for that, as it begins with it.
  const std::uint32_t to_tell = segments_.has_ready() ? 0 : bytes_to_tell();
  if (admission == Admission::freeing) return to_tell;
  const std::uint32_t before = to_tell + (moving_ ? bytes_to_move(*moving_) : 0);
  switch (admission) {
    case Admission::ordinary:
      return before + last + std::min(options_.finishing_reserve_bytes, eighth);
    case Admission::finishing: return before + last;
    case Admission::repairing: return before + last / 2;
    case Admission::reserved: return before + last / 4;
    case Admission::freeing: break;
  }
  UNREACHABLE();
}

std::uint32_t Wal::opening_bytes() const {
  if (has_put_off_) return bytes_to_tell();
  // One more: the frame that is asked about may bring a new loglet.
  return frame_bytes(static_cast<std::uint32_t>(loglets_.size() + 1) * roster_line_bytes);
}

// --- into the batch that gathers ---

Position Wal::put(const Frame& frame) {
  CHECK(!drops_put_off_.contains(frame.loglet));  // Recovery would apply the drop after this frame.
  const std::uint32_t bytes = frame_bytes(static_cast<std::uint32_t>(frame.bytes.size()));
  while (!fits_here(bytes)) roll();
  if (is_fresh()) tell_all();
  return put_here(frame);
}

Position Wal::put_here(const Frame& frame) {
  const std::uint32_t bytes = frame_bytes(static_cast<std::uint32_t>(frame.bytes.size()));
  if (batch_is_open()) {
    Batch& open = batches_.back();
    const std::uint64_t grown = std::uint64_t{open.end} - byte_of(open.begin) + bytes;
    if (grown > options_.batch_bytes_max ||
        !memory_.continues(head_, bytes + options_.physical_sector_bytes)) {
      close_batch(open);
    }
  }
  if (!batch_is_open()) begin_batch(bytes);

  Batch& batch = batches_.back();
  const Position at = head_;
  const Header header{.kind = frame.kind,
                      .flags = static_cast<std::uint8_t>(frame.flags | names_oldest),
                      .since_durable = batch.end - byte_of(batch.begin),
                      .loglet = frame.loglet,
                      .offset = frame.offset};
  put_frame(memory_.extend(at, bytes), header, frame.bytes);
  batch.last_frame = batch.end;
  batch.end += bytes;
  head_ = position_of(segment_of(at), batch.end);
  unsynced_bytes_ += bytes;

  const auto known = loglets_.apply(header, frame.bytes,
                                    {.segment = segment_of(at),
                                     .byte = byte_of(at),
                                     .length = static_cast<std::uint32_t>(frame.bytes.size())});
  CHECK(known.has_value());
  const bool tells =
      (frame.kind == Kind::record || frame.kind == Kind::metadata) && (frame.flags & moved) == 0;
  if (tells) touch(batch, frame.loglet, frame.offset);
  work_.notify_one();
  return at;
}

// From the back: neighbours are often of one loglet, and a batch knows few.
void Wal::touch(Batch& batch, LogletId loglet, Offset last) {
  const auto found = std::find_if(batch.touched.rbegin(), batch.touched.rend(),
                                  [&](const Touched& t) { return t.loglet == loglet; });
  if (found == batch.touched.rend()) {
    batch.touched.push_back({.loglet = loglet, .last = last});
  } else {
    found->last = std::max(found->last, last);
  }
}

void Wal::begin_batch(std::uint32_t first_frame_bytes) {
  const std::uint32_t padded_bytes = first_frame_bytes + options_.physical_sector_bytes;
  if (!memory_.continues(head_, padded_bytes)) memory_.begin_block(head_, padded_bytes);
  batches_.push_back({.begin = head_,
                      .end = byte_of(head_),
                      .last_frame = byte_of(head_),
                      .touched = std::exchange(touched_unused_, {})});
}

void Wal::close_batch(Batch& batch) {
  const std::uint32_t segment = segment_of(batch.begin);
  const auto last_frame = [&] {
    return memory_.find(position_of(segment, batch.last_frame), header_bytes);
  };
  const bool ends_segment = kind_of(last_frame()) == Kind::end;
  if (!ends_segment) pad(batch);
  mark_last(last_frame());
  const std::uint32_t end = batch.end + batch.padding;
  const std::uint32_t zeros = round_up(end, sector_bytes) - end;
  if (zeros > 0) std::memset(memory_.extend(position_of(segment, end), zeros), 0, zeros);
  batch.closed = true;
  head_ = position_of(segment, end + zeros);
  IMPLIES(!ends_segment, byte_of(head_) % options_.physical_sector_bytes == 0);
}

void Wal::pad(Batch& batch) {
  const std::uint32_t gap = round_up(batch.end, options_.physical_sector_bytes) - batch.end;
  if (gap < sector_bytes) return;
  const std::uint32_t before = batch.end - byte_of(batch.begin);
  put_frame(memory_.extend(position_of(segment_of(batch.begin), batch.end), gap),
            {.kind = Kind::drop,
             .flags = names_oldest,
             .since_durable = before,
             .loglet = padding_loglet},
            std::string_view(zeros_of_padding.data(), gap - header_bytes));
  batch.last_frame = batch.end;
  batch.padding = gap;
}

// The current segment ends; admit() has seen that one stands ready.  One that is too small for what
// comes ends unused, and tells of all nonetheless: those before it may go as soon as it is written.
void Wal::roll() {
  if (is_fresh() && fits_here(0)) tell_all();
  const std::uint32_t next = segments_.next_ready().number;
  CHECK(next > segments_.current().number);
  CHECK(segment_of(head_) == segments_.current().number);
  put_here({.kind = Kind::end, .offset = Offset(next)});
  close_batch(batches_.back());
  note_segment_ended();
  segments_.take_ready();
  head_ = position_of(next, segment_head_bytes);
  CHECK(segments_.current().number == next);
  CHECK(head_ > durable_);
  house_.notify_all();
  trace_.event(io::Level::debug, "wal.segment.begun", {{"number", next}});
}

// --- what goes out ---

Result<void> Wal::wait_durable(Position position, Instant deadline) {
  while (position >= durable_) {
    if (failure_) return fail(Code::failed, failure_->detail);
    ++waiting_;
    auto woken = durable_grew_.wait(deadline);
    --waiting_;
    if (!woken) return woken;
  }
  return {};
}

Result<std::vector<Record>> Wal::read(LogletId loglet, Offset from, Offset to,
                                      std::size_t bytes_max) {
  std::vector<Record> records;
  std::size_t bytes = 0;
  for (Offset offset = from; offset <= to && (records.empty() || bytes < bytes_max);
       offset = offset.next()) {
    const Place place = loglets_.place_of(loglet, offset);
    if (place.segment == 0) {
      if (!records.empty()) break;
      return fail(Code::not_found, "loglet " + std::to_string(loglet.raw()) + " has no offset " +
                                       std::to_string(offset.raw()) + " on this node");
    }
    TRY(frame, fetch(place));
    records.push_back({.offset = offset, .bytes = std::string(frame.bytes)});
    bytes += frame.bytes.size();
  }
  return records;
}

IntervalSet Wal::held(LogletId loglet, Offset first, Offset last) const {
  IntervalSet held;
  loglets_.each(loglet, first, last, [&](Offset offset, Place place) {
    if (is_durable(place)) held.insert(offset.raw());
  });
  return held;
}

bool Wal::is_durable(Place place) const {
  const Position at = position_of(place.segment, place.byte);
  return at < durable_ || moving_frames_.contains(at);
}

// A view into memory that stays until the fiber parks.
Result<OldFrames::Frame> Wal::fetch(Place place) {
  const Position at = position_of(place.segment, place.byte);
  if (const std::byte* here = memory_.find(at, header_bytes + place.length)) {
    const auto* const bytes = reinterpret_cast<const char*>(here);
    return OldFrames::Frame{.kind = kind_of(here),
                            .bytes = std::string_view(bytes + header_bytes, place.length)};
  }
  Segment* const segment = segments_.find(place.segment);
  CHECK(segment != nullptr);
  const std::uint32_t durable_end =
      place.segment < segment_of(durable_) ? segment->capacity : byte_of(durable_);
  ++segment->readers;
  auto frame = old_frames_.read(*segment, place, durable_end);
  --segment->readers;
  if (oldest_is_dead()) house_.notify_all();
  return frame;
}

void Wal::check_invariants() const {
  loglets_.check_invariants();
  CHECK(durable_ <= head_);
  CHECK(segments_.in_use() >= 1);
  std::uint64_t unsynced = 0;
  for (std::size_t i = 0; i < batches_.size(); ++i) {
    unsynced += batches_[i].end - byte_of(batches_[i].begin);
    IMPLIES(i + 1 < batches_.size(), batches_[i].closed);
    CHECK(batches_[i].begin >= durable_);
  }
  CHECK(unsynced == unsynced_bytes_);
}

}  // namespace perdure::wal
