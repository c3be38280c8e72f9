#include "engine/http/proxy.h"

#include <arpa/inet.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <utility>

#include "engine/base/number.h"
#include "engine/base/percent.h"
#include "engine/http/headers.h"
#include "engine/wire/base64.h"

namespace perdure::http {
namespace {

struct HostAndPort {
  std::string host;  // Lower case, without brackets or a final dot.
  std::string_view port;
};

// Text with several colons and no brackets is an IPv6 address without a port.
HostAndPort split_port(std::string_view text) {
  std::string_view host = text;
  std::string_view port;
  if (const std::size_t bracket = text.find(']'); text.starts_with('[') && bracket != text.npos) {
    host = text.substr(1, bracket - 1);
    port = text.substr(std::min(bracket + 2, text.size()));
  } else if (std::ranges::count(text, ':') == 1) {
    host = text.substr(0, text.find(':'));
    port = text.substr(host.size() + 1);
  }
  if (host.ends_with('.')) host.remove_suffix(1);
  HostAndPort parts{.host = std::string(host), .port = port};
  make_lower(parts.host);
  return parts;
}

bool is_port(std::string_view text) { return number_in<std::uint16_t>(text).value_or(0) != 0; }

// Returns an empty string if `host` is not an IP address.
std::string ip_bytes(const std::string& host) {
  std::array<char, 16> bytes{};
  if (::inet_pton(AF_INET, host.c_str(), bytes.data()) == 1) return {bytes.data(), 4};
  if (::inet_pton(AF_INET6, host.c_str(), bytes.data()) == 1) return {bytes.data(), 16};
  return {};
}

bool share_prefix(std::string_view a, std::string_view b, std::size_t bits) {
  if (a.size() != b.size() || a.substr(0, bits / 8) != b.substr(0, bits / 8)) return false;
  if (bits % 8 == 0) return true;
  const auto difference = static_cast<unsigned char>(a[bits / 8] ^ b[bits / 8]);
  return difference >> (8 - bits % 8) == 0;
}

bool is_in_domain(std::string_view host, std::string_view domain) {
  if (!host.ends_with(domain)) return false;
  host.remove_suffix(domain.size());
  return host.empty() || host.ends_with('.');
}

// Rewrites "192.168.*" and "192.168.*.*" as "192.168.0.0/16". Other text is returned unchanged.
std::string wildcard_as_cidr(std::string_view text) {
  std::string_view fixed = text;
  while (fixed.ends_with(".*")) fixed.remove_suffix(2);
  const auto octets = std::ranges::count(fixed, '.') + 1;
  if (fixed.size() == text.size() || octets > 3) return std::string(text);
  std::string network(fixed);
  for (auto i = octets; i < 4; ++i) network += ".0";
  if (ip_bytes(network).empty()) return std::string(text);
  return network + "/" + std::to_string(8 * octets);
}

}  // namespace

Result<Proxy> parse_proxy(std::string_view url) {
  url = without_blanks(url);
  if (const std::size_t colon = url.find("://"); colon != url.npos) {
    const std::string_view scheme = url.substr(0, colon);
    if (!equals_ignoring_case(scheme, "http")) {
      return fail(Code::invalid, "proxies with the scheme '" + std::string(scheme) +
                                     "' are not supported; use http://HOST:PORT");
    }
    url.remove_prefix(colon + 3);
  }
  Proxy proxy;
  if (const std::size_t at = url.rfind('@'); at != url.npos) {
    const std::string_view user = url.substr(0, at);
    proxy.authorization =
        "Basic " + wire::base64(percent_decode(user) + (user.contains(':') ? "" : ":"));
    url.remove_prefix(at + 1);
  }
  if (url.ends_with('/')) url.remove_suffix(1);
  const HostAndPort parts = split_port(url);
  const bool valid = is_target(parts.host) && url.find_first_of("/?#") == url.npos &&
                     (parts.port.empty() || is_port(parts.port));
  if (!valid) return fail(Code::invalid, "expected a proxy like http://[USER:PASSWORD@]HOST:PORT");
  proxy.address = parts.host.contains(':') ? "[" + parts.host + "]" : parts.host;
  proxy.address.append(":").append(parts.port.empty() ? "80" : parts.port);
  return proxy;
}

Result<NoProxy::Entry> NoProxy::parse_entry(std::string_view text) {
  const auto invalid = [text] {
    return fail(Code::invalid, "'" + std::string(text) +
                                   "' is not a host name, a domain, an IP address or a network");
  };
  if (text == "*") return Entry{};
  const std::string cidr = wildcard_as_cidr(text);
  const std::size_t slash = cidr.find('/');
  const HostAndPort parts = split_port(std::string_view(cidr).substr(0, slash));
  if (!parts.port.empty() && !is_port(parts.port)) return invalid();
  Entry entry{.network = ip_bytes(parts.host), .port = std::string(parts.port)};
  entry.prefix_bits = 8 * entry.network.size();
  if (slash != cidr.npos) {
    const auto bits = number_in<std::size_t>(cidr.substr(slash + 1));
    if (entry.network.empty() || !bits || *bits > entry.prefix_bits) return invalid();
    entry.prefix_bits = *bits;
  }
  if (!entry.network.empty()) return entry;
  std::string_view domain = parts.host;
  if (domain.starts_with("*.")) domain.remove_prefix(1);
  if (domain.starts_with('.')) domain.remove_prefix(1);
  if (domain.empty() || domain.contains('*')) return invalid();
  entry.domain = domain;
  return entry;
}

Result<NoProxy> NoProxy::parse(std::string_view list) {
  NoProxy parsed;
  while (!list.empty()) {
    const std::string_view text = list.substr(0, list.find_first_of(", \t\n"));
    list.remove_prefix(std::min(text.size() + 1, list.size()));
    if (text.empty()) continue;
    TRY(entry, parse_entry(text));
    parsed.entries_.push_back(std::move(entry));
  }
  return parsed;
}

bool NoProxy::matches(std::string_view address) const {
  const HostAndPort parts = split_port(address);
  const std::string ip = ip_bytes(parts.host);
  return std::ranges::any_of(entries_, [&](const Entry& entry) {
    if (!entry.port.empty() && entry.port != parts.port) return false;
    if (!entry.network.empty()) return share_prefix(entry.network, ip, entry.prefix_bits);
    return entry.domain.empty() || (ip.empty() && is_in_domain(parts.host, entry.domain));
  });
}

const Proxy* ProxyRules::proxy_for(const io::HttpTarget& target) const {
  const std::optional<Proxy>& proxy = target.scheme == "https" ? https : http;
  if (!target.deployment || !proxy || direct.matches(address_of(target))) return nullptr;
  return &*proxy;
}

std::string address_of(const io::HttpTarget& target) {
  if (!split_port(target.authority).port.empty()) return target.authority;
  return target.authority + (target.scheme == "https" ? ":443" : ":80");
}

}  // namespace perdure::http
