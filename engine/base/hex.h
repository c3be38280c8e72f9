// Bytes and numbers as hexadecimal text.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace perdure {

inline constexpr std::string_view lower_hex_digits = "0123456789abcdef";
inline constexpr std::string_view upper_hex_digits = "0123456789ABCDEF";

// Two digits for each byte.
std::string hexadecimal(std::string_view bytes, std::string_view digits = lower_hex_digits);
// Always 16 digits, in lower case.
std::string padded_hexadecimal(std::uint64_t number);

// These accept both cases.
std::optional<std::uint8_t> hex_digit_value(char digit);
std::optional<std::string> from_hexadecimal(std::string_view digits);

}  // namespace perdure
