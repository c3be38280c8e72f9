// What the consumers of a shard need from the rest of the node, and their settings.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/io/http.h"
#include "engine/io/kafka.h"
#include "engine/io/world.h"
#include "engine/wire/command.h"
#include "engine/wire/schema.h"

namespace perdure::kafka {

struct Options {
  std::size_t record_bytes_max = 32u << 20;  // key and value of one Kafka record
  std::size_t buffer_bytes = 8u << 20;       // read and not yet applied, of one consumer
  std::size_t batch_bytes = 256u << 10;      // of one log record
  std::size_t batch_records = 256;
  wire::EffectiveOptions handler_defaults;
};

// Every function that takes a deadline parks, and may fail with any code.
class Node {
 public:
  virtual ~Node() = default;

  virtual const wire::Schema& schema() const = 0;  // valid until the caller parks
  // Returns once schema() has every change that was made before the call.
  virtual Result<void> catch_up_schema(Instant deadline) = 0;
  virtual Result<void> wait_for_schema(std::uint64_t version, Instant deadline) = 0;

  virtual bool may_consume() const = 0;  // false while the cluster is paused, for example
  virtual std::uint64_t partitions() const = 0;
  virtual bool leads(PartitionId partition) const = 0;  // this shard does, as far as it knows

  // The trace context for the invocation of a record with these headers; empty if it has none.
  virtual std::string begin_trace(const wire::Invoke& /*invoke*/, const io::Headers& /*headers*/) {
    return {};
  }

  // Returns once the record is applied. An overloaded leader refuses one that starts work.
  virtual Result<void> submit(PartitionId partition, const std::string& record, bool starts_work,
                              Instant deadline) = 0;
  // Sees every record that was applied before the call.
  virtual Result<std::optional<wire::TopicMark>> mark(PartitionId partition,
                                                      std::string_view subscription,
                                                      std::uint32_t topic_partition,
                                                      Instant deadline) = 0;
  // The subscriptions that have marks in a partition.
  virtual Result<std::vector<std::string>> marked_subscriptions(PartitionId partition,
                                                                Instant deadline) = 0;
};

// All are borrowed.
struct Needs {
  io::World& world;
  io::Kafka& kafka;
  Node& node;
  const Options& options;
};

}  // namespace perdure::kafka
