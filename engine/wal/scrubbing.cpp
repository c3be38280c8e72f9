// Finds corruption in segments, and replaces a corrupt segment.
//
// A start refuses a corrupt frame even if the frame is no longer live. A segment is never patched,
// because a torn write could then damage acknowledged frames. Its live frames are instead appended
// again, and the housekeeper retires the file as it does any other. The roster at the start of the
// next segment restates the seals and trims that the file held.
#include <algorithm>
#include <span>

#include "engine/base/check.h"
#include "engine/wal/wal.h"

namespace perdure::wal {
namespace {

constexpr std::uint32_t verified_at_once = 256 << 10;
constexpr Duration evacuation_poll = std::chrono::milliseconds(20);
constexpr Duration evacuation_wait_max = std::chrono::seconds(30);  // for space, or for retirement

// Reads a file from front to back.
class SegmentWindow {
 public:
  SegmentWindow(io::File& file, std::uint32_t end) : file_(file), end_(end) {}

  // Valid until the next call. Error: corrupt, if the bytes are not all there.
  Result<std::string_view> at(std::uint32_t from, std::uint64_t length) {
    if (from + length > end_) return fail(Code::corrupt, "the frames continue beyond the end");
    if (from + length > first_ + bytes_.size()) {
      first_ = from;
      bytes_.resize(std::max<std::uint64_t>(length, std::min(verified_at_once, end_ - from)));
      TRY(size, file_.read(from, std::as_writable_bytes(std::span(bytes_))));
      bytes_.resize(size);
      if (size < length) return fail(Code::corrupt, "the file is truncated");
    }
    return std::string_view(bytes_).substr(from - first_, length);
  }

