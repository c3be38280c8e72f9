// Delivers one topic partition while it is assigned to this node. It carries out the decisions of
// a Feed, with one fiber of its own and one for each batch in flight.
//
//     read the marks ──► seek ──► records ──► batches        blocked, or out of range
//           ▲                                                          │
//           └──────── once all batches are applied, after a pause ◄────┘
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "engine/io/fibers.h"
#include "engine/kafka/feed.h"
#include "engine/kafka/needs.h"
#include "engine/kafka/topic_watch.h"

namespace perdure::kafka {

class Reader {
 public:
  struct Parts {
    const Needs& needs;
    const wire::Subscription& subscription;  // kept up to date by the owner
    io::KafkaConsumer& client;
    std::int32_t partition = 0;
    Reset reset = Reset::latest;
    std::function<void()> on_bytes_freed;  // may not park
    TopicWatch* topic = nullptr;           // null: ids are not compared
  };
  explicit Reader(Parts parts);

  void start();
  void cancel() { fibers_.cancel(); }  // It does not use the client afterwards.
  void stop();                         // parks

  // The client's events for this partition. None of them parks.
  void receive(io::KafkaConsumer::Records records);
  void reached_end(std::int64_t offset);
  void out_of_range();
  void topic_described(const io::KafkaTopic& topic);

  void throttle(bool is_throttled);
  void retry_now();  // the schema has changed, which may end a block

  std::size_t bytes() const { return feed_ ? feed_->bytes() : 0; }
  std::optional<io::KafkaCommit> progress() const;
  wire::TopicPartitionStatus status() const;
  void check_invariants() const;

 private:
  void run();
  Result<void> begin();
  Result<Feed::Marks> read_marks();
  Result<std::optional<std::int64_t>> offset_at_subscribing(io::KafkaWatermarks watermarks);
  Result<void> store_origin(const std::string& topic_id);
  Result<void> confirm_topic();
  Result<void> follow();
  void accept(io::KafkaRecord record);
  bool may_skip(std::uint64_t offset) const;
  void report_skip(std::uint64_t first, std::uint64_t last, const std::string& why);
  void block(std::uint64_t offset, std::string why);
  void block_as_replaced(std::uint64_t offset);
  void send_batches();
  void send_to(PartitionId destination);
  Result<void> submit(PartitionId destination, Feed::Batch batch);
  Instant deadline() const;

  const Parts parts_;
  io::World& world_;
  const std::uint32_t partition_;
  io::Group fibers_;
  io::Event changed_;
  std::optional<Feed> feed_;
  std::vector<bool> has_sender_;  // by destination
  bool is_reading_ = false;       // the client's position matches the feed's
  bool is_throttled_ = false;
  bool should_retry_ = false;
  bool has_other_topic_ = false;  // Nothing is sent or committed any more.
  bool has_ignored_header_ = false;
  std::optional<std::uint64_t> high_watermark_;
  std::optional<std::uint64_t> blocked_at_;
  std::string block_reason_;
  std::string error_;  // of the last start or batch, until one succeeds
};

}  // namespace perdure::kafka
