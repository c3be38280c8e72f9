// Kafka clusters and subscriptions as the schema holds them, the commands that record how far a
// topic was delivered, and what consumers report. All need `release_6`. See docs/design/kafka.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "engine/wire/codec.h"
#include "engine/wire/service_protocol.h"

namespace perdure::wire {

struct KafkaCluster {
  std::string name;
  std::vector<KeyValue> properties;  // sorted by key; with secrets
  WallTime created_at;
  static constexpr auto fields =
      list(field(1, "name", &KafkaCluster::name), field(2, "properties", &KafkaCluster::properties),
           field(3, "created_at", &KafkaCluster::created_at));
};

// The operator allows a consumer to pass what it cannot deliver, up to and including this offset.
struct TopicSkip {
  std::uint32_t partition = 0;
  std::uint64_t through = 0;
  static constexpr auto fields =
      list(field(1, "partition", &TopicSkip::partition), field(2, "through", &TopicSkip::through));
};

// What some partitions of an exported cluster had received beyond the others. Needs `release_10`.
struct TopicHeadStart {
  std::uint32_t partition = 0;
  // For each of so many equal ranges of partition keys: its records below this offset are applied.
  std::vector<std::uint64_t> next;
  static constexpr auto fields = list(field(1, "partition", &TopicHeadStart::partition),
                                      field(2, "next", &TopicHeadStart::next));
};

// Only `skips` ever changes.
struct Subscription {
  std::string id;  // "sub_1..."
  std::string cluster, topic;
  std::string service, handler;
  bool is_keyed = false;          // the service is a virtual object or a workflow
  std::vector<KeyValue> options;  // sorted by key; with secrets, and always with `group.id`
  WallTime created_at;
  std::vector<TopicSkip> skips;  // at most one per partition
  std::vector<TopicHeadStart> head_starts = {};
  static constexpr auto fields = list(
      field(1, "id", &Subscription::id), field(2, "cluster", &Subscription::cluster),
      field(3, "topic", &Subscription::topic), field(4, "service", &Subscription::service),
      field(5, "handler", &Subscription::handler), field(6, "is_keyed", &Subscription::is_keyed),
      field(7, "options", &Subscription::options),
      field(8, "created_at", &Subscription::created_at), field(9, "skips", &Subscription::skips),
      field(10, "head_starts", &Subscription::head_starts));

  std::string source() const { return "kafka://" + cluster + "/" + topic; }
  std::string sink() const { return "service://" + service + "/" + handler; }
};

// Identifies one Kafka record, so that a consumer notices if its topic was replaced.
struct TopicAnchor {
  std::uint64_t offset = 0;
  std::uint64_t hash = 0;
  static constexpr auto fields =
      list(field(1, "offset", &TopicAnchor::offset), field(2, "hash", &TopicAnchor::hash));
};

// How far one partition of Perdure has received one partition of a topic.
struct TopicMark {
  std::uint64_t origin = 0;           // the subscription's first offset
  std::uint64_t next = 0;             // every record for it below this offset was applied
  std::optional<TopicAnchor> anchor;  // the last record below `next`, whichever its destination
  // These two are not stored below `release_8`.
  std::string topic_id = {};
  // By destination: the topic has no record for it from this offset up to `next`.
  std::vector<std::uint64_t> none_from = {};
  static constexpr auto fields =
      list(field(1, "origin", &TopicMark::origin), field(2, "next", &TopicMark::next),
           field(3, "anchor", &TopicMark::anchor), field(4, "topic_id", &TopicMark::topic_id),
           field(5, "none_from", &TopicMark::none_from));
};

// The first command of a record whose other commands are the Invokes made of Kafka records. Those
// below the stored mark are not applied. A mark with `next == origin` never replaces another.
struct MarkTopic {
  std::string subscription;
  std::uint32_t partition = 0;
  TopicMark mark;
  std::vector<std::uint64_t> offsets;  // of each following command, rising
  static constexpr auto fields =
      list(field(1, "subscription", &MarkTopic::subscription),
           field(2, "partition", &MarkTopic::partition), field(3, "mark", &MarkTopic::mark),
           field(4, "offsets", &MarkTopic::offsets));
};

// Replaces the marks of a deleted subscription with a tombstone, which refuses late records.
struct ForgetSubscription {
  std::string subscription;
  static constexpr auto fields = list(field(1, "subscription", &ForgetSubscription::subscription));
};

struct TopicPartitionStatus {
  std::uint32_t partition = 0;
  std::optional<std::uint64_t> delivered;  // everything below this offset is applied
  std::optional<std::uint64_t> high_watermark;
  std::optional<std::uint64_t> blocked_at;  // the offset that a skip must include
  std::string error;                        // why it is blocked, or what failed last
  static constexpr auto fields =
      list(field(1, "partition", &TopicPartitionStatus::partition),
           field(2, "delivered", &TopicPartitionStatus::delivered),
           field(3, "high_watermark", &TopicPartitionStatus::high_watermark),
           field(4, "blocked_at", &TopicPartitionStatus::blocked_at),
           field(5, "error", &TopicPartitionStatus::error));

  std::optional<std::uint64_t> lag() const {
    if (!delivered || !high_watermark) return std::nullopt;
    return *high_watermark > *delivered ? *high_watermark - *delivered : 0;
  }
};

// One node's consumer of one subscription.
struct ConsumerStatus {
  std::string subscription;
  NodeId node;
  std::string error;  // of the last half minute
  std::vector<TopicPartitionStatus> partitions;
  static constexpr auto fields =
      list(field(1, "subscription", &ConsumerStatus::subscription),
           field(2, "node", &ConsumerStatus::node), field(3, "error", &ConsumerStatus::error),
           field(4, "partitions", &ConsumerStatus::partitions));
};

}  // namespace perdure::wire
