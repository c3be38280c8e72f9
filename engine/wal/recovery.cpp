#include "engine/wal/recovery.h"

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/bytes.h"
#include "engine/base/check.h"
#include "engine/base/knob.h"
#include "engine/base/probe.h"

namespace perdure::wal {
namespace {

constexpr std::uint32_t window_bytes = 1 << 20;
constexpr std::uint32_t page_bytes = 4096;  // the kernel writes no less at once

// Any bytes of one segment, by windows read from front to back.
class Reader {
 public:
  explicit Reader(Segment& segment) : segment_(segment) {}

  // Fewer than asked only at the end of the segment.  Valid until the next call.
  Result<std::string_view> at(std::uint32_t from, std::uint32_t length) {
    length = std::min(length, segment_.capacity - std::min(from, segment_.capacity));
    if (from < first_ || std::uint64_t{from} + length > first_ + bytes_.size()) {
      TRY_VOID(fill(from, length));
    }
    return std::string_view(bytes_).substr(from - first_, length);
  }
  // All that is at hand from there on: header_bytes at least, or nothing at the end.
  Result<std::string_view> from(std::uint32_t begin) {
    TRY(head, at(begin, header_bytes));
    if (head.size() < header_bytes) return std::string_view();
    return std::string_view(bytes_).substr(begin - first_);
  }

 private:
  Result<void> fill(std::uint32_t from, std::uint32_t length) {
    bytes_.resize(
        std::min(std::max(length, knob("wal.recovery_window_bytes", window_bytes, page_bytes)),
                 segment_.capacity - from));
    first_ = from;
    TRY(size, segment_.file->read(from, std::as_writable_bytes(std::span(bytes_))));
    // A file that is shorter than its head says: what is not there reads as zeros.
    std::fill(bytes_.begin() + static_cast<std::ptrdiff_t>(size), bytes_.end(), '\0');
    return {};
  }

  Segment& segment_;
  std::uint32_t first_ = 0;
  std::string bytes_;
};

// Notices that the oldest segments are missing. The last roster names the oldest that is needed,
// unless an earlier release has written to the stream since. Then only the first roster helps: it
// names each loglet's last record in earlier segments, which must be trimmed, dropped or moved.
class EarlierRecords {
 public:
  Result<void> note(const Header& header, std::string_view bytes) {
    if (std::exchange(is_first_frame_, false) && header.kind == Kind::roster) {
      TRY(lines, decode_roster(bytes));
      for (const RosterLine& line : lines) last_[line.loglet] = line.last;
    }
    if (header.kind == Kind::drop) last_.erase(header.loglet);
    if (header.kind == Kind::roster)
      oldest_needed_ = static_cast<std::uint32_t>(header.offset.raw());
    if ((header.flags & names_oldest) == 0) oldest_needed_ = 0;
    return {};
  }

  std::uint32_t oldest_needed() const { return oldest_needed_; }

  Result<void> check_none_is_lost(const Loglets& loglets, std::uint32_t oldest_segment) const {
    for (const auto& [loglet, last] : last_) {
      const std::optional<LogletState> state = loglets.find(loglet);
      if (!state || state->trim_point >= last || loglets.place_of(loglet, last).segment != 0)
        continue;
      return fail(Code::corrupt, "a segment before segment " + std::to_string(oldest_segment) +
                                     " is missing: it has record " + std::to_string(last.raw()) +
                                     " of loglet " + std::to_string(loglet.raw()));
    }
    return {};
  }

  Result<void> check_oldest_is_there(std::uint32_t oldest_segment) const {
    if (oldest_needed_ != 0 && oldest_needed_ < oldest_segment) {
      return fail(Code::corrupt, "segment " + std::to_string(oldest_needed_) +
                                     " is missing: the log names it as its oldest");
    }
    return {};
  }

 private:
  bool is_first_frame_ = true;
  std::uint32_t oldest_needed_ = 0;
  std::map<LogletId, Offset> last_;
};

// One segment from its first frame to where frames end.
class Scan {
 public:
  Scan(Segment& segment, Loglets& loglets, std::uint64_t stream_id)
      : segment_(segment), loglets_(loglets), stream_id_(stream_id), reader_(segment) {}

  Result<void> run(EarlierRecords& earlier) {
    while (next_number == 0) {
      TRY(taken, take_one(earlier));
      if (!taken) return {};
    }
    return {};
  }

  // Looks behind the end.  Error: corrupt, when a frame there knew the end durable.
  Result<void> look_behind() {
    std::uint32_t at = end;
    while (true) {
      TRY(found, next_frame(at, segment_.capacity));
      if (!found) return {};
      at = found->at;
      if (at - found->header.since_durable > end) return rot(at);
      at += frame_bytes(found->header.length);
      stale_end = at;
    }
  }

