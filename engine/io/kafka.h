// engine/io/kafka.h
//
// Consumers of Kafka topics. A consumer is one member of one consumer group, subscribed to one
// topic. The group decides which partitions it reads, and the engine decides from which offset.
//
//     open ──► Assigned{3} ──► committed(3), watermarks(3) ──► seek(3, n) ──► Records{3, n..} ...
//                  ▲                                               ▲              │
//                  └───────────────── Revoked{3} ◄─────────────────┴─ OutOfRange ◄┘
//
// Promised   A partition delivers nothing between Assigned and seek(), and nothing after Revoked
//            or OutOfRange until the next seek(). After seek(p, n), poll() returns every record of
//            p from offset n on, once and in order, and nothing that was fetched before the seek.
//            pause() and resume() lose and repeat nothing. The consumer never commits an offset or
//            resets a position by itself, whatever the properties say. It stays in its group while
//            poll() is called about once a second, also with every partition paused. It prefetches
//            a bounded number of bytes. No error text contains the value of a secret property.
// Allowed    Offsets have gaps (compaction, transactions). Revoked may come late, so two members
//            may read one partition at once. A commit may be lost, or take effect although it
//            failed or after a later one. A topic may be deleted and created again without notice.
// Not here   Producers, patterns of topics, administration.
//
// One io::Kafka serves every shard of a node: its functions may be called from any shard. A
// consumer belongs to the shard that opened it. Its functions park the calling fiber and never
// block the thread. Several fibers may be inside one consumer, but only one inside poll().
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <variant>
#include <vector>

#include "engine/base/result.h"
#include "engine/base/time.h"
#include "engine/io/world.h"

namespace perdure::io {

// Configuration properties, with librdkafka's names.
using KafkaProperties = std::map<std::string, std::string>;

struct KafkaRecord {
  struct Header {
    std::string name;
    std::string value;  // empty if null
  };
  std::int64_t offset = 0;
  std::optional<std::int64_t> timestamp;  // milliseconds since 1970
  std::optional<std::string> key;
  std::string value;  // empty if null
  std::vector<Header> headers;
};

struct KafkaCommit {
  std::int32_t partition = 0;
  std::int64_t offset = 0;  // of the next record to read
  std::string metadata;     // printable ASCII, stored with the offset; at most 256 bytes
};

struct KafkaWatermarks {
  std::int64_t low = 0;   // the oldest offset that is retained
  std::int64_t high = 0;  // the offset that the next record will get, also in a transaction
};

struct KafkaTopic {
  std::string id;  // empty if the topic does not exist, or its brokers have no ids
  std::int32_t partitions = INT32_MAX;  // 0 if it does not exist
};

class KafkaConsumer {
 public:
  // These partitions are added to the assignment. An eager rebalance first revokes all of them.
  struct Assigned {
    std::vector<std::int32_t> partitions;
  };
  // These partitions were revoked or lost. The rebalance does not wait for the engine.
  struct Revoked {
    std::vector<std::int32_t> partitions;
  };
  // The next records of one partition; never empty.
  struct Records {
    std::int32_t partition = 0;
    std::vector<KafkaRecord> records;
    std::optional<std::int64_t> high_watermark;  // as of a recent fetch
  };
  // Every record below `offset` was returned, and the partition had no more. This lets the engine
  // pass trailing gaps, such as transaction markers.
  struct End {
    std::int32_t partition = 0;
    std::int64_t offset = 0;
  };
  // The position is outside the watermarks. The partition is stopped until seek().
  struct OutOfRange {
    std::int32_t partition = 0;
  };
  // Something for the operator: unreachable brokers, failed authentication, an unknown topic.
  struct Problem {
    std::string text;
    bool fatal = false;  // the consumer is useless and must be replaced; otherwise it retries
  };
  using Event = std::variant<Assigned, Revoked, Records, End, OutOfRange, Problem>;

  // Does not park or block. Without close(), the group may notice only by a session timeout.
  virtual ~KafkaConsumer() = default;

  // Returns the events that are ready, in order, as soon as there is one; none at the deadline.
  // It stops adding records once they have `bytes_max` bytes. Error: cancelled.
  virtual Result<std::vector<Event>> poll(std::size_t bytes_max, Instant deadline) = 0;

  // These three do not park, and ignore a partition that is not assigned. They apply to whatever
  // poll() returns afterwards, also if it is parked now. seek() ends a pause.
  virtual void seek(std::int32_t partition, std::int64_t offset) = 0;
  virtual void pause(std::int32_t partition) = 0;
  virtual void resume(std::int32_t partition) = 0;

  // These ask the brokers. Errors: failed, timed_out, cancelled.
  virtual Result<void> commit(std::span<const KafkaCommit>, Instant deadline) = 0;
  // Returns nothing if the group has no offset for the partition.
  virtual Result<std::optional<KafkaCommit>> committed(std::int32_t partition,
                                                       Instant deadline) = 0;
  virtual Result<KafkaWatermarks> watermarks(std::int32_t partition, Instant deadline) = 0;
  // The offset of the first record whose timestamp is not before that time, if there is one.
  virtual Result<std::optional<std::int64_t>> offset_at(std::int32_t /*partition*/,
                                                        WallTime /*time*/, Instant /*deadline*/) {
    return std::nullopt;
  }
  virtual Result<KafkaTopic> describe(Instant /*deadline*/) { return KafkaTopic(); }

  // Leaves the group, and waits for that until the deadline, also in a cancelled fiber. No other
  // fiber may be inside the consumer, and only the destructor may follow.
  virtual void close(Instant deadline) = 0;
};

class Kafka {
 public:
  virtual ~Kafka() = default;

  // Checks names and values without any I/O. Error: invalid, which names the property. The engine
  // has its own list of properties that it refuses (engine/kafka/properties.h).
  virtual Result<void> validate(const KafkaProperties&) = 0;

  // Starts to join the group of the property `group.id`, without waiting for a broker. `world` is
  // that of the calling shard. May park. Errors: invalid (such as an unreadable certificate),
  // failed, cancelled.
  virtual Result<std::unique_ptr<KafkaConsumer>> open(World& world, const KafkaProperties&,
                                                      const std::string& topic) = 0;
};

}  // namespace perdure::io
