// A consumer's membership in its group, and its requests about offsets. See session.h.
#pragma once

#include <cstddef>
#include <map>
#include <memory>

#include "net/kafka/client.h"
#include "net/loop/offload.h"

namespace perdure::net::kafka {

class Member {
 public:
  Member(Channel& channel, const Redactor& redact) : client_(channel, redact) {}

  // Error: invalid.
  Result<void> join(Configuration configuration);
  // Passes rebalances, errors and the results of commits to the channel.
  void serve();
  // The reply goes to the channel later.
  void send(std::shared_ptr<BrokerRequest> request);
  void leave();

 private:
  static constexpr std::size_t look_ups_at_once = 4;

  void commit(std::shared_ptr<BrokerRequest> request);
  static void on_commit(rd_kafka_t* handle, rd_kafka_resp_err_t error,
                        rd_kafka_topic_partition_list_t* partitions, void* opaque);

  struct PendingCommit {
    Member& member;
    std::shared_ptr<BrokerRequest> request;
  };
  std::map<const BrokerRequest*, PendingCommit> commits_;
  Client client_;
  Pool look_ups_{"kafka-offsets", look_ups_at_once};  // The library has only blocking calls.
};

}  // namespace perdure::net::kafka
