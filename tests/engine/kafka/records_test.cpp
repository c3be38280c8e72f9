#include <gtest/gtest.h>

#include "engine/kafka/invocation.h"
#include "engine/kafka/properties.h"
#include "engine/wire/scope.h"

namespace perdure::kafka {
namespace {

class KafkaRecords : public testing::Test {
 protected:
  Result<wire::Invoke> invoke(io::KafkaRecord record) const {
    return invocation_of({.subscription = subscription,
                          .schema = schema,
                          .defaults = defaults,
                          .record_bytes_max = 16},
                         3, std::move(record));
  }
  std::string refusal(io::KafkaRecord record) const {
    const auto invoked = invoke(std::move(record));
    return invoked ? "" : invoked.error().detail;
  }

  wire::Subscription subscription{
      .id = "sub_1", .topic = "t", .service = "Cart", .handler = "add", .is_keyed = true};
  wire::Schema schema{
      .services = {{.name = "Cart",
                    .type = wire::ServiceType::virtual_object,
                    .handlers = {{.name = "add", .type = wire::HandlerType::exclusive}}}}};
  wire::EffectiveOptions defaults;
};

TEST_F(KafkaRecords, TheHandlerGetsTheValueAndOnlyTheKafkaHeaders) {
  const auto invoked = invoke(
      {.offset = 7, .timestamp = 99, .key = "k?>>", .value = "v", .headers = {{"own", "x"}}});
  ASSERT_TRUE(invoked);
  std::string headers;
  for (const auto& [name, value] : invoked->headers)
    headers.append(name).append("=").append(value).append(" ");
  EXPECT_EQ(headers,
            "kafka.offset=7 kafka.topic=t kafka.partition=3 kafka.timestamp=99 "
            "restate.subscription.id=sub_1 kafka.key=az8-Pg== ");
  EXPECT_EQ(invoked->input, "v");
  EXPECT_EQ(invoked->id.partition_key, wire::keyed_partition_key("k?>>"));
}

TEST_F(KafkaRecords, HeadersSetTheScope) {
  const auto invoked = invoke(
      {.key = "k", .headers = {{"x-restate-scope", "acme"}, {"x-restate-limit-key", "a/b"}}});
  ASSERT_TRUE(invoked);
  EXPECT_EQ(invoked->target.scope, "acme");
  EXPECT_EQ(invoked->target.limit_key, "a/b");
  EXPECT_EQ(invoked->id.partition_key, wire::partition_key_of("acme", "k"));
}

TEST_F(KafkaRecords, AWorkflowRunsUnderItsUsualId) {
  schema.services[0].type = wire::ServiceType::workflow;
  schema.services[0].handlers[0].type = wire::HandlerType::workflow;
  EXPECT_EQ(invoke({.key = "k"})->id, wire::workflow_id("Cart", "k"));
}

TEST_F(KafkaRecords, ARefusalNamesItsCause) {
  EXPECT_EQ(refusal({.key = ""}), "");
  EXPECT_EQ(refusal({}), "the record has no key, which Cart needs");
  EXPECT_EQ(refusal({.key = "\xff"}), "the record's key is not valid UTF-8");
  EXPECT_EQ(refusal({.key = "k", .value = std::string(16, 'v')}),
            "the record has 17 bytes; the limit is 16");
  EXPECT_TRUE(
      refusal({.key = "k", .headers = {{"x-restate-scope", "a b"}}}).contains("scope is invalid"));
  schema.services[0].type = wire::ServiceType::service;
  EXPECT_TRUE(refusal({.key = "k"}).contains("has changed"));
  schema.services.clear();
  EXPECT_EQ(refusal({.key = "k"}), "the handler Cart/add is not registered");
}

TEST(KafkaProperties, AMaskedSecretKeepsItsValue) {
  const std::vector<wire::KeyValue> stored = {{"client.id", "c"}, {"sasl.password", "hunter2"}};
  EXPECT_EQ(masked(stored), (io::KafkaProperties{{"client.id", "c"}, {"sasl.password", "***"}}));
  EXPECT_EQ(combined(accept_properties(masked(stored), stored).value()), combined(stored));
  EXPECT_FALSE(accept_properties(masked(stored), {}));
}

TEST(KafkaProperties, ThoseThatRunCodeAreRefused) {
  for (const char* name : {"plugin.library.paths", "SASL.kerberos.kinit.cmd", "ssl.engine.location",
                           "ssl.providers", "test.mock.num.brokers"}) {
    EXPECT_FALSE(accept_properties({{name, "x"}}, {})) << name;
  }
}

}  // namespace
}  // namespace perdure::kafka
