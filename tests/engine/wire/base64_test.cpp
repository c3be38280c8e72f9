#include "engine/wire/base64.h"

#include <gtest/gtest.h>

#include <string>

namespace perdure::wire {
namespace {

TEST(base64, each_length_is_written_in_both_alphabets) {
  EXPECT_EQ(base64(""), "");
  EXPECT_EQ(base64("\xfb"), "+w==");
  EXPECT_EQ(base64("\xfb\xff"), "+/8=");
  EXPECT_EQ(base64("\xfb\xff\xbf"), "+/+/");
  EXPECT_EQ(base64url("\xfb"), "-w");
  EXPECT_EQ(base64url("\xfb\xff"), "-_8");
  EXPECT_EQ(base64url("\xfb\xff\xbf"), "-_-_");
}

TEST(base64, only_the_lenient_decoder_accepts_other_spellings) {
  EXPECT_EQ(base64url_decode("-_8").value(), "\xfb\xff");
  for (const char* text : {"+/8=", "+/8", "-_8=", "-_9"}) {
    EXPECT_EQ(decode_base64(text).value(), "\xfb\xff") << text;
    EXPECT_FALSE(base64url_decode(text)) << text;
  }
  for (const char* text : {"A", "AAAAA", "A A=", "A=A="}) {
    EXPECT_FALSE(decode_base64(text)) << text;
    EXPECT_FALSE(base64url_decode(text)) << text;
  }
}

}  // namespace
}  // namespace perdure::wire
