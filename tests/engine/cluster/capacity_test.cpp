#include "engine/cluster/capacity.h"

#include <gtest/gtest.h>

namespace perdure::cluster {
namespace {

using Fitting = std::map<NodeId, std::int64_t>;

TEST(Capacity, EveryReplicaCountsAsTheLargestOfAnyNode) {
  EXPECT_EQ(replicas_that_fit({{NodeId(1), {.spare_kib = 950, .largest_replica_kib = 100}},
                               {NodeId(2), {.spare_kib = 299, .largest_replica_kib = 300}},
                               {NodeId(3), {.spare_kib = 600}}},
                              /*replaces_node=*/false),
            (Fitting{{NodeId(1), 3}, {NodeId(2), 0}, {NodeId(3), 2}}));
}

TEST(Capacity, TheLogOfANodeThatIsBeingReplacedCountsAsFreeSpace) {
  const std::map<NodeId, membership::DiskReport> disks = {
      {NodeId(1), {.spare_kib = 0, .largest_replica_kib = 100, .spare_after_trim_kib = 250}},
      {NodeId(2), {.spare_kib = 0, .spare_after_trim_kib = 10}},
      {NodeId(3), {.spare_kib = 10}}};
  EXPECT_EQ(replicas_that_fit(disks, /*replaces_node=*/false),
            (Fitting{{NodeId(1), 0}, {NodeId(2), 0}, {NodeId(3), 0}}));
  EXPECT_EQ(replicas_that_fit(disks, /*replaces_node=*/true),
            (Fitting{{NodeId(1), 2}, {NodeId(2), 1}, {NodeId(3), 0}}));
}

}  // namespace
}  // namespace perdure::cluster
