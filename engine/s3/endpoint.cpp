#include "engine/s3/endpoint.h"

#include <algorithm>
#include <array>
#include <cstdint>

#include "engine/base/number.h"

namespace perdure::s3 {
namespace {

std::string lower_case(std::string_view text) {
  std::string lower(text);
  for (char& c : lower) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  return lower;
}

// Lower-case letters, digits and `others`.
bool consists_of(std::string_view text, std::string_view others) {
  return !text.empty() && std::ranges::all_of(text, [&](char c) {
    return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || others.contains(c);
  });
}

// The offset of the colon before the port, or the size.
std::size_t host_size(std::string_view authority) {
  const std::size_t from = authority.starts_with('[') ? authority.find(']') : 0;
  return std::min(authority.find(':', from), authority.size());
}

}  // namespace

std::string Endpoint::host() const {
  const std::size_t size = host_size(authority);
  return authority.starts_with('[') ? authority.substr(1, size - 2) : authority.substr(0, size);
}

Result<Endpoint> parse_url(std::string_view url, std::string_view setting) {
  const auto invalid = [&](const char* why) {
    return fail(Code::invalid, std::string(setting) + " " + why);
  };
  const std::size_t separator = url.find("://");
  Endpoint endpoint = {.scheme = lower_case(url.substr(0, separator))};
  if (separator == std::string_view::npos ||
      (endpoint.scheme != "http" && endpoint.scheme != "https")) {
    return invalid("must start with http:// or https://");
  }
  url.remove_prefix(separator + 3);
  const std::size_t path_at = std::min(url.find_first_of("/?"), url.size());
  endpoint.authority = lower_case(url.substr(0, path_at));
  endpoint.path = url.substr(path_at);
  if (endpoint.path.starts_with('?')) endpoint.path.insert(0, "/");
  if (endpoint.authority.contains('@')) return invalid("must not contain a user name or password");

  const std::string host = endpoint.authority.substr(0, host_size(endpoint.authority));
  const bool ipv6 =
      host.starts_with('[') && host.ends_with(']') && consists_of(endpoint.host(), ":.");
  if (!ipv6 && !consists_of(host, "-._")) return invalid("has no valid host name");
  if (host.size() < endpoint.authority.size()) {
    const auto port = number_in<std::uint16_t>(endpoint.authority.substr(host.size() + 1));
    if (!port || *port == 0) return invalid("must have a port from 1 to 65535");
    const bool is_default = *port == (endpoint.scheme == "http" ? 80 : 443);
    endpoint.authority = is_default ? host : host + ":" + std::to_string(*port);
  }
  if (std::ranges::any_of(endpoint.path, [](char c) { return c <= ' ' || c > '~' || c == '#'; })) {
    return invalid("has a character in its path that must be percent-encoded");
  }
  return endpoint;
}

Result<Endpoint> parse_endpoint(std::string_view url, std::string_view setting) {
  TRY(endpoint, parse_url(url, setting));
  if (endpoint.path.contains('?')) {
    return fail(Code::invalid, std::string(setting) + " must not have a query");
  }
  while (endpoint.path.ends_with('/')) endpoint.path.pop_back();
  return endpoint;
}

bool is_region(std::string_view text) {
  return text.size() <= 63 && consists_of(lower_case(text), "-_");
}

Endpoint aws_endpoint(std::string_view service, std::string_view region, EndpointVariant variant) {
  // As in the partition table and the endpoint rules of the AWS SDKs.
  struct Partition {
    std::string_view region_prefix, domain, dual_stack_domain;
  };
  constexpr auto partitions = std::to_array<Partition>({
      {"cn-", "amazonaws.com.cn", "api.amazonwebservices.com.cn"},
      {"eusc-", "amazonaws.eu", "api.amazonwebservices.eu"},
      {"us-iso-", "c2s.ic.gov", "api.aws.ic.gov"},
      {"us-isob-", "sc2s.sgov.gov", "api.aws.scloud"},
      {"eu-isoe-", "cloud.adc-e.uk", "api.cloud-aws.adc-e.uk"},
      {"us-isof-", "csp.hci.ic.gov", "api.aws.hci.ic.gov"},
      {"", "amazonaws.com", "api.aws"},
  });
  const std::string name = lower_case(region);
  const Partition& partition = *std::ranges::find_if(
      partitions, [&name](const Partition& one) { return name.starts_with(one.region_prefix); });
  const bool is_always_fips =
      service == "sts" && name.starts_with("us-gov-") && !variant.is_dual_stack;
  const bool is_s3 = service == "s3";
  std::string host(service);
  if (variant.is_fips && !is_always_fips) host += "-fips";
  if (variant.is_dual_stack && is_s3) host += ".dualstack";
  host += "." + name + ".";
  host += variant.is_dual_stack && !is_s3 ? partition.dual_stack_domain : partition.domain;
  return {.scheme = "https", .authority = std::move(host)};
}

Endpoint bucket_endpoint(const Location& location, std::string_view region) {
  Endpoint endpoint = location.endpoint.value_or(aws_endpoint("s3", region, location.variant));
  // The wildcard certificate of AWS does not match a bucket name with a dot.
  const bool is_label = consists_of(location.bucket, "-");
  if (location.path_style.value_or(location.endpoint.has_value() || !is_label)) {
    endpoint.path += "/" + location.bucket;
  } else {
    endpoint.authority.insert(0, location.bucket + ".");
  }
  return endpoint;
}

}  // namespace perdure::s3
