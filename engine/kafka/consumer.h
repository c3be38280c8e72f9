// This node's member of one subscription's consumer group. It polls the client, keeps a Reader for
// each assigned partition, bounds their memory, and commits their progress.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "engine/io/fibers.h"
#include "engine/kafka/needs.h"
#include "engine/kafka/reader.h"

namespace perdure::kafka {

class Consumer {
 public:
  Consumer(const Needs& needs, wire::Subscription subscription, io::KafkaProperties properties);

  void start();
  void stop();  // parks: commits once more, and leaves the group

  void schema_changed(const wire::Subscription& subscription);
  const io::KafkaProperties& properties() const { return properties_; }
  wire::ConsumerStatus status() const;
  void check_invariants() const;

 private:
  void run();
  Result<void> poll();
  Result<void> handle(io::KafkaConsumer::Event& event);
  void topic_described(const Result<io::KafkaTopic>& topic);
  void assign(std::int32_t partition);
  void revoke(std::int32_t partition);
  Reader* reader_of(std::int32_t partition);
  void join_revoked();
  void regulate();
  void commit(Duration timeout);
  void close();
  void report(const std::string& error);

  const Needs& needs_;
  io::World& world_;
  wire::Subscription subscription_;
  const io::KafkaProperties properties_;
  std::unique_ptr<io::KafkaConsumer> client_;
  std::map<std::int32_t, std::unique_ptr<Reader>> readers_;
  std::vector<std::unique_ptr<Reader>> revoked_;    // cancelled, and not joined yet
  std::map<std::int32_t, std::int64_t> committed_;  // since each partition was assigned
  TopicWatch topic_;
  bool was_described_ = false;
  io::Group polling_;
  std::unique_ptr<io::Group> committing_;  // while client_ is open
  std::string error_;
  Instant error_at_;
};

}  // namespace perdure::kafka
