#include "net/kafka/brokers.h"

#include <algorithm>
#include <array>
#include <string>

#include "engine/base/number.h"
#include "engine/wire/values.h"

namespace perdure::net::kafka {
namespace {

// As wire::keyword_of() spells them.
constexpr auto security_protocols =
    std::to_array<std::string_view>({"plaintext", "ssl", "sasl-plaintext", "sasl-ssl"});

std::unexpected<Error> bad_broker(std::string_view entry, const std::string& why) {
  // What stands before an '@' may be a password.
  return fail(Code::invalid,
              "the Kafka broker '" + std::string(entry.substr(entry.rfind('@') + 1)) + "' " + why);
}

// Removes the prefix of `entry`, and returns the protocol that it names, if any.
Result<std::string> take_protocol(std::string& entry) {
  const std::size_t end = entry.find("://");
  if (end == std::string::npos) return "";
  std::string protocol = wire::keyword_of(entry.substr(0, end));
  const bool names_none = protocol == "kafka" || protocol == "tcp";
  if (!names_none && std::ranges::count(security_protocols, protocol) == 0) {
    return bad_broker(entry, "has an unknown prefix; use host:port, and set 'security.protocol'");
  }
  entry.erase(0, end + 3);
  return names_none ? "" : protocol;
}

Result<void> check_broker_address(std::string_view entry) {
  if (entry.contains('@'))
    return bad_broker(entry, "has a user name; set 'sasl.username' and 'sasl.password' instead");
  const std::size_t colon = entry.rfind(':');
  const bool has_port = colon != std::string_view::npos &&
                        (entry.find(':') == colon || entry.substr(0, colon).ends_with(']'));
  if (entry.empty() || entry.contains('/') ||
      (has_port && number_in<std::uint16_t>(entry.substr(colon + 1)).value_or(0) == 0))
    return bad_broker(entry, "is not of the form host:port");
  return {};
}

}  // namespace

Result<io::KafkaProperties> with_plain_brokers(io::KafkaProperties properties) {
  const auto given = properties.find("security.protocol");
  std::string protocol = given == properties.end() ? "" : wire::keyword_of(given->second);
  for (auto& [name, list] : properties) {
    if (name != "bootstrap.servers" && name != "metadata.broker.list") continue;
    std::string plain;
    for (std::string& entry : wire::list_value(list)) {
      TRY(own, take_protocol(entry));
      if (protocol.empty()) protocol = own;
      if (!own.empty() && own != protocol)
        return bad_broker(entry,
                          "has a prefix that contradicts 'security.protocol' or another broker");
      if (entry.ends_with('/')) entry.pop_back();
      TRY_VOID(check_broker_address(entry));
      plain.append(plain.empty() ? "" : ",").append(entry);
    }
    if (plain.empty())
      return fail(Code::invalid, "the Kafka property '" + name + "' names no broker");
    list = std::move(plain);
  }
  std::ranges::replace(protocol, '-', '_');
  if (!protocol.empty()) properties["security.protocol"] = protocol;
  return properties;
}

}  // namespace perdure::net::kafka
