#include "engine/wire/base64.h"

#include <algorithm>
#include <array>
#include <cstdint>

namespace perdure::wire {
namespace {

constexpr std::string_view base64_digits =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
constexpr std::string_view base64url_digits =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
constexpr std::uint8_t not_base64 = 64;
constexpr std::array<std::uint8_t, 256> base64_values = [] {
  std::array<std::uint8_t, 256> values = {};
  values.fill(not_base64);
  for (const std::string_view digits : {base64_digits, base64url_digits}) {
    for (std::uint8_t i = 0; i < 64; ++i) values[static_cast<unsigned char>(digits[i])] = i;
  }
  return values;
}();

void append_padded_base64(std::string& out, std::string_view bytes, std::string_view digits) {
  std::size_t at = out.size();
  out.resize(at + ((bytes.size() + 2) / 3 * 4), '=');
  for (std::size_t i = 0; i < bytes.size(); i += 3, at += 4) {
    const std::size_t count = std::min<std::size_t>(3, bytes.size() - i);
    std::uint32_t group = 0;
    for (std::size_t k = 0; k < 3; ++k) {
      group = (group << 8) | (k < count ? static_cast<unsigned char>(bytes[i + k]) : 0u);
    }
    for (std::size_t k = 0; k <= count; ++k) out[at + k] = digits[(group >> (18 - (6 * k))) & 63];
  }
}

}  // namespace

std::string base64(std::string_view bytes) {
  std::string text;
  append_base64(text, bytes);
  return text;
}

void append_base64(std::string& out, std::string_view bytes) {
  append_padded_base64(out, bytes, base64_digits);
}

Result<std::string> decode_base64(std::string_view text) {
  for (int i = 0; i < 2 && text.ends_with('='); ++i) text.remove_suffix(1);
  if (text.size() % 4 == 1) return fail(Code::invalid, "the base64 text is truncated");
  std::string bytes(text.size() * 3 / 4, '\0');
  std::size_t at = 0;
  std::uint32_t group = 0;
  int bits = 0;
  for (const char c : text) {
    const std::uint8_t value = base64_values[static_cast<unsigned char>(c)];
    if (value == not_base64) return fail(Code::invalid, "the text is not base64");
    group = (group << 6) | value;
    bits += 6;
    if (bits < 8) continue;
    bits -= 8;
    bytes[at++] = static_cast<char>((group >> bits) & 0xFF);
  }
  return bytes;
}

std::string base64url(std::string_view bytes) {
  std::string text;
  append_padded_base64(text, bytes, base64url_digits);
  while (text.ends_with('=')) text.pop_back();
  return text;
}

Result<std::string> base64url_decode(std::string_view text) {
  for (const char c : text) {
    if (base64_values[static_cast<unsigned char>(c)] == not_base64 || c == '+' || c == '/')
      return fail(Code::invalid, std::string("'") + c + "' is not a base64url digit");
  }
  Result<std::string> bytes = decode_base64(text);
  if (!bytes) return fail(Code::invalid, "truncated base64url text");
  const std::size_t unused_bits = text.size() * 6 % 8;
  if (unused_bits > 0 &&
      base64_values[static_cast<unsigned char>(text.back())] % (1u << unused_bits) != 0)
    return fail(Code::invalid, "base64url text has non-zero trailing bits");
  return bytes;
}

}  // namespace perdure::wire
