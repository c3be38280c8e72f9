// engine/base/bytes.h
//
// Bytes are std::string: owned, movable, and every library here takes them.  A view
// of them is std::string_view.  Integers that are compared as bytes (table keys,
// wire headers) are big-endian; put_be and get_be are the only places that know.
#pragma once

#include <bit>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <span>
#include <string>
#include <string_view>

#include "engine/base/check.h"

namespace perdure {

// From the machine's order of bytes to big-endian, or back.
template <std::unsigned_integral Int>
constexpr Int big_endian(Int value) {
  return std::endian::native == std::endian::big ? value : std::byteswap(value);
}

// Into sizeof(Int) bytes that are there; returns their end.
template <std::unsigned_integral Int>
char* put_be(char* at, Int value) {
  value = big_endian(value);
  std::memcpy(at, &value, sizeof(Int));
  return at + sizeof(Int);
}

template <std::unsigned_integral Int>
void put_be(std::string& out, Int value) {
  char bytes[sizeof(Int)];
  put_be(bytes, value);
  out.append(bytes, sizeof(Int));
}

// Reads the first sizeof(Int) bytes; the caller has made sure that they are there.
template <std::unsigned_integral Int>
Int get_be(std::string_view bytes) {
  CHECK(bytes.size() >= sizeof(Int));
  Int value;
  std::memcpy(&value, bytes.data(), sizeof(Int));
  return big_endian(value);
}

inline std::span<const std::byte> as_bytes(std::string_view text) {
  return std::as_bytes(std::span(text.data(), text.size()));
}

// XXH3-64, seed 0 unless given.  Not for strangers' input where they could gain by
// collisions: those go through SHA-256.
std::uint64_t hash64(std::string_view bytes, std::uint64_t seed = 0);

}  // namespace perdure
