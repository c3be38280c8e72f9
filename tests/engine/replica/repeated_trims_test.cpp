#include "engine/replica/repeated_trims.h"

#include <gtest/gtest.h>

#include "host/manual_loop.h"

namespace perdure::replica {
namespace {

TEST(RepeatedTrims, AreFrequentFromTheMomentThatSpaceIsShort) {
  using std::chrono::seconds;
  host::ManualLoop loop;
  ASSERT_TRUE(loop.run([&] {
    io::Event changed(loop.fibers);
    bool is_short = false;
    int trims = 0;
    const RepeatedTrims repeated{.fibers = loop.fibers,
                                 .changed = changed,
                                 .usual_pause = seconds(60),
                                 .is_short_of_space = [&] { return is_short; },
                                 .trim = [&] { ++trims; }};
    io::Group running(loop.fibers);
    running.start("trims", [&] { repeated.run(); });
    const auto trims_within = [&](Duration span) {
      trims = 0;
      changed.notify_all();
      EXPECT_TRUE(loop.fibers.sleep_until(loop.fibers.now() + span));
      return trims;
    };
    EXPECT_EQ(trims_within(seconds(130)), 2);
    is_short = true;
    EXPECT_EQ(trims_within(std::chrono::milliseconds(900)), 4);
    is_short = false;
    EXPECT_EQ(trims_within(seconds(50)), 0);
    running.stop();
  }));
}

}  // namespace
}  // namespace perdure::replica
