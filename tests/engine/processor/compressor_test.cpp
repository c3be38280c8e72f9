#include "engine/processor/compressor.h"

#include <gtest/gtest.h>

#include "engine/tables/payloads.h"
#include "tests/engine/processor/partition_node.h"

namespace tests {
namespace {

struct BusyClock final : io::Clock {
  Instant steady() const override { return now; }
  WallTime wall() const override { return {}; }
  Duration idle() const override { return waited; }
  Instant now;
  Duration waited{};
};

// 64 KiB of eight-byte words.
std::string words_from(std::uint64_t vocabulary) {
  std::string text;
  while (text.size() < 64 << 10)
    put_be(text, hash64("word", hash64("choice", text.size()) % vocabulary));
  return text;
}

TEST(Compressor, SpendsTimeOnlyWhileTheLogIsSlowAndTheThreadHasSome) {
  BusyClock clock;
  processor::Compressor compressor(clock);
  const auto compressed = [&](int idle_ms, int commit_us) {
    clock.now += std::chrono::milliseconds(100);
    clock.waited += std::chrono::milliseconds(idle_ms);
    compressor.committed(64 << 10, std::chrono::microseconds(commit_us));
    return std::string(compressor.compress(words_from(1)) ? "repetition" : "") +
           (compressor.compress(words_from(100)) ? " prose" : "") +
           (compressor.compress(words_from(UINT64_MAX)) ? " noise" : "");
  };
  EXPECT_EQ(compressed(50, 5000), "repetition prose");
  EXPECT_EQ(compressed(10, 5000), "repetition");
  EXPECT_EQ(compressed(50, 100), "repetition");
  EXPECT_EQ(compressed(50, 5000), "repetition prose");
}

TEST(Compressor, TheLogAndTheRowsAreSmallFromFeatureLevel9On) {
  for (const std::uint32_t level : {wire::release_8, wire::release_9}) {
    PartitionNode node;
    node.node.wal_options.first_segment_bytes = node.node.wal_options.segment_bytes;
    node.start();
    node.lead(level);
    const std::string input(20'000, 'x');
    const wire::InvocationId id = id_at(0, 1);
    ASSERT_TRUE(node.run([&] {
      ASSERT_TRUE(node.submit(0, PartitionNode::invoke(id, "Echo", input)));
      EXPECT_EQ(node.outcome(0, id), input);
    }));
    const std::uint64_t digest = node.digest(0);
    node.lose_power();
    node.start();
    EXPECT_EQ(node.digest(0), digest);
    node.lead(level);
    ASSERT_TRUE(node.run([&] {
      EXPECT_EQ(node.outcome(0, id), input);
      for (const std::uint64_t n : {1U, 2U}) {
        const std::string row = node.store(0).read(tables::payload_key(n)).value().value_or("");
        const std::string record = node.node.logs[0]->read(Lsn(n + 1), 1).value().at(0).second;
        EXPECT_EQ(row.size() / 1000, level == wire::release_9 ? 0 : 20);
        EXPECT_EQ(record.size() / 1000, level == wire::release_9 ? 0 : 20);
      }
    }));
  }
}

TEST(Compressor, DoesNotLiftTheLimitOnTheSizeOfARecord) {
  PartitionNode node;
  node.start();
  node.lead(wire::release_9);
  ASSERT_TRUE(node.run([&] {
    const auto refused =
        node.submit(0, PartitionNode::invoke(id_at(0, 1), "Echo", std::string(200'000, 'x')));
    EXPECT_TRUE(!refused && refused.error().code == Code::invalid);
  }));
}

}  // namespace
}  // namespace tests
