#include <gtest/gtest.h>

#include <string>

#include "engine/wire/time_text.h"

namespace perdure::wire::instant_text_test {
namespace {

std::string parsed(std::string_view text) {
  const Result<WallTime> time = instant_from_text(text);
  return time ? instant_text(*time, 3, "Z") : time.error().detail;
}

TEST(InstantFromText, AcceptsEverySpellingWithAZone) {
  for (const char* text : {"2027-01-05T09:30:00Z", " 2027-01-05t09:30z ", "2027-01-05 09:30:00 UTC",
                           "2027-01-05T10:30:00+01:00", "2027-01-05 04:00:00 -0530",
                           "2027-01-04T23:30:00,000999999-10"})
    EXPECT_EQ(parsed(text), "2027-01-05T09:30:00.000Z") << text;
  EXPECT_EQ(parsed("2028-02-29T00:00:00.5Z"), "2028-02-29T00:00:00.500Z");
}

TEST(InstantFromText, RefusesOtherText) {
  EXPECT_TRUE(parsed("2027-01-05T09:30:00").contains("has no time zone"));
  for (const char* text : {"", "09:30", "2027-01-05", "2027-02-29T09:30Z", "2027-01-05T24:00Z",
                           "2027-01-05T09:30:00.Z", "2027-01-05T09:30+1", "2027-01-05T09:30Z!"})
    EXPECT_TRUE(parsed(text).contains("is not a time like")) << text;
}

}  // namespace
}  // namespace perdure::wire::instant_text_test