  // Error: corrupt, if the file ends where more frames may have been.
  Result<void> check_not_cut() {
    TRY(size, segment_.file->size());
    if (size >= segment_.capacity) return {};
    TRY(head, reader_.at(end, header_bytes));
    const bool has_header = head.size() == header_bytes &&
                            header_at(head, seed_at(stream_id_, position_of(segment_.number, end)));
    if (size >= std::uint64_t{end} + header_bytes && !has_header) return {};
    return fail(Code::corrupt, "segment " + std::to_string(segment_.number) +
                                   " is cut short: the file has " + std::to_string(size) +
                                   " of its " + std::to_string(segment_.capacity) + " bytes");
  }

  // Is there a frame near the front?  For a segment that ought to be unused.
  Result<bool> has_frames() {
    TRY(found, next_frame(segment_head_bytes, std::min(segment_.capacity, window_bytes)));
    return found.has_value();
  }

  // Writes the last batch again, and zeros up to where stale frames end.
  Result<void> settle(LastBatch& copy) {
    if (end > batch_begin) {
      // Older frames of its first page are written with it, and may be torn as well.
      const std::uint32_t page = batch_begin / page_bytes * page_bytes;
      TRY(at_risk, reader_.at(page, end - page));
      TRY_VOID(copy.keep(segment_.number, page, at_risk));
    }
    TRY(batch, reader_.at(batch_begin, end - batch_begin));
    std::string bytes(batch);
    bytes.resize(std::max(bytes.size(), std::size_t{stale_end} - batch_begin), '\0');
    if (bytes.empty()) return segment_.file->sync();
    return segment_.file->write_and_sync(batch_begin, as_bytes(bytes));
  }

  std::uint32_t end = segment_head_bytes;          // the next frame would begin here
  std::uint32_t batch_begin = segment_head_bytes;  // of the last batch
  std::uint32_t stale_end = segment_head_bytes;
  std::uint32_t next_number = 0;  // of the segment that the last frame names
  std::uint64_t frames = 0;

 private:
  struct Found {
    std::optional<Header> header;  // nothing: no frame verifies here
    std::string_view bytes;
  };

  Result<Found> frame_at(std::uint32_t at) {
    TRY(head, reader_.at(at, header_bytes));
    if (head.size() < header_bytes) return Found();
    const std::uint64_t seed = seed_at(stream_id_, position_of(segment_.number, at));
    const auto header = header_at(head, seed);
    if (!header || header->length > segment_.capacity - at - header_bytes) return Found();
    if (header->since_durable > at - segment_head_bytes) return Found();
    TRY(frame, reader_.at(at, header_bytes + header->length));
    if (!frame_verifies(frame, seed)) return Found();
    return Found{.header = header, .bytes = frame.substr(header_bytes)};
  }

  struct Witness {
    std::uint32_t at = 0;
    Header header;
  };
  // The first frame that verifies in [from, until), wherever it begins.
  Result<std::optional<Witness>> next_frame(std::uint32_t from, std::uint32_t until) {
    while (from < until) {
      TRY(bytes, reader_.from(from));
      std::uint32_t i = 0;
      while (i + header_bytes <= bytes.size() && !looks_like_header(bytes.data() + i)) i += 8;
      from += i;
      if (bytes.empty() || from >= until) break;
      if (i + header_bytes > bytes.size()) continue;  // needs the next window
      TRY(frame, frame_at(from));
      if (frame.header) return Witness{.at = from, .header = *frame.header};
      from += 8;
    }
    return std::nullopt;
  }

  // False at the end.
  Result<bool> take_one(EarlierRecords& earlier) {
    TRY(frame, frame_at(end));
    if (!frame.header) return false;
    const Header& header = *frame.header;
    const Place place{.segment = segment_.number, .byte = end, .length = header.length};
    if (auto applied = loglets_.apply(header, frame.bytes, place); !applied) {
      return fail(applied.error().code, name(end) + ": " + applied.error().detail);
    }
    TRY_VOID(earlier.note(header, frame.bytes));
    if (header.kind == Kind::end) {
      TRY_VOID(take_next_number(header.offset));
    }
    if (!is_padding(header)) ++frames;
    batch_begin = end - header.since_durable;
    end += frame_bytes(header.length);
    if ((header.flags & last_of_batch) != 0) end = round_up(end, sector_bytes);
    stale_end = end;
    return true;
  }

  Result<void> take_next_number(Offset number) {
    if (number.raw() <= segment_.number || number.raw() > UINT32_MAX) {
      return fail(Code::corrupt, name(end) + ": the end frame names the invalid next segment " +
                                     std::to_string(number.raw()));
    }
    next_number = static_cast<std::uint32_t>(number.raw());
    return {};
  }

