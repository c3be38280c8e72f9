#include <gtest/gtest.h>

#include "engine/tables/scan.h"
#include "tests/engine/processor/partition_node.h"

namespace tests {
namespace {

wire::Schema limited_on(std::uint64_t deployment) {
  return {
      .version = deployment,
      .services = {{.name = "Slow",
                    .deployment = {.ulid = {.low = deployment}},
                    .handlers = {{.name = "run"}}}},
      .flow = {.cluster_limits = {{.subject = "Slow",
                                   .limits = {.rate = wire::Rate{1, std::chrono::hours(1), 1}}}}}};
}

TEST(Dispatcher, WithdrawsOutdatedRequestsInRecordsOfBoundedSize) {
  PartitionNode node;
  node.options.bounds.dispatched = 1;
  node.limits = limited_on(1);
  node.start();
  node.lead(wire::features_known);
  ASSERT_TRUE(node.run([&] {
    const auto requests_for = [&node](std::uint64_t deployment) {
      EXPECT_TRUE(node.node.loop->fibers.sleep_until(node.node.loop->in(std::chrono::minutes(2))));
      const tables::KeyRange live = tables::all_of(tables::Kind::live);
      const auto rows = node.store(1).scan(live.from, live.to).value()->next(1 << 20).value();
      return std::ranges::count_if(rows, [deployment](const auto& row) {
        const auto flow = wire::decode<tables::InvocationRow>(row.second).value().flow;
        return flow && flow->stage == tables::FlowStage::requesting &&
               flow->deployment == wire::DeploymentId{.ulid = {.low = deployment}};
      });
    };
    for (std::uint64_t n = 1; n <= 6; ++n) {
      wire::Record record = PartitionNode::invoke(id_at(1, n), "Slow", "");
      std::get<wire::Invoke>(record.commands[0].body).target.handler = "run" + std::to_string(n);
      ASSERT_TRUE(node.submit(1, record));
    }
    const auto requests = requests_for(1);
    ASSERT_GT(requests, 1);
    node.limits = limited_on(2);
    ASSERT_TRUE(node.submit(1, PartitionNode::invoke(id_at(1, 7), "Slow", "")));
    EXPECT_GE(requests_for(2), requests);
    EXPECT_EQ(requests_for(1), 0);
  }));
}

}  // namespace
}  // namespace tests
