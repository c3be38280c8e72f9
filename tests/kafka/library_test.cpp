// What cmake/librdkafka/build corrects in the library, tested on the library's own mock cluster.
#include <gtest/gtest.h>
#include <librdkafka/rdkafka.h>
#include <librdkafka/rdkafka_mock.h>

#include <memory>

#include "net/kafka/client.h"

namespace perdure::net::kafka {
namespace {

using Handle = std::unique_ptr<rd_kafka_t, DestroyWith<::rd_kafka_destroy>>;

Handle new_client() {
  rd_kafka_conf_t* const configuration = ::rd_kafka_conf_new();
  ::rd_kafka_conf_set_log_cb(configuration, nullptr);
  // A new bootstrap hides the loss of the brokers, except when a race keeps it from starting.
  EXPECT_EQ(::rd_kafka_conf_set(configuration, "metadata.recovery.strategy", "none", nullptr, 0),
            RD_KAFKA_CONF_OK);
  return Handle(::rd_kafka_new(RD_KAFKA_PRODUCER, configuration, nullptr, 0));
}

// Returns -1 if no broker answers.
int count_brokers(rd_kafka_t* client) {
  constexpr int timeout_ms = 30'000;
  const struct rd_kafka_metadata* metadata = nullptr;
  if (::rd_kafka_metadata(client, 1, nullptr, &metadata, timeout_ms) != RD_KAFKA_RESP_ERR_NO_ERROR)
    return -1;
  const int count = metadata->broker_cnt;
  ::rd_kafka_metadata_destroy(metadata);
  return count;
}

// The last broker of a cluster lists no broker while it shuts down.
TEST(Librdkafka, KeepsItsBrokersAfterMetadataThatListsNone) {
  const Handle owner = new_client();
  const std::unique_ptr<rd_kafka_mock_cluster_t, DestroyWith<::rd_kafka_mock_cluster_destroy>>
      cluster(::rd_kafka_mock_cluster_new(owner.get(), 1));
  ASSERT_EQ(::rd_kafka_mock_topic_create(cluster.get(), "topic", 1, 1), RD_KAFKA_RESP_ERR_NO_ERROR);
  const Handle client = new_client();
  ASSERT_EQ(::rd_kafka_brokers_add(client.get(), ::rd_kafka_mock_cluster_bootstraps(cluster.get())),
            1);
  ASSERT_EQ(count_brokers(client.get()), 1);
  ASSERT_EQ(count_brokers(client.get()), 1);  // This time from the broker that it has learned.

  ASSERT_EQ(::rd_kafka_mock_broker_remove_from_metadata(cluster.get(), 1),
            RD_KAFKA_RESP_ERR_NO_ERROR);
  for (int request = 0; request < 10; ++request) ASSERT_EQ(count_brokers(client.get()), 0);
}

}  // namespace
}  // namespace perdure::net::kafka