  Result<void> rot(std::uint32_t witness) const {
    return fail(Code::corrupt,
                name(end) + ": corrupt frame; it is not a torn write, because the frame at byte " +
                    std::to_string(witness) + " shows that it had been synced");
  }

  std::string name(std::uint32_t at) const {
    return "segment " + std::to_string(segment_.number) + ", byte " + std::to_string(at);
  }

  Segment& segment_;
  Loglets& loglets_;
  const std::uint64_t stream_id_;
  Reader reader_;
};

// Of a file that has lost only unused space.
Result<void> restore_size(Segment& segment) {
  TRY(size, segment.file->size());
  if (size >= segment.capacity) return {};
  TRY_VOID(segment.file->truncate(segment.capacity));
  return segment.file->sync();
}

// A power cut can garble a head together with the first batch of its segment. A damaged head before
// a valid frame is corruption instead, unless the copy of the last batch has restored it.
Result<void> check_head(Segment& segment) {
  if (!segment.damaged_head) return {};
  std::string bytes(segment_head_bytes, '\0');
  TRY_VOID(segment.file->read(0, std::as_writable_bytes(std::span(bytes))));
  if (!decode_head(bytes)) return std::unexpected(*segment.damaged_head);
  segment.damaged_head.reset();
  return {};
}

// Precondition: the segment has no frame that may have been acknowledged.
Result<void> repair_head(Segment& segment, std::uint64_t stream_id) {
  if (!std::exchange(segment.damaged_head, std::nullopt)) return {};
  PROBE("wal.head_repaired");
  const SegmentHead head{
      .number = segment.number, .capacity = segment.capacity, .stream_id = stream_id};
  return segment.file->write_and_sync(0, as_bytes(encode_head(head)));
}

// A segment without an end is the last; if a later one was used, that end has rotted.
Result<void> check_unused(Segments& segments, std::size_t from, Loglets& loglets,
                          std::uint64_t stream_id) {
  for (std::size_t i = from; i < segments.all(); ++i) {
    Scan scan(segments.at(i), loglets, stream_id);
    TRY(used, scan.has_frames());
    if (!used) continue;
    return fail(Code::corrupt, "segment " + std::to_string(segments.at(from - 1).number) +
                                   " is truncated: it has no end frame, but the later segment " +
                                   std::to_string(segments.at(i).number) + " has data");
  }
  return {};
}

}  // namespace

Result<Recovered> recover(Segments& segments, LastBatch& copy, Loglets& loglets,
                          std::uint64_t stream_id, bool must_be_whole) {
  CHECK(segments.all() > 0);
  TRY_VOID(copy.put_back(segments));
  Recovered recovered;
  EarlierRecords earlier;
  std::unique_ptr<Scan> before;
  for (std::size_t i = 0;; ++i) {
    Segment& segment = segments.at(i);
    auto scan = std::make_unique<Scan>(segment, loglets, stream_id);
    TRY_VOID(scan->run(earlier));
    if (scan->frames > 0) TRY_VOID(check_head(segment));
    recovered.frames += scan->frames;
    if (scan->next_number == 0) {
      TRY_VOID(scan->check_not_cut());
      TRY_VOID(scan->look_behind());
      TRY_VOID(check_unused(segments, i + 1, loglets, stream_id));
      if (must_be_whole) TRY_VOID(earlier.check_none_is_lost(loglets, segments.at(0).number));
      // A segment is retired only after a later one has durable frames.
      if (must_be_whole && recovered.frames == 0 && segment.number > 1) {
        return fail(Code::corrupt, "a segment before segment " + std::to_string(segment.number) +
                                       " is missing: only unused ones are left");
      }
      TRY_VOID(earlier.check_oldest_is_there(segments.at(0).number));
      if (scan->frames == 0 && before != nullptr) TRY_VOID(before->settle(copy));
      TRY_VOID(scan->settle(copy));
      for (std::size_t k = i; k < segments.all(); ++k) {
        TRY_VOID(restore_size(segments.at(k)));
        TRY_VOID(repair_head(segments.at(k), stream_id));
      }
      segments.use_first(i + 1);
      recovered.head = position_of(segment.number, scan->end);
      recovered.zeroed_bytes = scan->stale_end - scan->end;
      recovered.oldest_needed = earlier.oldest_needed();
      return recovered;
    }
    if (i + 1 == segments.all() || segments.at(i + 1).number != scan->next_number) {
      return fail(Code::corrupt, "segment " + std::to_string(scan->next_number) +
                                     " is missing: segment " + std::to_string(segment.number) +
                                     " names it as its successor");
    }
    before = std::move(scan);
  }
}

}  // namespace perdure::wal
