// Asks the brokers about a consumer's topic, on behalf of all its readers. A fetch does not reveal
// that the topic was created again, or that the brokers have stopped answering.
#pragma once

#include <cstdint>
#include <functional>

#include "engine/io/fibers.h"
#include "engine/io/kafka.h"

namespace perdure::kafka {

class TopicWatch {
 public:
  using OnResponse = std::function<void(const Result<io::KafkaTopic>&)>;  // may not park

  explicit TopicWatch(io::Fibers& fibers) : fibers_(fibers), changed_(fibers) {}

  void run(io::KafkaConsumer& client, const OnResponse& on_response);  // until it is cancelled

  // The response to a request that was sent at most `age` before this call. May park.
  Result<io::KafkaTopic> recent(Duration age);
  // Whether the partition did not exist at some time while this object did.
  bool was_missing(std::int32_t partition) const { return partition >= fewest_partitions_; }

 private:
  io::Fibers& fibers_;
  io::Event changed_;
  Result<io::KafkaTopic> response_;
  Instant requested_at_ = Instant::min();  // of `response_`
  Instant wanted_from_ = Instant::min();
  std::int32_t fewest_partitions_ = INT32_MAX;
};

}  // namespace perdure::kafka
