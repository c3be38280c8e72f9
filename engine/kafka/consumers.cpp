#include "engine/kafka/consumers.h"

#include <algorithm>
#include <optional>

#include "engine/base/bytes.h"
#include "engine/io/peers.h"
#include "engine/io/trace.h"
#include "engine/wire/command.h"

namespace perdure::kafka {
namespace {

constexpr Duration recheck_interval = std::chrono::seconds(1);  // of Node::may_consume()
constexpr Duration sweep_interval = std::chrono::minutes(1);
constexpr Duration sweep_timeout = std::chrono::seconds(10);

const wire::Subscription* subscription_in(const wire::Schema& schema, const std::string& id) {
  const auto found = std::ranges::find(schema.subscriptions, id, &wire::Subscription::id);
  return found == schema.subscriptions.end() ? nullptr : &*found;
}

// Nothing if the subscription's cluster was deleted.
std::optional<io::KafkaProperties> properties_in(const wire::Schema& schema,
                                                 const wire::Subscription& subscription) {
  const auto cluster =
      std::ranges::find(schema.kafka_clusters, subscription.cluster, &wire::KafkaCluster::name);
  if (cluster == schema.kafka_clusters.end()) return std::nullopt;
  return combined(cluster->properties, subscription.options);
}

}  // namespace

Consumers::Consumers(const Needs& needs, std::uint32_t shards)
    : needs_(needs), shards_(shards), fibers_(needs.world.fibers) {}

void Consumers::start() {
  fibers_.start("kafka.consumers", [this] { follow_schema(); });
  fibers_.start("kafka.sweeper", [this] {
    io::Fibers& fibers = needs_.world.fibers;
    while (fibers.sleep_until(fibers.now() + sweep_interval)) {
      for (std::uint64_t i = 0; i < needs_.node.partitions(); ++i) {
        // After a failure, the next round tries again.
        if (needs_.node.leads(PartitionId(i)) && !remove_marks(PartitionId(i))) break;
      }
    }
  });
}

void Consumers::stop() {
  is_stopping_ = true;
  fibers_.stop();
  stop_unwanted();
}

void Consumers::follow_schema() {
  std::uint64_t seen = 0;
  bool consumed = false;
  while (!fibers_.cancelled()) {
    const std::uint64_t version = needs_.node.schema().version;
    const bool consumes = needs_.node.may_consume();
    if (version != seen || consumes != consumed) {
      seen = version;
      consumed = consumes;
      stop_unwanted();
      if (consumes && !is_stopping_) start_missing();
    }
    const bool is_unused = consumers_.empty() && needs_.node.schema().subscriptions.empty();
    const Instant deadline = is_unused ? io::never : needs_.world.fibers.now() + recheck_interval;
    (void)needs_.node.wait_for_schema(seen + 1, deadline);
  }
}

bool Consumers::is_wanted(const std::string& subscription, const Consumer& consumer) const {
  if (is_stopping_ || !needs_.node.may_consume()) return false;
  const wire::Subscription* const found = subscription_in(needs_.node.schema(), subscription);
  return found != nullptr && properties_in(needs_.node.schema(), *found) == consumer.properties();
}

// They stop side by side, because each may wait for its brokers.
void Consumers::stop_unwanted() {
  std::vector<std::string> unwanted;
  io::Group stopping(needs_.world.fibers);
  for (const auto& [id, consumer] : consumers_) {
    if (is_wanted(id, *consumer)) continue;
    unwanted.push_back(id);
    stopping.start("kafka.stop", [stopped = consumer.get()] { stopped->stop(); });
  }
  stopping.join();
  for (const std::string& id : unwanted) consumers_.erase(id);
}

void Consumers::start_missing() {
  const wire::Schema& schema = needs_.node.schema();
  for (const wire::Subscription& subscription : schema.subscriptions) {
    if (hash64(subscription.id) % shards_ != needs_.world.peers.self().shard) continue;
    if (const auto running = consumers_.find(subscription.id); running != consumers_.end()) {
      running->second->schema_changed(subscription);
    } else if (const auto properties = properties_in(schema, subscription)) {
      (consumers_[subscription.id] = std::make_unique<Consumer>(needs_, subscription, *properties))
          ->start();
    }
  }
}

// A subscription is in the schema before it has marks. One that has marks and is missing from a
// schema that was read later has therefore been deleted.
Result<void> Consumers::remove_marks(PartitionId partition) {
  const Instant deadline = needs_.world.fibers.now() + sweep_timeout;
  TRY(marked, needs_.node.marked_subscriptions(partition, deadline));
  for (const std::string& id : marked) {
    if (subscription_in(needs_.node.schema(), id) != nullptr) continue;
    TRY_VOID(needs_.node.catch_up_schema(deadline));
    if (subscription_in(needs_.node.schema(), id) != nullptr) continue;
    wire::Record record;
    record.commands.push_back({.body = wire::ForgetSubscription{.subscription = id}});
    TRY_VOID(needs_.node.submit(partition, wire::encode(record), /*starts_work=*/false, deadline));
    needs_.world.trace.event(io::Level::debug, "kafka.marks.removed",
                             {{"subscription", id}, {"partition", partition.raw()}});
  }
  return {};
}

std::vector<wire::ConsumerStatus> Consumers::status() const {
  std::vector<wire::ConsumerStatus> all;
  all.reserve(consumers_.size());
  for (const auto& [id, consumer] : consumers_) all.push_back(consumer->status());
  return all;
}

void Consumers::check_invariants() const {
  for (const auto& [subscription, consumer] : consumers_) consumer->check_invariants();
}

}  // namespace perdure::kafka
