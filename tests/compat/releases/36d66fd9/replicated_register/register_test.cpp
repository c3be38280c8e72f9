// The simulation as a unit test.
#include "scenarios.h"
#include "sim/framework/api/gtest.h"

TEST(Register, IsLinearizable) {
  EXPECT_TRUE(perdure::framework::passes(replicated::correct_register(), {"--seeds", "100"}));
}
