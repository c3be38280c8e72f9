#include "net/kafka/settings.h"

#include <gtest/gtest.h>
#include <librdkafka/rdkafka.h>

#include <array>

namespace perdure::net::kafka {
namespace {

// Returns the value that the library will use, or the error.
std::string effective(const io::KafkaProperties& properties, const char* name) {
  const Result<Configuration> made = configure(properties, ClientRole::member, 1 << 20);
  if (!made) return made.error().detail;
  std::array<char, 64> value{};
  std::size_t size = value.size();
  ::rd_kafka_conf_get(made->get(), name, value.data(), &size);
  return value.data();
}

TEST(KafkaSettings, PropertiesOverrideDefaultsButNotTheHandlingOfOffsets) {
  EXPECT_EQ(effective({{"session.timeout.ms", "7000"}}, "session.timeout.ms"), "7000");
  EXPECT_EQ(effective({{"enable.auto.commit", "true"}}, "enable.auto.commit"), "false");
  EXPECT_EQ(effective({{"topic.auto.offset.reset", "latest"}}, "auto.offset.reset"), "error");
}

TEST(KafkaSettings, TheLibraryMatchesItsHeaderAndCannotRunOtherCode) {
  EXPECT_EQ(::rd_kafka_version(), RD_KAFKA_VERSION);
  const Result<Configuration> made = configure({}, ClientRole::member, 1 << 20);
  ASSERT_TRUE(made);
  std::array<char, 256> value{};
  std::size_t size = value.size();
  ::rd_kafka_conf_get(made->get(), "builtin.features", value.data(), &size);
  EXPECT_STREQ(value.data(),
               "gzip,snappy,ssl,sasl,regex,lz4,sasl_plain,sasl_scram,zstd,sasl_oauthbearer");
}

TEST(KafkaSettings, ErrorsNameTheProperty) {
  for (const char* name : {"no.such.name", "fetch.min.bytes", "plugin.library.paths",
                           "sasl.kerberos.keytab", "test.mock.num.brokers"}) {
    EXPECT_TRUE(effective({{name, "x"}}, "client.id").contains(name)) << name;
  }
}

TEST(KafkaSettings, SaslNeedsASupportedMechanismInAnyCase) {
  io::KafkaProperties properties = {{"security.protocol", "sasl_ssl"}};
  EXPECT_TRUE(effective(properties, "sasl.mechanisms").contains("is missing"));
  properties["sasl.mechanism"] = "GSSAPI";
  EXPECT_TRUE(effective(properties, "sasl.mechanisms").contains("is 'GSSAPI'"));
  properties["sasl.mechanism"] = "scram-sha-512";
  EXPECT_EQ(effective(properties, "sasl.mechanisms"), "SCRAM-SHA-512");
}

TEST(KafkaSettings, SecretsAreRemovedFromText) {
  const Redactor redact(
      {{"sasl.password", "pear"}, {"ssl.key.password", "pearl"}, {"client.id", "plum"}});
  EXPECT_EQ(redact("plum sent pearl, then pear"), "plum sent ***, then ***");
}

}  // namespace
}  // namespace perdure::net::kafka
