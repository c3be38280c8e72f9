#include "engine/base/hex.h"

#include <gtest/gtest.h>

#include <string>

namespace perdure {
namespace {

TEST(hex, bytes_and_numbers_are_written_with_leading_zeros) {
  const std::string bytes("\x00\x0a\xff", 3);
  EXPECT_EQ(hexadecimal(bytes), "000aff");
  EXPECT_EQ(hexadecimal(bytes, upper_hex_digits), "000AFF");
  EXPECT_EQ(padded_hexadecimal(0x1a2b), "0000000000001a2b");
}

TEST(hex, only_whole_pairs_of_digits_are_read) {
  EXPECT_EQ(from_hexadecimal("000aFf"), std::string("\x00\x0a\xff", 3));
  EXPECT_EQ(from_hexadecimal(""), "");
  for (const char* text : {"0", "0g", "+1", " 1", "@0", "`0", "\xc1\x31"})
    EXPECT_EQ(from_hexadecimal(text), std::nullopt) << text;
}

}  // namespace
}  // namespace perdure
