#include "engine/base/growth.h"

#include <gtest/gtest.h>

#include <cstdint>

namespace perdure {
namespace {

TEST(growth, a_message_of_the_announced_size_stays_in_one_buffer) {
  const std::string piece(1000, 'x');
  std::string message;
  append_piece(message, piece, 20'000);
  const char* const buffer = message.data();
  for (int i = 1; i < 20; ++i) append_piece(message, piece, 20'000);
  EXPECT_EQ(message.data(), buffer);
  EXPECT_EQ(message, std::string(20'000, 'x'));
}

TEST(growth, a_false_announcement_takes_little_memory_and_loses_nothing) {
  const std::string piece(100, 'x');
  for (const std::size_t announced : {std::size_t{0}, std::size_t{150}, SIZE_MAX}) {
    std::string message;
    for (int i = 0; i < 3; ++i) append_piece(message, piece, announced);
    EXPECT_EQ(message, std::string(300, 'x'));
    EXPECT_LT(message.capacity(), 10'000);
  }
}

}  // namespace
}  // namespace perdure
