#include "engine/wire/queue_id.h"

#include <gtest/gtest.h>

namespace perdure::wire {
namespace {

// The ids are from sys_invocation of Restate 1.8.1.
TEST(QueueId, EqualsRestates) {
  const auto queue_of = [](std::string_view invocation, const Target& target) {
    return queue_id(InvocationId::from_text(invocation).value(), target);
  };
  EXPECT_EQ(queue_of("inv_1lh1jBl8JMJv2fHktp1LQ7GGCuqPzNQ322", {.service = "S"}),
            "vq_1lh1jBl8JMJv6sohOCE0iTqp7rVDWUrxKa");
  EXPECT_EQ(queue_of("inv_16HkzABdpyDN2mPqEKXNV7kqw9TCqwHhCf",
                     {.service = "S", .scope = "t", .limit_key = "j"}),
            "vq_16HkzABdpyDN1SpEcSYq9v1gFT8EunbHxp");
  EXPECT_EQ(queue_of("inv_16HkzABdpyDN6ypCZFALM5Hk9nJJOx26hE",
                     {.service = "S", .scope = "t", .limit_key = "k/l"}),
            "vq_16HkzABdpyDN0S4Q7DeaUS8MaIGGJqBMoP");
  EXPECT_EQ(
      queue_of("inv_14uKaHsCIbNf6qpQmLlfeSRHTrhqj8g8l9",
               {.handler_type = HandlerType::exclusive, .service = "O", .key = "k", .scope = "u"}),
      "vq_14uKaHsCIbNf4cv1UOrQRD0ETqYTYiEEbi");
  EXPECT_EQ(queue_of("inv_10T5Thwsbi8d25P4v7uChtWzXbC7nUrDPg",
                     {.handler_type = HandlerType::shared, .service = "O", .key = "k"}),
            "vq_10T5Thwsbi8d2AySlPztSH25OrU3Mi00Yq");
  EXPECT_EQ(queue_of("inv_1cQNZJ2myUr10JVUvelVkfRKJ8Pl2oSU4x",
                     {.handler_type = HandlerType::workflow, .service = "W", .key = "w"}),
            "vq_1cQNZJ2myUr14ORsdWWtJaCe9GebSZ582e");
}

TEST(QueueId, NamesItsPartitionKey) {
  EXPECT_EQ(partition_key_of_queue("vq_16HkzABdpyDN6pUnWnwr7fTVZB60mlhvYz").value(),
            1371433371438614094U);
  EXPECT_FALSE(partition_key_of_queue("inv_16HkzABdpyDN6ypCZFALM5Hk9nJJOx26hE"));
  EXPECT_FALSE(partition_key_of_queue(""));
}

}  // namespace
}  // namespace perdure::wire
