#include <gtest/gtest.h>

#include "engine/invoker/failure.h"

namespace tests::refusal_text_test {
namespace {

TEST(RefusalText, DoesNotMakeARepeatedFailureANewOne) {
  using perdure::invoker::failure;
  const auto first = failure("RT0010", "status 502; its response says: request 1");
  EXPECT_TRUE(failure("RT0010", "status 502; its response says: request 2").repeats(first));
  EXPECT_FALSE(failure("RT0010", "status 504; its response says: request 1").repeats(first));
}

}  // namespace
}  // namespace tests::refusal_text_test
