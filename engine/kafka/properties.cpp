#include "engine/kafka/properties.h"

#include <algorithm>
#include <array>

namespace perdure::kafka {
namespace {

// A name that contains one of these is secret.
constexpr auto secret_words = std::to_array<std::string_view>(
    {"password", "secret", "passphrase", "sasl.username", "sasl.jaas.config",
     "sasl.oauthbearer.config", "sasl.oauthbearer.extensions", "token.endpoint.url",
     "ssl.key.location", "ssl.key.pem", "ssl_key", "private.key", "keystore.location",
     "truststore.location"});

// A name that begins with one of these loads code, runs a command or starts a broker in the server.
constexpr auto refused_prefixes = std::to_array<std::string_view>(
    {"plugin.", "sasl.kerberos.kinit.", "ssl.engine", "ssl_engine", "ssl.providers", "test."});

std::string lower_case(std::string_view text) {
  std::string lower(text);
  for (char& letter : lower) {
    if (letter >= 'A' && letter <= 'Z') letter = static_cast<char>(letter - 'A' + 'a');
  }
  return lower;
}

Result<void> check_property(const std::string& name, const std::string& value) {
  if (name.empty() || name.contains('\0')) {
    return fail(Code::invalid, "a property's name is empty or contains a null character");
  }
  if (value.contains('\0')) {
    return fail(Code::invalid, "the value of the property '" + name + "' has a null character");
  }
  const std::string lower = lower_case(name);
  if (std::ranges::any_of(refused_prefixes, [&](auto each) { return lower.starts_with(each); })) {
    return fail(Code::invalid, "the property '" + name +
                                   "' is not allowed, because it would run code on the server");
  }
  return {};
}

}  // namespace

bool is_secret(std::string_view name) {
  const std::string lower = lower_case(name);
  return std::ranges::any_of(secret_words, [&](auto word) { return lower.contains(word); });
}

io::KafkaProperties masked(const std::vector<wire::KeyValue>& properties) {
  io::KafkaProperties shown;
  for (const auto& [name, value] : properties) shown[name] = is_secret(name) ? secret_mask : value;
  return shown;
}

Result<std::vector<wire::KeyValue>> accept_properties(const io::KafkaProperties& given,
                                                      const std::vector<wire::KeyValue>& stored) {
  std::vector<wire::KeyValue> accepted;
  std::size_t bytes = 0;
  for (const auto& [name, value] : given) {
    TRY_VOID(check_property(name, value));
    accepted.push_back({.key = name, .value = value});
    if (is_secret(name) && value == secret_mask) {
      const auto kept = std::ranges::find(stored, name, &wire::KeyValue::key);
      if (kept == stored.end()) {
        return fail(Code::invalid, "the property '" + name +
                                       "' is masked, but has no stored value; send its value");
      }
      accepted.back().value = kept->value;
    }
    bytes += name.size() + accepted.back().value.size();
  }
  if (bytes > properties_bytes_max) {
    return fail(Code::invalid, "the properties have " + std::to_string(bytes) +
                                   " bytes; the limit is " + std::to_string(properties_bytes_max));
  }
  TRY_VOID(reset_of(given));
  return accepted;
}

io::KafkaProperties combined(const std::vector<wire::KeyValue>& properties,
                             const std::vector<wire::KeyValue>& options) {
  io::KafkaProperties all;
  for (const auto& [name, value] : properties) all[name] = value;
  for (const auto& [name, value] : options) {
    // These two are names of one property.
    if (name == "bootstrap.servers") all.erase("metadata.broker.list");
    if (name == "metadata.broker.list") all.erase("bootstrap.servers");
    all[name] = value;
  }
  return all;
}

Result<Reset> reset_of(const io::KafkaProperties& properties) {
  auto found = properties.find("auto.offset.reset");
  if (found == properties.end()) found = properties.find("topic.auto.offset.reset");
  if (found == properties.end()) return Reset::latest;
  const std::string value = lower_case(found->second);
  if (value == "earliest" || value == "smallest" || value == "beginning") return Reset::earliest;
  if (value == "latest" || value == "largest" || value == "end") return Reset::latest;
  if (value == "error" || value == "none") return Reset::error;
  return fail(Code::invalid, "the property 'auto.offset.reset' must be earliest, latest or error");
}

}  // namespace perdure::kafka
