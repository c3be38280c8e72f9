#include "engine/wire/codec.h"

#include <algorithm>

#include "engine/base/hex.h"

namespace perdure::wire::detail {

std::uint64_t Reader::long_varint() {
  std::uint64_t value = 0;
  const char* const begin = rest.data();
  const std::size_t size = rest.size();
#pragma GCC unroll 10
  for (std::size_t i = 0; i < 10; ++i) {
    if (i == size) return broken("truncated varint");
    const auto byte = static_cast<unsigned char>(begin[i]);
    value |= std::uint64_t{byte & 0x7Fu} << (7 * i);
    if (byte >= 0x80) continue;
    rest.remove_prefix(i + 1);
    return value;
  }
  return broken("varint is longer than 10 bytes");
}

void Reader::skip(WireType type) {
  switch (type) {
    case WireType::varint: varint(); return;
    case WireType::bytes: bytes(); return;
    case WireType::fixed64: drop(8); return;
    case WireType::fixed32: drop(4); return;
  }
  broken("unknown wire type");
}

void Reader::drop(std::size_t size) {
  if (size > rest.size()) return void(broken("truncated fixed-size field"));
  rest.remove_prefix(size);
}

std::uint64_t Reader::broken(const char* why) {
  if (!wrong) wrong = why;
  rest = {};
  return 0;
}

void show_bytes(std::string& out, std::string_view bytes) {
  const bool printable = std::ranges::all_of(bytes, [](char c) { return c >= ' ' && c <= '~'; });
  if (printable) {
    out.append("'").append(bytes).append("'");
    return;
  }
  out.append("0x").append(hexadecimal(bytes));
}

}  // namespace perdure::wire::detail
