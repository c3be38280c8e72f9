// Connects the Kafka consumers of a shard to its partitions and schema, and collects their status
// for the admin API, SQL and /metrics.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "engine/admin/subscriptions.h"
#include "engine/node/shard.h"

namespace perdure::node {

class Subscriptions : public admin::Subscriptions {
 public:
  virtual void stop() = 0;                // parks
  virtual std::string gauges_text() = 0;  // parks: asks the other shards of this node
  virtual void check_invariants() const {}
  virtual std::vector<wire::ConsumerStatus> consumers_of_shard() const { return {}; }
};

// Starts this shard's consumers, if the node is a worker and has a Kafka client.
std::unique_ptr<Subscriptions> open_subscriptions(Shard::Rooms& r);

}  // namespace perdure::node
