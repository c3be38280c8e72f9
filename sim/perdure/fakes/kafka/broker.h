// A Kafka broker with one topic, and its clients, as io::Kafka. It does what engine/io/kafka.h
// allows: gaps in offsets, rebalances that a member hears of late, and commits that are lost or
// reported as failed. It is no host: clients share its memory, and reach it after a random delay.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "engine/io/kafka.h"
#include "sim/framework/world/universe.h"

namespace perdure::sim {

class Broker final : public io::Kafka {
 public:
  struct Partition {
    std::vector<io::KafkaRecord> records;  // those that are retained
    io::KafkaWatermarks watermarks;
  };
  using OnCommit = std::function<void(const std::string& group, const io::KafkaCommit& commit)>;

  // Must outlive the fibers of the universe.
  Broker(Universe& universe, std::int32_t partitions, OnCommit on_commit);

  Result<void> validate(const io::KafkaProperties& properties) override;
  Result<std::unique_ptr<io::KafkaConsumer>> open(io::World& world,
                                                  const io::KafkaProperties& properties,
                                                  const std::string& topic) override;

  const std::vector<Partition>& partitions() const { return partitions_; }
  std::int64_t committed(const std::string& group, std::int32_t partition);  // -1: none
  // The record gets the partition's high watermark as its offset.
  void append(std::int32_t partition, io::KafkaRecord record);
  void add_partition();
  void append_gap(std::int32_t partition);
  void delete_records(std::int32_t partition);  // as retention would
  void delete_topic();                          // It is created again, without records or commits.
  void hide_topic_id() { has_topic_id_ = false; }  // as brokers before Kafka 2.8 do

  // --- faults ---
  void set_flaky(bool is_flaky) { is_flaky_ = is_flaky; }  // requests and responses get lost
  // Each member is expelled and joins again after the outage.
  void restart(Duration outage);
  // Moves the partitions between members. Each hears of it within `longest_delay`, and goes on
  // reading its old partitions until then.
  void rebalance(Duration longest_delay);

 private:
  class Client;
  struct Group {
    std::map<std::uint64_t, Nanos> members;  // when each last polled
    std::uint64_t generation = 0;
    std::map<std::int32_t, io::KafkaCommit> commits;
  };

  Nanos now() const { return universe_.loop.now(); }
  bool is_up() const { return now() >= down_until_; }

  Universe& universe_;
  const OnCommit on_commit_;
  std::vector<Partition> partitions_;
  std::map<std::string, Group> groups_;
  std::uint64_t members_ = 0;  // that ever joined
  std::uint64_t topic_id_ = 1;
  bool has_topic_id_ = true;
  Nanos down_until_ = 0;
  Nanos rebalance_delay_max_ = 0;
  bool is_flaky_ = false;
};

}  // namespace perdure::sim
