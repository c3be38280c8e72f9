#include "net/kafka/prefetch.h"

#include <gtest/gtest.h>

#include <map>
#include <random>

namespace perdure::net::kafka {
namespace {

using Consumer = io::KafkaConsumer;
constexpr std::size_t budget = 10'000;
constexpr std::size_t value_bytes = 300;

io::KafkaRecord record_at(std::int64_t offset) {
  return {.offset = offset, .value = std::string(value_bytes, 'v')};
}

std::vector<Prefetch::Event> take_all(Prefetch& prefetch) {
  std::vector<Prefetch::Event> events;
  prefetch.take(10 * budget, events);
  return events;
}

TEST(Prefetch, FetchesOnlyAssignedPartitionsAfterASeek) {
  Prefetch prefetch(budget);
  prefetch.assign(1);
  prefetch.seek(2, 5);
  EXPECT_TRUE(prefetch.runs().empty());
  prefetch.seek(1, 7);
  ASSERT_EQ(prefetch.runs().size(), 1U);
  EXPECT_EQ(prefetch.runs()[0].offset, 7);
}

TEST(Prefetch, ASeekDiscardsWhatTheEarlierRunDelivers) {
  Prefetch prefetch(budget);
  prefetch.assign(0);
  prefetch.seek(0, 50);
  const FetchRun earlier = prefetch.runs().at(0);
  prefetch.add(earlier, record_at(50));
  prefetch.seek(0, 10);
  prefetch.add(earlier, record_at(51));
  prefetch.reach_end(earlier, 52);
  prefetch.reach_out_of_range(earlier);
  EXPECT_TRUE(take_all(prefetch).empty());
  EXPECT_EQ(prefetch.bytes(), 0U);
}

TEST(Prefetch, OutOfRangeFollowsTheRecordsAndStopsThePartition) {
  Prefetch prefetch(budget);
  prefetch.assign(0);
  prefetch.seek(0, 0);
  const FetchRun run = prefetch.runs().at(0);
  prefetch.add(run, record_at(0));
  prefetch.reach_out_of_range(run);
  const std::vector<Prefetch::Event> events = take_all(prefetch);
  ASSERT_EQ(events.size(), 2U);
  EXPECT_TRUE(std::holds_alternative<Consumer::Records>(events[0]));
  EXPECT_TRUE(std::holds_alternative<Consumer::OutOfRange>(events[1]));
  EXPECT_TRUE(prefetch.runs().empty());
}

TEST(Prefetch, StaysBoundedAndInOrderWhileOnePartitionIsPaused) {
  constexpr std::int32_t partitions = 4;
  Prefetch prefetch(budget);
  for (std::int32_t partition = 0; partition < partitions; ++partition) prefetch.assign(partition);
  for (std::int32_t partition = 0; partition < partitions; ++partition) prefetch.seek(partition, 0);
  prefetch.set_paused(0, true);
  // NOLINTNEXTLINE(bugprone-random-generator-seed): the test must be repeatable
  std::minstd_rand random(1);
  std::map<std::int32_t, std::int64_t> next;
  for (int round = 0; round < 400; ++round) {
    if (round == 300) {
      EXPECT_FALSE(next.contains(0));
      for (std::int32_t other = 1; other < partitions; ++other) EXPECT_GT(next[other], 100);
      prefetch.set_paused(0, false);
    }
    for (const FetchRun& run : prefetch.runs()) {
      const auto end = run.offset + static_cast<std::int64_t>(random() % 40);
      for (auto offset = run.offset; offset < end; ++offset) prefetch.add(run, record_at(offset));
    }
    ASSERT_LE(prefetch.bytes(), 2 * budget + partitions * (value_bytes + sizeof(io::KafkaRecord)));
    std::vector<Prefetch::Event> events;
    prefetch.take(1 + random() % 3000, events);
    for (const Prefetch::Event& event : events) {
      const auto& batch = std::get<Consumer::Records>(event);
      for (const auto& record : batch.records) ASSERT_EQ(record.offset, next[batch.partition]++);
    }
  }
  EXPECT_GT(next[0], 30);
}

}  // namespace
}  // namespace perdure::net::kafka
