#include "engine/wire/compression.h"

#include <lz4.h>

#include <memory>
#include <utility>
#include <vector>

namespace perdure::wire {
namespace {

constexpr std::size_t lz4_ratio_max = 255;

// `AnyCommand` is Command or const Command.
template <class AnyCommand>
auto* find_payload(AnyCommand& command) {
  if (auto* invoke = std::get_if<Invoke>(&command.body)) return &invoke->input;
  if (auto* entry = std::get_if<Entry>(&command.body)) return &entry->payload;
  auto* run = std::get_if<CompleteRun>(&command.body);
  auto* value = run != nullptr ? std::get_if<Value>(&run->result) : nullptr;
  if (auto* respond = std::get_if<Respond>(&command.body))
    value = std::get_if<Value>(&respond->result);
  return value != nullptr ? &value->content : nullptr;
}

// The part of a Record that uncompressed_size() needs.
struct CompressedSizes {
  struct Payload {
    std::uint32_t size = 0;
    std::string_view block;
    static constexpr auto fields =
        list(field(2, "size", &Payload::size), field(3, "block", &Payload::block));
  };
  std::vector<Payload> payloads;
  static constexpr auto fields = list(field(6, "compressed", &CompressedSizes::payloads));
};

}  // namespace

const std::string* payload_of(const Command& command) { return find_payload(command); }

std::string compress(std::string_view bytes) {
  CHECK(bytes.size() <= LZ4_MAX_INPUT_SIZE);
  const int capacity = LZ4_compressBound(static_cast<int>(bytes.size()));
  // The state is too large for a fiber's stack.
  const auto state = std::make_unique_for_overwrite<LZ4_stream_t>();
  std::string block;
  block.resize_and_overwrite(static_cast<std::size_t>(capacity), [&](char* into, std::size_t) {
    return static_cast<std::size_t>(LZ4_compress_fast_extState(state.get(), bytes.data(), into,
                                                               static_cast<int>(bytes.size()),
                                                               capacity, /*acceleration=*/1));
  });
  CHECK(!block.empty());
  if (block.size() < bytes.size() / 2) block.shrink_to_fit();
  return block;
}

Result<void> decompress_to(std::string& out, std::string_view block, std::size_t size) {
  const std::size_t before = out.size();
  bool is_whole = false;
  if (std::max(size, block.size()) <= LZ4_MAX_INPUT_SIZE && size <= block.size() * lz4_ratio_max) {
    out.resize_and_overwrite(before + size, [&](char* into, std::size_t) {
      const int wanted = static_cast<int>(size);
      is_whole = LZ4_decompress_safe(block.data(), into + before, static_cast<int>(block.size()),
                                     wanted) == wanted;
      return is_whole ? before + size : before;
    });
  }
  if (is_whole) return {};
  return fail(Code::corrupt,
              "a compressed payload does not expand to its " + std::to_string(size) + " bytes");
}

std::string encode_for_log(Record& record) {
  std::vector<std::string> aside(record.compressed.size());
  const auto swap_payloads = [&] {
    for (std::size_t i = 0; i < aside.size(); ++i) {
      std::string* const payload = find_payload(record.commands.at(record.compressed[i].command));
      CHECK(payload != nullptr);
      payload->swap(aside[i]);
    }
  };
  swap_payloads();
  std::string bytes = encode(record);
  swap_payloads();
  return bytes;
}

Result<Record> decode_from_log(std::string_view bytes) {
  TRY(record, decode<Record>(bytes));
  std::size_t next = 0;
  for (const CompressedPayload& compressed : record.compressed) {
    const std::size_t at = compressed.command;
    std::string* const payload =
        at >= next && at < record.commands.size() ? find_payload(record.commands[at]) : nullptr;
    if (payload == nullptr || !payload->empty()) {
      return fail(Code::corrupt,
                  "a compressed payload does not belong to command " + std::to_string(at));
    }
    TRY_VOID(decompress_to(*payload, compressed.block, compressed.size));
    next = at + 1;
  }
  return std::move(record);
}

std::size_t uncompressed_size(std::string_view bytes) {
  std::size_t size = bytes.size();
  const CompressedSizes sizes = decode<CompressedSizes>(bytes).value_or(CompressedSizes());
  for (const auto& payload : sizes.payloads) size = size - payload.block.size() + payload.size;
  return size;
}

}  // namespace perdure::wire
