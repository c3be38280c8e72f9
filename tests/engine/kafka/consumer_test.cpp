#include "engine/kafka/consumer.h"

#include <gtest/gtest.h>

#include "tests/engine/kafka/surroundings.h"
#include "tests/support/loop_world.h"

namespace perdure::kafka::test {
namespace {

TEST(KafkaConsumer, RestoresAnOffsetThatThePreviousOwnerHasOverwritten) {
  tests::LoopWorld host;
  Surroundings around;
  const Options options;
  const Needs needs{.world = host.world, .kafka = around, .node = around, .options = options};
  Consumer consumer(needs, {.id = "sub"}, {});
  consumer.start();
  host.loop.run_for(std::chrono::seconds(1));
  ASSERT_NE(around.client, nullptr);
  Client& client = *around.client;
  const auto committed = [&] { return client.last_commit.value_or(io::KafkaCommit()).offset; };

  client.events.emplace_back(Client::Assigned{.partitions = {0}});
  host.loop.run_for(std::chrono::seconds(2));
  client.events.emplace_back(Client::End{.partition = 0, .offset = 10});
  host.loop.run_for(std::chrono::seconds(10));
  EXPECT_EQ(committed(), 10);

  client.last_commit = {.partition = 0, .offset = 9};
  host.loop.run_for(std::chrono::seconds(31));
  EXPECT_EQ(committed(), 10);
  host.loop.run([&] { consumer.stop(); });
}

}  // namespace
}  // namespace perdure::kafka::test
