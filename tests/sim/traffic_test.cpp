#include "sim/perdure/workloads/scripts/traffic.h"

#include <gtest/gtest.h>

namespace perdure::sim {
namespace {

TrafficReport traffic_of(std::uint32_t nodes) {
  const Result<TrafficReport> report = measure_traffic({.nodes = nodes,
                                                        .partitions_per_node = 1,
                                                        .clients = 2,
                                                        .invocations = 200,
                                                        .idle = std::chrono::seconds(4)});
  EXPECT_TRUE(report.has_value()) << report.error().detail;
  return report.value_or(TrafficReport());
}

// With twice the nodes, traffic that is linear doubles, and traffic that is quadratic quadruples.
// The factor 3 allows for the three voters and relays, which are a larger share of fewer nodes.
TEST(Traffic, GrowsLinearlyWithTheCluster) {
  const TrafficReport small = traffic_of(9), large = traffic_of(18);
  for (const Purpose purpose : {Purpose::gossip, Purpose::raft, Purpose::watches}) {
    EXPECT_GT(small.idle.of(purpose).messages, 0u) << name_of(purpose);
    EXPECT_LE(large.idle.of(purpose).messages, 3 * small.idle.of(purpose).messages)
        << name_of(purpose);
  }
  EXPECT_LE(large.idle.total().messages, 3 * small.idle.total().messages);
  EXPECT_GT(small.failover.of(Purpose::sealing).messages, 0u);
  EXPECT_LE(large.failover.total().messages, 3 * small.failover.total().messages);

  // The cost of an invocation does not depend on the size of the cluster.
  for (const Purpose purpose : {Purpose::requests, Purpose::log_writes}) {
    const auto per_thousand = [purpose](const TrafficReport& report) {
      return 1000 * report.load.of(purpose).bytes / std::max<std::uint64_t>(report.invocations, 1);
    };
    EXPECT_GT(per_thousand(small), 0u) << name_of(purpose);
    EXPECT_LE(per_thousand(large), per_thousand(small) * 5 / 4) << name_of(purpose);
  }
}

}  // namespace
}  // namespace perdure::sim
