#include "net/kafka/settings.h"

#include <gtest/gtest.h>
#include <librdkafka/rdkafka.h>

#include <array>
#include <tuple>

namespace perdure::net::kafka {
namespace {

// Returns the value that the library will use, or the error.
std::string effective(const io::KafkaProperties& properties, const char* name) {
  const Result<Configuration> made = configure(properties, ClientRole::member, 1 << 20);
  if (!made) return made.error().detail;
  std::array<char, 64> value{};
  std::size_t size = value.size();
  ::rd_kafka_conf_get(made->library.get(), name, value.data(), &size);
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
  ::rd_kafka_conf_get(made->library.get(), "builtin.features", value.data(), &size);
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

TEST(KafkaSettings, OAuthBearerNamesWhatIsMissingOrUnused) {
  const io::KafkaProperties sasl = {{"security.protocol", "SASL_SSL"},
                                    {"sasl.mechanism", "oauthbearer"}};
  const io::KafkaProperties oidc = {
      {"sasl.oauthbearer.method", "OIDC"},
      {"sasl.oauthbearer.token.endpoint.url", "https://127.0.0.1/token"},
      {"sasl.oauthbearer.client.credentials.client.id", "perdure"},
      {"sasl.oauthbearer.client.secret", "hunter2"}};
  const io::KafkaProperties msk = {
      {"sasl.oauthbearer.config", "provider=msk-iam, region=eu-west-1"}};
  const std::tuple<io::KafkaProperties, io::KafkaProperties, const char*> cases[] = {
      {oidc, {}, "OAUTHBEARER"},
      {msk, {}, "OAUTHBEARER"},
      {{}, {}, "provider=msk-iam,region=REGION"},
      {oidc, {{"sasl.mechanism", "PLAIN"}}, "needs 'sasl.mechanism' OAUTHBEARER"},
      {oidc, {{"sasl.oauthbearer.method", "saml"}}, "must be oidc or default"},
      {oidc, {{"sasl.oauthbearer.client.secret", " "}}, "client.secret' is missing"},
      {oidc, {{"sasl.oauthbearer.token.endpoint.url", "http://a:hunter2@b"}}, "password"},
      {oidc, {{"sasl.oauthbearer.grant.type", "password"}}, "must be client_credentials"},
      {oidc, {{"sasl.oauthbearer.extensions", "hunter2"}}, "a=1,b=2"},
      {oidc, {{"sasl.oauthbearer.assertion.file", "a"}}, "assertion.file' is not supported"},
      {oidc, msk, "config' is not supported with oidc"},
      {msk, {{"enable.sasl.oauthbearer.unsecure.jwt", "true"}}, "jwt' is not supported"},
      {msk, {{"security.protocol", "SASL_PLAINTEXT"}}, "must be SASL_SSL"},
      {{{"sasl.oauthbearer.config", "provider=msk-iam,key=hunter2"}}, {}, "may set only"},
      {{{"sasl.oauthbearer.config", "provider=msk-iam,region=a/b"}}, {}, "needs a region"},
  };
  for (auto [base, properties, expected] : cases) {
    properties.merge(base);
    properties.insert(sasl.begin(), sasl.end());
    const std::string outcome = effective(properties, "sasl.mechanisms");
    EXPECT_TRUE(std::string_view(expected) == "OAUTHBEARER" ? outcome == expected
                                                            : outcome.contains(expected))
        << outcome;
    EXPECT_FALSE(outcome.contains("hunter2")) << outcome;
  }
}

TEST(KafkaSettings, SecretsAreRemovedFromText) {
  const Redactor redact(
      {{"sasl.password", "pear"}, {"ssl.key.password", "pearl"}, {"client.id", "plum"}});
  EXPECT_EQ(redact("plum sent pearl, then pear"), "plum sent ***, then ***");
}

}  // namespace
}  // namespace perdure::net::kafka
