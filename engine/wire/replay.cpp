#include "engine/wire/replay.h"

#include <utility>

#include "engine/base/bytes.h"

namespace perdure::wire {
namespace {

constexpr std::uint32_t state_map_field = 4, state_key_field = 1, state_value_field = 2;
constexpr std::size_t start_fields_bytes = 192;  // Usually enough, apart from the keys.

// All three field numbers have a tag of one byte.
std::size_t with_tag_and_length(std::size_t bytes) {
  return 1 + detail::varint_size(bytes) + bytes;
}

std::size_t state_entry_bytes(const StateView& entry) {
  return (entry.key.empty() ? 0 : with_tag_and_length(entry.key.size())) +
         (entry.value.empty() ? 0 : with_tag_and_length(entry.value.size()));
}

char* put_unless_empty(char* at, std::uint32_t number, std::string_view bytes) {
  if (bytes.empty()) return at;
  at = detail::put_length(at, number, bytes.size());
  return at + bytes.copy(at, bytes.size());
}

}  // namespace

void encode_state(Replay& replay, std::span<const StateView> entries) {
  CHECK(replay.encoded_state.empty());
  std::size_t size = frame_header_bytes;
  for (const StateView& entry : entries) size += with_tag_and_length(state_entry_bytes(entry));
  const std::size_t key_bytes =
      replay.target.key.size() + (replay.idempotency_key ? replay.idempotency_key->size() : 0);
  replay.encoded_state.reserve(size + start_fields_bytes + key_bytes + replay.frames.size());
  replay.encoded_state.resize_and_overwrite(size, [&](char* begin, std::size_t) {
    char* at = put_be(begin, std::uint64_t{0});
    for (const StateView& entry : entries) {
      at = detail::put_length(at, state_map_field, state_entry_bytes(entry));
      at = put_unless_empty(at, state_key_field, entry.key);
      at = put_unless_empty(at, state_value_field, entry.value);
    }
    CHECK(at == begin + size);
    return size;
  });
}

std::string opening_frames(const StartMessage& start, Replay& replay) {
  std::string bytes = std::exchange(replay.encoded_state, {});
  if (bytes.empty()) {
    bytes.reserve(frame_header_bytes + encoded_size(start) + replay.frames.size());
    bytes.resize(frame_header_bytes);
  }
  encode_to(bytes, start);
  char* const flags = put_be(bytes.data(), static_cast<std::uint16_t>(MessageType::start));
  put_be(put_be(flags, std::uint16_t{0}),
         static_cast<std::uint32_t>(bytes.size() - frame_header_bytes));
  bytes.append(replay.frames);
  return bytes;
}

}  // namespace perdure::wire
