#include "engine/tables/payloads.h"

#include <array>
#include <utility>

#include "engine/wire/compression.h"

namespace perdure::tables {
namespace {

// In the header of a stored frame. A handler never receives it.
constexpr std::uint16_t reference_flag = 0x0001;

constexpr std::string_view compressed_marker = "\x07LZ4";  // Protobuf has no wire type 7.

// What follows the marker.
struct CompressedRow {
  std::string_view head;
  std::uint32_t size = 0;
  std::string_view block;
  static constexpr auto fields = wire::list(wire::field(1, "head", &CompressedRow::head),
                                            wire::field(2, "size", &CompressedRow::size),
                                            wire::field(3, "block", &CompressedRow::block));
};

// A block expands straight into the frame.
Result<void> put_frame_of_row(std::string& frames, wire::MessageType type, std::string_view row) {
  if (!row.starts_with(compressed_marker)) {
    wire::put_frame(frames, type, row);
    return {};
  }
  TRY(parts, wire::decode<CompressedRow>(row.substr(compressed_marker.size())));
  const std::size_t length_at = frames.size() + wire::frame_header_bytes - sizeof(std::uint32_t);
  wire::put_frame(frames, type, parts.head);
  put_be(frames.data() + length_at, static_cast<std::uint32_t>(parts.head.size() + parts.size));
  return wire::decompress_to(frames, parts.block, parts.size);
}

bool has_references(std::string_view frames) {
  while (const auto frame = wire::next_frame(frames)) {
    if (referenced_payload(*frame)) return true;
  }
  return false;
}

}  // namespace

Key payload_key(std::uint64_t number) {
  return Key().be(static_cast<std::uint8_t>(payload_kind)).be(number);
}

Key payload_expiry_key(Bucket bucket, std::uint64_t number) {
  return Key().be(static_cast<std::uint8_t>(payload_expiry_kind)).be(bucket).be(number);
}

std::uint64_t payload_number_in(std::string_view key) {
  return get_be<std::uint64_t>(key.substr(key.size() - sizeof(std::uint64_t)));
}

Bucket bucket_in_payload_expiry(std::string_view key) { return get_be<Bucket>(key.substr(1)); }

// Varints: the first number, then the distance of each other number from the first.
void append_payload_number(std::string& list, std::uint64_t number) {
  const std::uint64_t first = list.empty() ? 0 : wire::detail::Reader{list}.varint();
  CHECK(number > first);
  std::array<char, 10> bytes{};
  list.append(bytes.data(), wire::detail::put_varint(bytes.data(), number - first));
}

std::vector<std::uint64_t> decode_payload_numbers(std::string_view list) {
  std::vector<std::uint64_t> numbers;
  for (wire::detail::Reader in{list}; !in.rest.empty() && in.wrong == nullptr;) {
    numbers.push_back(in.varint() + (numbers.empty() ? 0 : numbers.front()));
  }
  return numbers;
}

void put_reference(std::string& frames, wire::MessageType type, std::uint64_t number) {
  std::array<char, sizeof(number)> bytes{};
  put_be(bytes.data(), number);
  wire::put_frame(frames, type, {bytes.data(), bytes.size()}, reference_flag);
}

std::optional<std::uint64_t> referenced_payload(const wire::FrameView& frame) {
  if (frame.header.flags != reference_flag || frame.payload.size() != sizeof(std::uint64_t)) {
    return std::nullopt;
  }
  return get_be<std::uint64_t>(frame.payload);
}

std::string compressed_payload_row(std::string_view head, const wire::CompressedPayload& rest) {
  std::string row(compressed_marker);
  wire::encode_to(row, CompressedRow{.head = head, .size = rest.size, .block = rest.block});
  return row;
}

Result<std::string_view> payload_in_row(std::string_view row, std::string& buffer) {
  if (!row.starts_with(compressed_marker)) return row;
  TRY(parts, wire::decode<CompressedRow>(row.substr(compressed_marker.size())));
  buffer = parts.head;
  TRY_VOID(wire::decompress_to(buffer, parts.block, parts.size));
  return buffer;
}

Result<bool> resolve_references(std::string& frames, const ReadPayload& read) {
  if (!has_references(frames)) return true;
  std::string resolved;
  std::string_view rest = frames;
  while (const auto frame = wire::next_frame(rest)) {
    TRY(found, append_resolved(resolved, *frame, read));
    if (!found) return false;
  }
  frames = std::move(resolved);
  return true;
}

Result<bool> append_resolved(std::string& frames, const wire::FrameView& frame,
                             const ReadPayload& read) {
  const std::optional<std::uint64_t> number = referenced_payload(frame);
  if (!number) {
    wire::put_frame(frames, frame.header.type, frame.payload);
    return true;
  }
  Result<void> appended;
  const auto append = [&](std::string_view row) {
    appended = put_frame_of_row(frames, frame.header.type, row);
  };
  TRY(found, read(payload_key(*number), append));
  TRY_VOID(appended);
  return found;
}

Result<wire::Outcome> outcome_in_payload(std::string_view payload) {
  std::string buffer;
  TRY(whole, payload_in_row(payload, buffer));
  TRY(output, wire::decode<wire::OutputCommand>(whole));
  return std::move(output.result);
}

}  // namespace perdure::tables
