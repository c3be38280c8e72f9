#include <gtest/gtest.h>

#include "tests/engine/wal/wal_node.h"

namespace perdure::wal::slow_sync_test {
namespace {

using namespace std::chrono_literals;

// Each writer appends again a little after its last record has become durable. Returns the time
// that one record takes.
Duration time_of_a_round(std::uint64_t writers) {
  constexpr std::int64_t warm_up = 60, rounds = 100;
  WalNode node(1, {.stream_id = 1});
  node.start();
  node.disk.slow_down(10ms);
  io::Fibers& fibers = node.loop->fibers;
  Instant began, ended;
  EXPECT_TRUE(node.run([&] {
    io::Group group(fibers);
    for (std::uint64_t writer = 1; writer <= writers; ++writer) {
      group.start("writer", [&, writer] {
        for (std::uint64_t offset = 1; offset <= warm_up + rounds; ++offset) {
          ASSERT_TRUE(fibers.sleep_until(fibers.now() + 50us * writer));
          ASSERT_TRUE(node.write(writer, offset, "step"));
          if (writer == writers) (offset <= warm_up ? began : ended) = fibers.now();
        }
      });
    }
    group.join();
  }));
  return (ended - began) / rounds;
}

TEST(SlowSync, FollowUpsShareOneSync) {
  const Duration alone = time_of_a_round(1);
  EXPECT_LT(time_of_a_round(16), alone * 5 / 4);
}

}  // namespace
}  // namespace perdure::wal::slow_sync_test
