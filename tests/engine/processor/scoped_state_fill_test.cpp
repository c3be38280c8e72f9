#include <gtest/gtest.h>

#include "engine/tables/scoped_state.h"
#include "engine/wire/scope.h"
#include "tests/engine/processor/partition_node.h"

namespace tests {
namespace {

TEST(ScopedStateFill, ContinuesAfterACrash) {
  PartitionNode node;
  node.options.bounds.scan_bytes = 1;
  node.start();
  node.lead(wire::release_8);
  const std::uint64_t p = wire::partition_of(wire::partition_key_of("a", ""), partitions).raw();
  constexpr int objects = 20;
  ASSERT_TRUE(node.run([&] {
    for (int i = 0; i < objects; ++i) {
      const wire::Target target{.service_type = wire::ServiceType::virtual_object,
                                .service = "Cart",
                                .key = std::to_string(i),
                                .scope = "a"};
      ASSERT_TRUE(node.submit(
          p, {.commands = {{wire::PatchState{.target = target, .state = {{"x", "1"}}}}}}));
    }
  }));
  for (const int seconds : {1, 10}) {
    node.lose_power();
    node.start();
    node.lead(wire::release_9);
    ASSERT_TRUE(node.run([&] {
      ASSERT_TRUE(
          node.node.loop->fibers.sleep_until(node.node.loop->in(std::chrono::seconds(seconds))));
      int indexed = 0;
      for (int i = 0; i < objects; ++i) {
        const std::string key = std::to_string(i);
        const tables::Key row =
            tables::scoped_state_key({.service = "Cart", .key = key, .scope = "a"}, "x");
        indexed += node.store(p).read(row).value() ? 1 : 0;
      }
      const auto partition =
          wire::decode<tables::PartitionRow>(*node.store(p).get(tables::partition_row_key()));
      EXPECT_GT(indexed, 0);
      EXPECT_EQ(indexed == objects, seconds == 10);
      EXPECT_EQ(tables::is_scoped_state_indexed(partition.value()), seconds == 10);
    }));
  }
}

}  // namespace
}  // namespace tests