 private:
  io::File& file_;
  const std::uint32_t end_;
  std::uint32_t first_ = 0;
  std::string bytes_;
};

// Checks the file up to its end frame or to `durable_end`. `at` is where it stopped.
Result<void> verify_frames(io::File& file, const SegmentHead& expected, std::uint32_t durable_end,
                           std::uint32_t& at) {
  SegmentWindow window(file, durable_end);
  TRY(head_bytes, window.at(0, segment_head_bytes));
  if (const Result<SegmentHead> head = decode_head(head_bytes); !head || *head != expected) {
    return fail(Code::corrupt, "the segment header is corrupt");
  }
  for (at = segment_head_bytes; at < durable_end;) {
    const std::uint64_t seed = seed_at(expected.stream_id, position_of(expected.number, at));
    TRY(front, window.at(at, header_bytes));
    const std::optional<Header> header = header_at(front, seed);
    if (!header) return fail(Code::corrupt, "the frame header does not match its checksum");
    TRY(frame, window.at(at, std::uint64_t{header_bytes} + header->length));
    if (!frame_verifies(frame, seed)) {
      return fail(Code::corrupt, "the frame does not match its checksum");
    }
    if (header->kind == Kind::end) break;
    at += frame_bytes(header->length);
    if ((header->flags & last_of_batch) != 0) at = round_up(at, sector_bytes);
  }
  return {};
}

// Repeats `attempt` while it returns retry_later.
Result<void> patiently(io::Fibers& fibers, const std::function<Result<void>()>& attempt) {
  const Instant deadline = fibers.now() + evacuation_wait_max;
  while (true) {
    Result<void> done = attempt();
    if (done || done.error().code != Code::retry_later || fibers.now() >= deadline) return done;
    TRY_VOID(fibers.sleep_until(fibers.now() + evacuation_poll));
  }
}

}  // namespace

std::vector<std::uint32_t> Wal::segment_numbers() const {
  std::vector<std::uint32_t> numbers(segments_.all());
  for (std::size_t i = 0; i < numbers.size(); ++i) numbers[i] = segments_.at(i).number;
  return numbers;
}

// It opens the file anew and does not count as a reader, so that a slow pass delays no retirement.
Result<void> Wal::verify_segment(std::uint32_t number, io::Disk& disk) {
  const Segment* const segment = segments_.find(number);
  if (segment == nullptr) return {};
  const SegmentHead head = {number, segment->capacity, options_.stream_id};
  std::uint32_t durable_end = segment_head_bytes;
  if (number < segment_of(durable_)) durable_end = head.capacity;
  if (number == segment_of(durable_)) durable_end = byte_of(durable_);

  const std::string path = segments_.path_of(number);
  const Result<std::unique_ptr<io::File>> file = disk.open(path, io::Open::existing);
  std::uint32_t at = 0;
  Result<void> verified =
      file ? verify_frames(**file, head, durable_end, at) : std::unexpected(file.error());
  if (verified || verified.error().code == Code::cancelled) return verified;

  // A retired file is renamed, and later overwritten.
  if (segments_.find(number) == nullptr) return {};
  const Error& error = verified.error();
  if (error.code == Code::not_found) {
    const bool is_retiring = number == segments_.at(0).number && oldest_is_dead();
    return fail(is_retiring ? Code::retry_later : Code::corrupt, path + " is missing");
  }
  return fail(error.code, path + ", byte " + std::to_string(at) + ": " + error.detail);
}

Result<void> Wal::evacuate(std::uint32_t number, const Evacuation& evacuation) {
  CHECK(segments_.find(number) != nullptr || number < segments_.at(0).number);
  return evacuate_through(number, evacuation);
}

Result<void> Wal::erase_trimmed(const Evacuation& evacuation) {
  const std::uint32_t last = segments_.condemn_all();
  house_.notify_all();
  Result<void> erased = evacuate_through(last, evacuation);
  if (erased) {
    erased = patiently(fibers_, [this]() -> Result<void> {
      if (!segments_.has_condemned_spares()) return {};
      house_.notify_all();
      return fail(Code::retry_later, "a spare file of the log is not deleted yet");
    });
  }
  if (!segments_.end_condemnation() && erased)
    return fail(Code::full, "the log has had to recycle a file");
  return erased;
}

Result<void> Wal::evacuate_through(std::uint32_t number, const Evacuation& evacuation) {
  // Ending a segment early wastes its free space, which a full disk needs.
  const auto end_segment = [&]() -> Result<void> {
    while (segment_of(head_) <= number) {
      TRY_VOID(admit(0, Admission::ordinary));
      if (no_next_) return no_room();
      if (!next_is_ready())
        return fail(Code::retry_later, "the next segment is still being created");
      begin_next();
    }
    return {};
  };
  TRY_VOID(patiently(fibers_, end_segment));

  Result<void> all_moved;
  const auto move_or_skip = [&](const Loglets::Found& found) -> Result<void> {
    const auto is_live = [&] {
      return loglets_.place_of(found.loglet, found.offset) == found.place;
    };
    if (!is_live()) return {};
    const Result<OldFrames::Frame> frame = fetch(found.place);
    if (!frame && frame.error().code != Code::corrupt) return std::unexpected(frame.error());
    const Kind kind = frame ? frame->kind : Kind::record;
    const Result<std::string> bytes =
        frame ? std::string(frame->bytes) : evacuation.fetch_copy(found.loglet, found.offset);
    if (!bytes && bytes.error().code == Code::cancelled) return std::unexpected(bytes.error());
    if (!bytes || bytes->size() != found.place.length) {
      if (!is_live()) return {};
      all_moved = bytes ? fail(Code::failed, "the copy of a corrupt record has another length")
                        : std::unexpected(bytes.error());
      return {};
    }
    TRY_VOID(patiently(fibers_, [&] { return admit(bytes->size(), Admission::ordinary); }));
    if (is_live()) move(found, kind, *bytes);
    return evacuation.moved(frame_bytes(found.place.length));
  };
  for (const std::uint32_t older : segment_numbers()) {
    if (older > number) break;
    for (const Loglets::Found& found : loglets_.found_in(older)) TRY_VOID(move_or_skip(found));
    house_.notify_all();
  }
  TRY_VOID(all_moved);

  return patiently(fibers_, [&]() -> Result<void> {
    if (segments_.at(0).number > number) return {};
    return fail(Code::retry_later, segments_.path_of(number) + " is not retired yet");
  });
}

}  // namespace perdure::wal
