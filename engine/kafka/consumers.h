// The Kafka consumers of one shard. It follows the schema: a node runs one consumer for each
// subscription, on the shard that the subscription's id selects. It also removes the marks of
// deleted subscriptions from the partitions that this shard leads.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "engine/base/usage.h"
#include "engine/io/fibers.h"
#include "engine/kafka/consumer.h"
#include "engine/kafka/needs.h"

namespace perdure::kafka {

class Consumers {
 public:
  // `shards` is the number of this node's shards.
  Consumers(const Needs& needs, std::uint32_t shards);

  void start();
  void stop();  // parks

  std::vector<wire::ConsumerStatus> status() const;
  void check_invariants() const;

 private:
  void follow_schema();
  bool is_wanted(const std::string& subscription, const Consumer& consumer) const;
  void start_missing();
  void stop_unwanted();
  Result<void> remove_marks(PartitionId partition);

  const Needs needs_;
  const std::uint32_t shards_;
  // The key is the id of the subscription.
  Usage<"kafka.consumers", std::map<std::string, std::unique_ptr<Consumer>>> consumers_;
  io::Group fibers_;
  bool is_stopping_ = false;
};

}  // namespace perdure::kafka
