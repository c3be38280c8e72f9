#include "engine/kafka/reader.h"

#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tests/support/loop_world.h"

namespace perdure::kafka::reader_test {
namespace {

// A topic that has only transaction markers, and two partitions whose marks are at its start.
class Surroundings final : public Node, public io::Kafka, public io::KafkaConsumer {
 public:
  std::set<PartitionId> marked;

 private:
  const wire::Schema& schema() const override { return schema_; }
  Result<void> catch_up_schema(Instant /*deadline*/) override { return {}; }
  Result<void> wait_for_schema(std::uint64_t /*version*/, Instant /*deadline*/) override {
    return {};
  }
  bool may_consume() const override { return true; }
  std::uint64_t partitions() const override { return 2; }
  bool leads(PartitionId /*partition*/) const override { return true; }
  Result<void> submit(PartitionId partition, const std::string& /*record*/, bool /*starts_work*/,
                      Instant /*deadline*/) override {
    marked.insert(partition);
    return {};
  }
  Result<std::optional<wire::TopicMark>> mark(PartitionId /*partition*/,
                                              std::string_view /*subscription*/,
                                              std::uint32_t /*topic_partition*/,
                                              Instant /*deadline*/) override {
    return wire::TopicMark();
  }
  Result<std::vector<std::string>> marked_subscriptions(PartitionId /*partition*/,
                                                        Instant /*deadline*/) override {
    return {};
  }

  Result<void> validate(const io::KafkaProperties& /*properties*/) override { return {}; }
  Result<std::unique_ptr<io::KafkaConsumer>> open(io::World& /*world*/,
                                                  const io::KafkaProperties& /*properties*/,
                                                  const std::string& /*topic*/) override {
    return fail(Code::invalid, "the test has one consumer");
  }

  Result<std::vector<Event>> poll(std::size_t /*bytes_max*/, Instant /*deadline*/) override {
    return {};
  }
  void seek(std::int32_t /*partition*/, std::int64_t /*offset*/) override {}
  void pause(std::int32_t /*partition*/) override {}
  void resume(std::int32_t /*partition*/) override {}
  Result<void> commit(std::span<const io::KafkaCommit> /*commits*/, Instant /*deadline*/) override {
    return {};
  }
  Result<std::optional<io::KafkaCommit>> committed(std::int32_t /*partition*/,
                                                   Instant /*deadline*/) override {
    return std::nullopt;
  }
  Result<io::KafkaWatermarks> watermarks(std::int32_t /*partition*/,
                                         Instant /*deadline*/) override {
    return io::KafkaWatermarks{.low = 0, .high = 10};
  }
  void close(Instant /*deadline*/) override {}

  const wire::Schema schema_;
};

// The next start reads again from the lowest mark.
TEST(KafkaReader, MovesTheMarkOfAPartitionThatGetsNoRecord) {
  tests::LoopWorld host;
  Surroundings around;
  const Options options;
  const Needs needs{.world = host.world, .kafka = around, .node = around, .options = options};
  const wire::Subscription subscription{.id = "sub"};
  Reader reader(
      {.needs = needs, .subscription = subscription, .client = around, .on_bytes_freed = [] {}});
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
}  // namespace perdure::kafka::reader_test
