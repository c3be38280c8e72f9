// What a Kafka reader or consumer needs around it, for tests.
#pragma once

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "engine/io/fibers.h"
#include "engine/kafka/needs.h"

namespace perdure::kafka::test {

// A topic with one partition, which has only transaction markers.
class Client final : public io::KafkaConsumer {
 public:
  explicit Client(io::Fibers& fibers) : fibers_(fibers) {}

  std::vector<Event> events;  // for the next poll
  std::optional<io::KafkaCommit> last_commit;

 private:
  Result<std::vector<Event>> poll(std::size_t /*bytes_max*/, Instant deadline) override {
    TRY_VOID(fibers_.sleep_until(deadline));
    return std::exchange(events, {});
  }
  void seek(std::int32_t /*partition*/, std::int64_t /*offset*/) override {}
  void pause(std::int32_t /*partition*/) override {}
  void resume(std::int32_t /*partition*/) override {}
  Result<void> commit(std::span<const io::KafkaCommit> commits, Instant /*deadline*/) override {
    last_commit = commits.back();
    return {};
  }
  Result<std::optional<io::KafkaCommit>> committed(std::int32_t /*partition*/,
                                                   Instant /*deadline*/) override {
    return last_commit;
  }
  Result<io::KafkaWatermarks> watermarks(std::int32_t /*partition*/,
                                         Instant /*deadline*/) override {
    return io::KafkaWatermarks{.low = 0, .high = 10};
  }
  void close(Instant /*deadline*/) override {}

  io::Fibers& fibers_;
};

// A node with two partitions, whose marks are at the start of the topic.
class Surroundings final : public Node, public io::Kafka {
 public:
  std::set<PartitionId> marked;
  Client* client = nullptr;  // the last that was opened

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
  Result<std::unique_ptr<io::KafkaConsumer>> open(io::World& world,
                                                  const io::KafkaProperties& /*properties*/,
                                                  const std::string& /*topic*/) override {
    auto opened = std::make_unique<Client>(world.fibers);
    client = opened.get();
    return opened;
  }

  const wire::Schema schema_;
};

}  // namespace perdure::kafka::test
