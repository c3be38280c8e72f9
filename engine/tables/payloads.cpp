#include "engine/tables/payloads.h"

#include <array>
#include <utility>

namespace perdure::tables {
namespace {

// In the header of a stored frame. A handler never receives it.
constexpr std::uint16_t reference_flag = 0x0001;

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

Result<bool> resolve_references(std::string& frames, const ReadPayload& read) {
  if (!has_references(frames)) return true;
  std::string resolved;
  std::string_view rest = frames;
  while (const auto frame = wire::next_frame(rest)) {
    const auto append = [&](std::string_view payload) {
      wire::put_frame(resolved, frame->header.type, payload);
    };
    const std::optional<std::uint64_t> number = referenced_payload(*frame);
    if (!number) {
      append(frame->payload);
      continue;
    }
    TRY(found, read(payload_key(*number), append));
    if (!found) return false;
  }
  frames = std::move(resolved);
  return true;
}

Result<wire::Outcome> outcome_in_payload(std::string_view payload) {
  TRY(output, wire::decode<wire::OutputCommand>(payload));
  return std::move(output.result);
}

}  // namespace perdure::tables
