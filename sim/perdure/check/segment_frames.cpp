#include "sim/perdure/check/segment_frames.h"

#include <optional>

namespace perdure::sim {

namespace {

std::optional<wal::SegmentHead> head_of(const std::string& file) {
  if (file.size() < wal::segment_head_bytes) return std::nullopt;
  const auto head = wal::decode_head(std::string_view(file).substr(0, wal::segment_head_bytes));
  return head ? std::optional(*head) : std::nullopt;
}

// The frame that verifies there, header and bytes; empty: none does.
struct Frame {
  wal::Header header;
  std::string_view bytes;
};
std::optional<Frame> frame_at(const std::string& file, std::uint32_t at,
                              const wal::SegmentHead& head) {
  if (at + wal::header_bytes > file.size()) return std::nullopt;
  const std::string_view rest = std::string_view(file).substr(at);
  const std::uint64_t seed = wal::seed_at(head.stream_id, wal::position_of(head.number, at));
  const auto header = wal::header_at(rest, seed);
  if (!header || rest.size() < wal::header_bytes + header->length) return std::nullopt;
  if (!wal::frame_verifies(rest.substr(0, wal::header_bytes + header->length), seed)) {
    return std::nullopt;
  }
  return Frame{.header = *header, .bytes = rest.substr(wal::header_bytes, header->length)};
}

// Where the frame after the one at `at` begins; 0 if none verifies at `at`.
std::uint32_t end_of(const std::optional<Frame>& frame, std::uint32_t at) {
  if (!frame) return 0;
  const std::uint32_t end = at + wal::frame_bytes(frame->header.length);
  const bool ends_batch = (frame->header.flags & wal::last_of_batch) != 0;
  return ends_batch ? wal::round_up(end, wal::sector_bytes) : end;
}

}  // namespace

bool SegmentFrames::goes_on(const std::string& file) {
  const auto head = head_of(file);
  const bool same = head && number_ == head->number &&
                    (last_ == 0 || end_of(frame_at(file, last_, *head), last_) == read_);
  if (same) return true;
  *this = {};
  if (!head) return false;
  number_ = head->number;
  read_ = wal::segment_head_bytes;
  return false;
}

void SegmentFrames::read_on(const std::string& file, const See& see) {
  const auto head = head_of(file);
  if (!head || read_ == 0) return;
  while (const auto frame = frame_at(file, read_, *head)) {
    see(frame->header, read_, frame->bytes);
    last_ = read_;
    read_ = end_of(frame, last_);
  }
}

}  // namespace perdure::sim
