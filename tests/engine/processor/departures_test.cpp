#include <gtest/gtest.h>

#include "engine/tables/live_index.h"
#include "tests/engine/processor/partition_node.h"

namespace tests {
namespace {

TEST(Departures, ALeaderKeepsThemOnlyWhileAQueryMayAsk) {
  PartitionNode node;
  node.start();
  node.lead(wire::row_indexes);
  ASSERT_TRUE(node.run([&] {
    Partition& partition = *node.all[0];
    const auto schedule_and_kill = [&](std::uint64_t n) {
      wire::Record record = PartitionNode::invoke(id_at(0, n), "Later", "");
      std::get<wire::Invoke>(record.commands[0].body).due =
          node.clock->wall() + std::chrono::hours(1);
      const Lsn scheduled = node.submit(0, record).value().lsn;
      EXPECT_TRUE(node.submit(0, {.commands = {{wire::Kill{.id = id_at(0, n)}}}}));
      return scheduled;
    };
    const auto departed = [&](Lsn after) {
      return partition.departures().after(after, tables::all_of(tables::dormant_kind));
    };
    EXPECT_TRUE(departed(schedule_and_kill(1)).empty());

    partition.departures().watch(node.clock->steady());
    schedule_and_kill(2);
    const Lsn scheduled = schedule_and_kill(3);
    const auto rows = departed(scheduled);
    ASSERT_EQ(rows.size(), 1);
    EXPECT_EQ(tables::dormant_entry_in(rows[0].first, rows[0].second).id, id_at(0, 3));
    EXPECT_EQ(tables::dormant_entry_in(rows[0].first, rows[0].second).written, scheduled);

    ASSERT_TRUE(node.node.loop->fibers.sleep_until(node.node.loop->in(std::chrono::seconds(3))));
    schedule_and_kill(4);
    EXPECT_TRUE(departed(Lsn()).empty());
  }));
}

}  // namespace
}  // namespace tests
