#include "engine/http/repeated_token.h"

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <optional>

namespace perdure::http {
namespace {

constexpr std::size_t token_field_bytes_min = 128;
constexpr std::size_t authorization_index = 23;  // in the static table of RFC 7541

unsigned byte_at(std::string_view bytes, std::size_t at) {
  return static_cast<unsigned char>(bytes[at]);
}

std::size_t payload_size_in(std::string_view frame) {
  return (byte_at(frame, 0) << 16U) | (byte_at(frame, 1) << 8U) | byte_at(frame, 2);
}

// RFC 7541, section 5.1. `prefix` masks the bits of the first byte that belong to the number.
std::optional<std::size_t> take_hpack_number(std::string_view& block, unsigned prefix) {
  if (block.empty()) return std::nullopt;
  std::size_t number = byte_at(block, 0) & prefix;
  block.remove_prefix(1);
  if (number < prefix) return number;
  for (unsigned shift = 0; shift <= 21 && !block.empty(); shift += 7) {
    const unsigned byte = byte_at(block, 0);
    block.remove_prefix(1);
    number += std::size_t{byte & 0x7fU} << shift;
    if (byte < 0x80) return number;
  }
  return std::nullopt;
}

bool skip_hpack_string(std::string_view& block) {
  const std::optional<std::size_t> size = take_hpack_number(block, 0x7f);
  if (!size || *size > block.size()) return false;
  block.remove_prefix(*size);
  return true;
}

// Returns the first long `authorization` field that is not added to the table, or "".
std::string_view token_field_in(std::string_view block) {
  while (block.size() >= token_field_bytes_min) {
    const std::string_view start = block;
    const unsigned kind = byte_at(block, 0);
    if (kind >= 0x80 || (kind & 0xe0U) == 0x20) {  // an indexed field, or the table's new size
      if (!take_hpack_number(block, kind >= 0x80 ? 0x7f : 0x1f)) break;
      continue;
    }
    const bool is_added = kind >= 0x40;
    const std::optional<std::size_t> name = take_hpack_number(block, is_added ? 0x3f : 0x0f);
    if (!name || (*name == 0 && !skip_hpack_string(block)) || !skip_hpack_string(block)) break;
    const std::string_view field = start.substr(0, start.size() - block.size());
    if (!is_added && *name == authorization_index && field.size() >= token_field_bytes_min)
      return field;
  }
  return {};
}

// The same for the frame that `input` starts with, if all of a head is there, without padding.
std::string_view token_field_of_frame(std::string_view input) {
  constexpr unsigned headers_type = 1, end_headers = 0x04, padded = 0x08, priority = 0x20;
  constexpr std::size_t header_bytes = 9, priority_bytes = 5, payload_bytes_max = 16'384;
  if (input.size() < token_field_bytes_min || byte_at(input, 3) != headers_type) return {};
  const unsigned flags = byte_at(input, 4);
  const std::size_t size = payload_size_in(input);
  if ((flags & (end_headers | padded)) != end_headers || size < token_field_bytes_min ||
      size > std::min(payload_bytes_max, input.size() - header_bytes))
    return {};
  return token_field_in(
      input.substr(header_bytes, size).substr((flags & priority) != 0 ? priority_bytes : 0));
}

// A proxy may carry the requests of several clients, so the time must not show where they differ.
bool is_same_token(std::string_view one, std::string_view other) {
  if (one.size() != other.size()) return false;
  std::uint64_t difference = 0;
  for (std::size_t at = 0; at < one.size(); at += sizeof difference) {
    const std::size_t start = std::min(at, one.size() - sizeof difference);
    std::uint64_t ours = 0, theirs = 0;
    std::memcpy(&ours, &one[start], sizeof ours);
    std::memcpy(&theirs, &other[start], sizeof theirs);
    difference |= ours ^ theirs;
  }
  return difference == 0;
}

}  // namespace

std::string_view RepeatedToken::next_piece(std::string_view& input) {
  piece_ = Piece::other;
  const std::string_view all = input;
  while (!input.empty()) {
    if (payload_left_ > 0) {
      const std::size_t skipped = std::min(payload_left_, input.size());
      payload_left_ -= skipped;
      input.remove_prefix(skipped);
      continue;
    }
    if (const auto field =
            frame_header_size_ == 0 ? token_field_of_frame(input) : std::string_view();
        !field.empty()) {
      if (input.size() == all.size()) return take_frame(input, field);
      break;
    }
    const std::size_t copied =
        input.copy(&frame_header_.at(frame_header_size_), frame_header_bytes - frame_header_size_);
    input.remove_prefix(copied);
    frame_header_size_ = (frame_header_size_ + copied) % frame_header_bytes;
    if (frame_header_size_ == 0)
      payload_left_ = payload_size_in({frame_header_.data(), frame_header_bytes});
  }
  return all.substr(0, all.size() - input.size());
}

std::string_view RepeatedToken::take_frame(std::string_view& input, std::string_view field) {
  const std::string_view frame = input.substr(0, frame_header_bytes + payload_size_in(input));
  input.remove_prefix(frame.size());
  if (!has_value_ || !is_same_token(field, field_)) {
    piece_ = Piece::new_token;
    field_ = field;
    has_value_ = false;
    tokens_in_head_ = 0;
    return frame;
  }
  piece_ = Piece::repeated_token;
  const auto start = static_cast<std::size_t>(field.data() - frame.data());
  shortened_.assign(frame.substr(0, start)).append(frame.substr(start + field.size()));
  const std::size_t size = shortened_.size() - frame_header_bytes;
  shortened_[1] = static_cast<char>(size >> 8U);  // Byte 0 is zero in a frame of 16 KiB.
  shortened_[2] = static_cast<char>(size);
  return shortened_;
}

void RepeatedToken::note_token(std::string_view value) {
  ++tokens_in_head_;
  value_ = value;
}

const std::string* RepeatedToken::end_head() {
  if (piece_ == Piece::new_token) has_value_ = tokens_in_head_ == 1;
  return piece_ == Piece::repeated_token ? &value_ : nullptr;
}

}  // namespace perdure::http
