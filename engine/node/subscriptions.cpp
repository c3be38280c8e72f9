#include "engine/node/subscriptions.h"

#include <algorithm>
#include <optional>
#include <tuple>

#include "engine/kafka/consumers.h"
#include "engine/node/rooms.h"
#include "engine/tables/topic_marks.h"

namespace perdure::node {
namespace {

constexpr Duration consumer_status_timeout = std::chrono::seconds(2);

struct ConsumersAnswer {
  std::vector<wire::ConsumerStatus> consumers;
  static constexpr auto fields =
      wire::list(wire::field(1, "consumers", &ConsumersAnswer::consumers));
};

kafka::Options kafka_options(const Options& options) {
  kafka::Options kafka{.record_bytes_max = options.request_bytes_max,
                       .handler_defaults = options.invocation_defaults};
  kafka.buffer_bytes = std::min(kafka.buffer_bytes, options.budgets.request_bodies_bytes / 8);
  kafka.batch_bytes =
      std::min({kafka.batch_bytes, options.request_bytes_max / 2, options.segment_bytes / 4});
  return kafka;
}

class ShardSubscriptions final : public Subscriptions, private kafka::Node {
 public:
  explicit ShardSubscriptions(Shard::Rooms& r) : r_(r), options_(kafka_options(r.options)) {
    r.rpc.serve(rpc::Verb::consumers, [this](std::string_view) -> Result<std::string> {
      return wire::encode(ConsumersAnswer{.consumers = consumers_of_shard()});
    });
    if (r.options.kafka == nullptr || !r.is(membership::NodeRole::worker)) return;
    const kafka::Needs needs{
        .world = r.world, .kafka = *r.options.kafka, .node = *this, .options = options_};
    consumers_.emplace(needs, r.layout.shards).start();
  }

  void stop() override {
    if (consumers_) consumers_->stop();
  }

  void check_invariants() const override {
    if (consumers_) consumers_->check_invariants();
  }

  io::Kafka* client() override { return r_.options.kafka; }
  std::vector<wire::ConsumerStatus> consumers() override { return collect(/*only_here=*/false); }

  std::string gauges_text() override {
    std::string lag =
        "# HELP perdure_kafka_lag Offsets between a topic partition's end and what was delivered.\n"
        "# TYPE perdure_kafka_lag gauge\n";
    std::string blocked =
        "# HELP perdure_kafka_blocked 1 if a topic partition waits at a record that cannot be "
        "delivered.\n# TYPE perdure_kafka_blocked gauge\n";
    for (const wire::ConsumerStatus& consumer : collect(/*only_here=*/true)) {
      for (const wire::TopicPartitionStatus& each : consumer.partitions) {
        const std::string labels = "{subscription=\"" + consumer.subscription + "\",partition=\"" +
                                   std::to_string(each.partition) + "\"} ";
        if (each.lag()) lag += "perdure_kafka_lag" + labels + std::to_string(*each.lag()) + "\n";
        blocked += "perdure_kafka_blocked" + labels + (each.blocked_at ? "1\n" : "0\n");
      }
    }
    return lag + blocked;
  }

 private:
  std::vector<wire::ConsumerStatus> consumers_of_shard() const override {
    return consumers_ ? consumers_->status() : std::vector<wire::ConsumerStatus>();
  }

  std::vector<wire::ConsumerStatus> status_of(io::ShardAddress shard) {
    if (shard == r_.world.peers.self()) return consumers_of_shard();
    const Instant deadline = r_.world.fibers.now() + consumer_status_timeout;
    const Result<std::string> bytes = r_.rpc.ask(shard, rpc::Verb::consumers, "", deadline);
    if (!bytes) return {};
    return wire::decode<ConsumersAnswer>(*bytes).value_or(ConsumersAnswer()).consumers;
  }

  std::vector<wire::ConsumerStatus> collect(bool only_here) {
    std::vector<wire::ConsumerStatus> all;
    if (schema().subscriptions.empty()) return all;
    io::Group asking(r_.world.fibers);
    for (const membership::NodeEntry& node : r_.state->nodes().nodes) {
      const bool is_here = node.id == r_.layout.node;
      if (!is_here && (only_here || !r_.state->is_usable(node.id))) continue;
      for (std::uint32_t shard = 0; shard < node.shards; ++shard) {
        asking.start("kafka.status", [&, at = io::ShardAddress{node.id, shard}] {
          for (wire::ConsumerStatus& each : status_of(at)) all.push_back(std::move(each));
        });
      }
    }
    asking.join();
    std::ranges::sort(all, {}, [](const auto& c) { return std::tie(c.subscription, c.node); });
    return all;
  }

  // --- kafka::Node ---
  const wire::Schema& schema() const override { return r_.schema->current(); }
  Result<void> catch_up_schema(Instant deadline) override { return r_.schema->catch_up(deadline); }
  Result<void> wait_for_schema(std::uint64_t version, Instant deadline) override {
    return r_.schema->reached(version, deadline);
  }
  bool may_consume() const override { return !r_.state->is_paused(); }
  std::uint64_t partitions() const override { return r_.layout.partitions; }
  bool leads(PartitionId partition) const override {
    const auto found = r_.partitions.find(partition);
    return found && found->leads();
  }

  std::string begin_trace(const wire::Invoke& invoke, const io::Headers& headers) override {
    CHECK(invoke.trigger.has_value());
    return r_.telemetry->begin_trace({invoke.id, invoke.target, *invoke.trigger}, headers);
  }

  Result<void> submit(PartitionId partition, const std::string& record, bool starts_work,
                      Instant deadline) override {
    ingress::Submission submission{.partition_key = wire::partition_start(partition, partitions()),
                                   .record = record,
                                   .wait = ingress::Wait::applied};
    // A leader checks its backlog for a submission that names an invocation, whichever it is.
    if (starts_work) submission.invocation = {.partition_key = submission.partition_key};
    TRY_VOID(r_.partitions.submit(submission, deadline));
    return {};
  }

  Result<std::optional<wire::TopicMark>> mark(PartitionId partition, std::string_view subscription,
                                              std::uint32_t topic_partition,
                                              Instant deadline) override {
    TRY_VOID(r_.query_source->confirm(partition, deadline));
    const std::string key = tables::topic_mark_key(subscription, topic_partition).str();
    TRY(values, r_.query_source->values(partition, {&key, 1}, deadline));
    if (!values.front()) return std::nullopt;
    TRY(found, wire::decode<wire::TopicMark>(*values.front()));
    return found;
  }

  Result<std::vector<std::string>> marked_subscriptions(PartitionId partition,
                                                        Instant deadline) override {
    std::vector<std::string> ids;
    tables::KeyRange range = tables::all_of(tables::topic_mark_kind);
    while (true) {
      TRY(piece, r_.query_source->piece(partition, range, deadline));
      for (const auto& [key, value] : piece.rows) {
        const std::string_view id = tables::subscription_in_topic_mark(key);
        if (!id.empty() && (ids.empty() || ids.back() != id)) ids.emplace_back(id);
      }
      if (piece.is_last) return ids;
      range.from = piece.rows.back().first + '\0';
    }
  }

  Shard::Rooms& r_;
  const kafka::Options options_;
  std::optional<kafka::Consumers> consumers_;
};

}  // namespace

std::unique_ptr<Subscriptions> open_subscriptions(Shard::Rooms& r) {
  return std::make_unique<ShardSubscriptions>(r);
}

}  // namespace perdure::node
