#include "engine/http/headers.h"

#include <gtest/gtest.h>

namespace perdure::http {
namespace {

TEST(headers, every_byte_of_a_value_is_checked_at_every_position) {
  for (std::size_t size = 3; size <= 20; ++size) {
    for (std::size_t at = 1; at + 1 < size; ++at) {
      for (int byte = 0; byte < 256; ++byte) {
        std::string value(size, 'a');
        value[at] = static_cast<char>(byte);
        const bool is_allowed = byte == '\t' || (byte >= 0x20 && byte != 0x7f);
        ASSERT_EQ(is_header_value(value), is_allowed) << size << ' ' << at << ' ' << byte;
      }
    }
  }
  EXPECT_FALSE(is_header_value("\naaaaaaaaaaa"));
  EXPECT_FALSE(is_header_value("aaaaaaaaaaa\n"));
}

}  // namespace
}  // namespace perdure::http
