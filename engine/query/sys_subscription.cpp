// Kafka subscriptions, and the progress of their consumers. Options are left out: they hold
// secrets.
#include <algorithm>

#include "engine/query/table.h"

namespace perdure::query {
namespace {

class SubscriptionRows {
 public:
  SubscriptionRows(const Reading& reading, const Wanted& /*wanted*/)
      : rows_(reading.schema().subscriptions) {}
  Result<bool> next() { return next_++ < rows_.size(); }
  const wire::Subscription& row() const { return rows_[next_ - 1]; }

 private:
  const std::vector<wire::Subscription> rows_;
  std::size_t next_ = 0;
};

using Sub = wire::Subscription;
constexpr std::array subscription_cells = {
    Cell<Sub>{{"id", Type::text, "Subscription ID, starting with `sub_1`."},
              [](const Sub& s) -> Value { return s.id; }},
    Cell<Sub>{{"source", Type::text, "`kafka://CLUSTER/TOPIC`."},
              [](const Sub& s) -> Value { return s.source(); }},
    Cell<Sub>{{"sink", Type::text, "`service://SERVICE/HANDLER`."},
              [](const Sub& s) -> Value { return s.sink(); }},
    Cell<Sub>{{"group_id", Type::text, "The Kafka consumer group."},
              [](const Sub& s) -> Value {
                const auto found = std::ranges::find(s.options, "group.id", &wire::KeyValue::key);
                return found == s.options.end() ? Value() : Value(found->value);
              }},
    Cell<Sub>{{"created_at", Type::time, "Time of creation."},
              [](const Sub& s) { return time_or_null(s.created_at); }}};
constexpr auto subscription_columns = columns_of(subscription_cells);

struct Assignment {
  std::string subscription;
  NodeId node;
  wire::TopicPartitionStatus status;
};

class AssignmentRows {
 public:
  AssignmentRows(const Reading& reading, const Wanted& /*wanted*/) : source_(reading.source) {}
  Result<bool> next() {
    if (next_ == 0) load();
    return next_++ < rows_.size();
  }
  const Assignment& row() const { return rows_[next_ - 1]; }

 private:
  void load() {
    for (const wire::ConsumerStatus& consumer : source_.kafka_consumers()) {
      for (wire::TopicPartitionStatus status : consumer.partitions) {
        if (status.error.empty()) status.error = consumer.error;
        rows_.push_back({consumer.subscription, consumer.node, std::move(status)});
      }
    }
  }

  Source& source_;
  std::vector<Assignment> rows_;
  std::size_t next_ = 0;
};

Value offset_or_null(std::optional<std::uint64_t> offset) {
  return offset ? Value(static_cast<std::int64_t>(*offset)) : Value();
}

using A = Assignment;
constexpr std::array assignment_cells = {
    Cell<A>{{"subscription_id", Type::text, "Subscription ID."},
            [](const A& a) -> Value { return a.subscription; }},
    Cell<A>{{"topic_partition", Type::uint32, "Partition of the Kafka topic."},
            [](const A& a) -> Value { return std::int64_t{a.status.partition}; }},
    Cell<A>{{"node", Type::text, "The node that reads it, such as `N1`."},
            [](const A& a) -> Value { return "N" + std::to_string(a.node.raw()); }},
    Cell<A>{{"delivered_offset", Type::uint64, "Every record below this offset was delivered."},
            [](const A& a) { return offset_or_null(a.status.delivered); }},
    Cell<A>{{"high_watermark", Type::uint64, "The offset that the next record will get."},
            [](const A& a) { return offset_or_null(a.status.high_watermark); }},
    Cell<A>{{"lag", Type::uint64, "The difference of these two offsets."},
            [](const A& a) { return offset_or_null(a.status.lag()); }},
    Cell<A>{{"blocked_offset", Type::uint64, "The offset that cannot be delivered, if any."},
            [](const A& a) { return offset_or_null(a.status.blocked_at); }},
    Cell<A>{{"error", Type::text, "Why the partition is blocked, or a recent failure."},
            [](const A& a) { return text_or_null(a.status.error); }}};
constexpr auto assignment_columns = columns_of(assignment_cells);

}  // namespace

constexpr Table sys_subscription = {"sys_subscription", "The Kafka subscriptions.", "id",
                                    subscription_columns,
                                    open_cells<SubscriptionRows, subscription_cells>};
constexpr Table sys_subscription_partition = {
    "sys_subscription_partition",
    "The topic partitions that are assigned to a node, and how far each was delivered.",
    "subscription_id, topic_partition, node", assignment_columns,
    open_cells<AssignmentRows, assignment_cells>};

}  // namespace perdure::query
