#include "net/kafka/settings.h"

#include "net/kafka/brokers.h"

#include <librdkafka/rdkafka.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <functional>
#include <utility>

namespace perdure::net::kafka {
namespace {

using Property = std::pair<std::string, std::string>;

// These would load code, start a mock broker, send signals or write files.
constexpr auto refused_prefixes = std::to_array<std::string_view>(
    {"plugin.", "ssl.engine.", "ssl.providers", "sasl.kerberos.", "test.", "ut_", "internal.",
     "offset.store.", "topic.offset.store."});
constexpr auto secret_words = std::to_array<std::string_view>(
    {"password", "passphrase", "secret", "key.pem", "oauthbearer.config", "jaas"});
constexpr auto mechanisms =
    std::to_array<std::string_view>({"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER"});

std::string in_upper_case(std::string text) {
  for (char& letter : text) {
    letter = static_cast<char>(std::toupper(static_cast<unsigned char>(letter)));
  }
  return text;
}

std::string value_or_empty(const io::KafkaProperties& properties, const std::string& name) {
  const auto found = properties.find(name);
  return found == properties.end() ? "" : found->second;
}

Result<void> check_allowed(const std::string& name, const std::string& value) {
  if (name.contains('\0') || value.contains('\0')) {
    return fail(Code::invalid, "the Kafka property '" + name.substr(0, name.find('\0')) +
                                   "' contains a NUL character");
  }
  if (std::ranges::any_of(refused_prefixes, [&](auto start) { return name.starts_with(start); })) {
    return fail(Code::invalid, "the Kafka property '" + name + "' is not supported; remove it");
  }
  return {};
}

// Empty without SASL.
Result<std::string> sasl_mechanism(const io::KafkaProperties& properties) {
  if (!in_upper_case(value_or_empty(properties, "security.protocol")).starts_with("SASL"))
    return "";
  std::string given = value_or_empty(properties, "sasl.mechanisms");
  if (given.empty()) given = value_or_empty(properties, "sasl.mechanism");
  std::string mechanism = in_upper_case(given);
  if (std::ranges::find(mechanisms, mechanism) != mechanisms.end()) return mechanism;
  return fail(Code::invalid, "the Kafka property 'sasl.mechanism' is " +
                                 (given.empty() ? "missing" : "'" + given + "'") +
                                 "; set it to PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER");
}

std::vector<Property> defaults(const io::KafkaProperties& properties, std::size_t prefetch_bytes) {
  std::vector<Property> values = {
      {"check.crcs", "true"},
      {"enable.metrics.push", "false"},
      {"socket.keepalive.enable", "true"},
      {"reconnect.backoff.max.ms", "2000"},
      {"topic.metadata.refresh.interval.ms", "10000"},  // to notice new topics and partitions
      // A partition whose run starts must wait for the broker's answer to the pending fetch.
      {"fetch.wait.max.ms", "100"},
      {"fetch.queue.backoff.ms", "10"},
      // What a run has fetched beyond a full queue is fetched again.
      {"max.partition.fetch.bytes", "262144"},
      {"queued.min.messages", "10000"},
      {"queued.max.messages.kbytes", std::to_string(prefetch_bytes / 2 / 1024)},
  };
  // The partitions of a crashed node wait this long. In the newer protocol the broker sets it.
  if (in_upper_case(value_or_empty(properties, "group.protocol")) != "CONSUMER") {
    values.emplace_back("session.timeout.ms", "10000");
  }
  return values;
}

bool is_for_members_only(std::string_view name) {
  return name.starts_with("group.") || name == "partition.assignment.strategy";
}

}  // namespace

Redactor::Redactor(const io::KafkaProperties& properties) {
  for (const auto& [name, value] : properties) {
    const auto is_in_name = [&name](std::string_view word) { return name.contains(word); };
    if (!value.empty() && std::ranges::any_of(secret_words, is_in_name)) secrets_.push_back(value);
  }
  std::ranges::sort(secrets_, std::greater(), &std::string::size);
}

std::string Redactor::operator()(std::string_view text) const {
  std::string clean;
  while (!text.empty()) {
    const auto secret = std::ranges::find_if(
        secrets_, [text](const std::string& value) { return text.starts_with(value); });
    if (secret == secrets_.end()) {
      clean += text.front();
      text.remove_prefix(1);
    } else {
      clean += "***";
      text.remove_prefix(secret->size());
    }
  }
  return clean;
}

void FreeConfiguration::operator()(rd_kafka_conf_s* configuration) const {
  ::rd_kafka_conf_destroy(configuration);
}

Result<Configuration> configure(const io::KafkaProperties& given, ClientRole role,
                                std::size_t prefetch_bytes) {
  for (const auto& [name, value] : given) TRY_VOID(check_allowed(name, value));
  TRY(properties, with_plain_brokers(given));
  TRY(mechanism, sasl_mechanism(properties));
  Configuration configuration = {.library = LibraryConfiguration(::rd_kafka_conf_new()),
                                 .tokens = {}};
  if (mechanism == "OAUTHBEARER") {
    TRY(tokens, token_source(properties));
    configuration.tokens = std::move(tokens);
  } else if (properties.contains("sasl.oauthbearer.method")) {
    return fail(Code::invalid,
                "the Kafka property 'sasl.oauthbearer.method' needs 'sasl.mechanism' OAUTHBEARER, "
                "and 'security.protocol' SASL_SSL or SASL_PLAINTEXT");
  }
  std::vector<Property> values = defaults(properties, prefetch_bytes);
  for (const auto& [name, value] : properties) {
    if (configuration.tokens && is_oauth_property(name)) continue;
    if (role == ClientRole::member || !is_for_members_only(name)) values.emplace_back(name, value);
  }
  if (!mechanism.empty()) values.emplace_back("sasl.mechanisms", mechanism);
  values.insert(values.end(), {{"enable.auto.commit", "false"},
                               {"enable.auto.offset.store", "false"},
                               {"auto.offset.reset", "error"},
                               {"enable.partition.eof", "true"},
                               {"enabled_events", "0"},
                               {"log.queue", "false"},
                               {"log.thread.name", "false"},
                               {"statistics.interval.ms", "0"}});

  for (const auto& [name, value] : values) {
    std::array<char, 512> why{};
    if (::rd_kafka_conf_set(configuration.library.get(), name.c_str(), value.c_str(), why.data(),
                            why.size()) != RD_KAFKA_CONF_OK) {
      return fail(Code::invalid, "the Kafka property '" + name +
                                     "' is not valid: " + Redactor(properties)(why.data()));
    }
  }
  return configuration;
}

}  // namespace perdure::net::kafka
