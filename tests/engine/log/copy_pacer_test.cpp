#include "engine/log/copy_pacer.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "tests/engine/log/log_nodes.h"

namespace perdure::log::copy_pacer_test {
namespace {

using std::chrono::milliseconds;

struct LinkUse {
  Duration longest_queue = {};
  std::uint64_t bytes_per_second = 0;
};

// 24 copies share one link for ten seconds of simulated time.
LinkUse copy_over(std::uint64_t bytes_per_second, Duration round_trip) {
  LogNodes nodes(1);
  nodes.start();
  io::Fibers& fibers = nodes.loop.fibers;
  CopyPacer pacer(fibers);
  LinkUse use;
  Instant busy_until;
  const Instant end = fibers.now() + std::chrono::seconds(10);
  const auto copy = [&] {
    while (fibers.now() < end) {
      const CopyPacer::Permit permit = pacer.acquire(1 << 20).value();
      busy_until = std::max(busy_until, fibers.now()) +
                   Duration(permit.bytes * 1'000'000'000 / bytes_per_second);
      use.longest_queue = std::max(use.longest_queue, busy_until - fibers.now());
      EXPECT_TRUE(fibers.sleep_until(busy_until + round_trip));
      pacer.release(permit, permit.bytes);
      if (fibers.now() < end) use.bytes_per_second += permit.bytes / 10;
    }
  };
  EXPECT_TRUE(nodes.run([&] {
    io::Group copies(fibers);
    for (int i = 0; i < 24; ++i) copies.start("copy", copy);
    copies.join();
  }));
  return use;
}

TEST(CopyPacer, FillsALinkWithoutALongQueue) {
  for (const std::uint64_t speed : {8'000'000U, 100'000'000U, 1'000'000'000U}) {
    const LinkUse use = copy_over(speed, milliseconds(1));
    EXPECT_LT(use.longest_queue, milliseconds(60)) << speed;
    EXPECT_GT(use.bytes_per_second, speed * 8 / 10) << speed;
  }
}

TEST(CopyPacer, DoesNotTakeDistanceForAQueue) {
  EXPECT_GT(copy_over(100'000'000, milliseconds(80)).bytes_per_second, 20'000'000U);
}

}  // namespace
}  // namespace perdure::log::copy_pacer_test
