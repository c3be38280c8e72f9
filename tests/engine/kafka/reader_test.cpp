#include "engine/kafka/reader.h"

#include <gtest/gtest.h>

#include "tests/engine/kafka/surroundings.h"
#include "tests/support/loop_world.h"

namespace perdure::kafka::test {
namespace {

// The next start reads again from the lowest mark.
TEST(KafkaReader, MovesTheMarkOfAPartitionThatGetsNoRecord) {
  tests::LoopWorld host;
  Surroundings around;
  Client client(host.world.fibers);
  const Options options;
  const Needs needs{.world = host.world, .kafka = around, .node = around, .options = options};
  const wire::Subscription subscription{.id = "sub"};
  Reader reader(
      {.needs = needs, .subscription = subscription, .client = client, .on_bytes_freed = [] {}});
  reader.start();
  host.loop.run_for(std::chrono::seconds(1));
  reader.reached_end(10);
  host.loop.run_for(std::chrono::seconds(1));
  EXPECT_EQ(around.marked.size(), 1U);
  host.loop.run_for(std::chrono::seconds(5));
  EXPECT_EQ(around.marked.size(), 2U);
  host.loop.run([&] { reader.stop(); });
}

}  // namespace
}  // namespace perdure::kafka::test
