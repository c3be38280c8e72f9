// The routes under /kafka-clusters and /subscriptions, and what they need from the node.
#pragma once

#include <vector>

#include "engine/admin/routes.h"
#include "engine/wire/kafka.h"

namespace perdure::io {
class Kafka;
}

namespace perdure::admin {

class Subscriptions {
 public:
  virtual ~Subscriptions() = default;
  virtual io::Kafka* client() = 0;  // null: this server has none
  // Parks. The consumers of all nodes that respond, sorted by subscription and node.
  virtual std::vector<wire::ConsumerStatus> consumers() = 0;
};

// routes.h declares the two functions that list them.
MaybeReply create_kafka_cluster(Call& call);
MaybeReply get_kafka_cluster(Call& call);
MaybeReply update_kafka_cluster(Call& call);
MaybeReply delete_kafka_cluster(Call& call);
MaybeReply create_subscription(Call& call);
MaybeReply get_subscription(Call& call);
MaybeReply delete_subscription(Call& call);
MaybeReply get_subscription_status(Call& call);
MaybeReply skip_subscription_records(Call& call);

}  // namespace perdure::admin
