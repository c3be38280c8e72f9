#include "engine/base/hex.h"

#include "engine/base/bytes.h"

namespace perdure {

std::string hexadecimal(std::string_view bytes, std::string_view digits) {
  std::string text;
  text.reserve(2 * bytes.size());
  for (const unsigned char byte : bytes) {
    text += digits[byte >> 4];
    text += digits[byte & 15];
  }
  return text;
}

std::string padded_hexadecimal(std::uint64_t number) {
  std::string bytes;
  put_be(bytes, number);
  return hexadecimal(bytes);
}

std::optional<std::uint8_t> hex_digit_value(char digit) {
  if (digit >= '0' && digit <= '9') return digit - '0';
  const int lower = digit | 0x20;
  if (lower < 'a' || lower > 'f') return std::nullopt;
  return lower - 'a' + 10;
}

std::optional<std::string> from_hexadecimal(std::string_view digits) {
  if (digits.size() % 2 != 0) return std::nullopt;
  std::string bytes;
  for (std::size_t i = 0; i < digits.size(); i += 2) {
    const auto high = hex_digit_value(digits[i]), low = hex_digit_value(digits[i + 1]);
    if (!high || !low) return std::nullopt;
    bytes += static_cast<char>(*high << 4 | *low);
  }
  return bytes;
}

}  // namespace perdure
