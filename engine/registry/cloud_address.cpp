#include "engine/registry/cloud_address.h"

#include <algorithm>
#include <cctype>
#include <cstdint>
#include <ranges>
#include <vector>

#include "engine/base/number.h"

namespace perdure::registry {
namespace {

constexpr std::size_t token_field_bytes_max = 2048;

std::unexpected<SchemaError> invalid_field(const std::string& field, const std::string& why) {
  return refuse(400, "", "The request field '" + field + "' is invalid. Reason: " + why + ".");
}

// `host` is in lower case, with brackets.
bool is_private_ipv6(std::string_view host) {
  if (host == "[::1]") return true;
  if (host.find(':') != 5) return false;  // The first group has four digits in these networks.
  const bool link_local = host.starts_with("[fe") && std::string_view("89ab").contains(host[3]);
  return link_local || host.starts_with("[fc") || host.starts_with("[fd");
}

bool is_private_ipv4(std::string_view host) {
  std::vector<unsigned> octets;
  for (const auto part : std::views::split(host, '.')) {
    const std::string_view digits(part.begin(), part.end());
    const auto octet = number_in<std::uint8_t>(digits);
    // A resolver reads a number with a leading zero as octal.
    if (!octet || (digits.size() > 1 && digits.starts_with('0'))) return false;
    octets.push_back(*octet);
  }
  if (octets.size() != 4) return false;
  return octets[0] == 127 || octets[0] == 10 || (octets[0] == 172 && octets[1] / 16 == 1) ||
         (octets[0] == 192 && octets[1] == 168);
}

bool may_carry_a_token(std::string_view uri) {
  if (uri.starts_with("https://")) return true;
  std::string host = origin_of(uri).substr(std::string_view("http://").size());
  for (char& c : host) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  if (host.starts_with('[')) return is_private_ipv6(host.substr(0, host.find(']') + 1));
  host.resize(std::min(host.find(':'), host.size()));
  return host == "localhost" || is_private_ipv4(host);
}

bool is_token_field(std::string_view text) {
  return text.size() <= token_field_bytes_max &&
         std::ranges::all_of(text, [](char c) { return c > ' ' && c <= '~'; });
}

bool sets_header(const Address& address, std::string_view name) {
  const auto& headers = address.additional_headers;
  return std::ranges::find(headers, name, &wire::KeyValue::key) != headers.end();
}

OrSchemaError<void> check_function(const Address& address) {
  if (const auto region = wire::region_of_function(address.uri); !region) {
    return invalid_field("arn", region.error().detail);
  }
  for (const std::string name : {"content-encoding", "accept-encoding", "host"}) {
    if (!sets_header(address, name)) continue;
    return invalid_field("additional_headers",
                         "the server sets the header '" + name + "' for a Lambda function");
  }
  const std::string& role = address.cloud.assume_role_arn;
  if (const auto valid = wire::check_role_arn(role); !role.empty() && !valid) {
    return invalid_field("assume_role_arn", valid.error().detail);
  }
  return {};
}

}  // namespace

std::string origin_of(std::string_view uri) {
  return std::string(uri.substr(0, uri.find('/', uri.find("://") + 3)));
}

OrSchemaError<void> complete_cloud_access(Address& address) {
  if (wire::is_lambda(address.uri)) return check_function(address);
  if (!address.cloud.google) return {};
  wire::GoogleIdToken& token = *address.cloud.google;
  if (token.audience.empty()) token.audience = origin_of(address.uri);
  if (!is_token_field(token.audience) || !is_token_field(token.impersonate_service_account)) {
    return invalid_field("auth", "the audience and the service account must each be at most " +
                                     std::to_string(token_field_bytes_max) +
                                     " ASCII characters without spaces");
  }
  if (!may_carry_a_token(address.uri)) {
    return invalid_field("auth",
                         "a token is sent only over https, or to a loopback or private address");
  }
  if (sets_header(address, "x-serverless-authorization")) {
    return invalid_field("additional_headers",
                         "the header 'x-serverless-authorization' carries the token of 'auth'; "
                         "use 'authorization' for a token of your own");
  }
  return {};
}

}  // namespace perdure::registry
