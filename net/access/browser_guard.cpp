#include "net/access/browser_guard.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <sstream>

#include "net/config/addresses.h"
#include "net/config/text_file.h"
#include "net/sockets/address.h"

namespace perdure::net {
namespace {

bool has_any_header(const io::Request& request, std::initializer_list<std::string_view> names) {
  return std::ranges::any_of(
      names, [&](std::string_view name) { return io::find_header(request.headers, name); });
}

bool comes_from_browser(const io::Request& request) {
  if (has_any_header(request, {"origin", "referer", "sec-fetch-site"})) return true;
  // A page may replace User-Agent, but the browser always adds Accept-Language. So does Node's
  // fetch(), with a Sec-Fetch-Mode that browsers send only beside Sec-Fetch-Site.
  if (has_any_header(request, {"accept-language"}) &&
      !has_any_header(request, {"sec-fetch-mode"})) {
    return true;
  }
  const std::string* const agent = io::find_header(request.headers, "user-agent");
  // PowerShell and monitoring robots also call themselves Mozilla.
  return agent != nullptr && agent->starts_with("Mozilla/") && !agent->contains("PowerShell/") &&
         !agent->contains("(compatible;");
}

// Public DNS has no such names, so the author of a web page cannot own one.
bool is_private_name(std::string_view host) {
  constexpr std::array suffixes = {".local",       ".internal", ".lan",   ".home.arpa",
                                   ".localdomain", ".svc",      ".consul"};
  return !host.contains('.') ||
         std::ranges::any_of(suffixes, [host](const char* end) { return host.ends_with(end); });
}

bool is_known_host(const BrowserRules& rules, const std::string& host) {
  const auto matches = [&host](std::string_view pattern) {
    return pattern.starts_with('*') ? host.ends_with(pattern.substr(1)) : host == pattern;
  };
  return SocketAddress::literal(host.substr(0, host.find('%')), 0) || host == "localhost" ||
         host.ends_with(".localhost") ||
         std::ranges::find(rules.own_hosts, host) != rules.own_hosts.end() ||
         std::ranges::any_of(rules.allowed_hosts, matches);
}

Result<void> check_host(const BrowserRules& rules, const io::Request& request, bool is_local) {
  const std::string host = host_name_of(request.authority);
  if (is_known_host(rules, host)) return {};
  const bool is_proxied =
      has_any_header(request, {"forwarded", "via", "x-forwarded-for", "x-forwarded-host",
                               "x-forwarded-proto", "x-real-ip"});
  const bool is_plausible = !is_local || is_proxied || is_private_name(host);
  if (is_plausible && rules.allowed_hosts.empty() && !comes_from_browser(request)) return {};
  return fail(Code::fenced, "this port does not serve the host '" + host.substr(0, 255) +
                                "'; if that name is yours, add it to --allowed-hosts");
}

// The scheme is not compared, because a proxy may have removed TLS.
bool is_same_origin(std::string_view origin, const io::Request& request) {
  const std::size_t end = origin.find("://");
  if (end == std::string_view::npos) return false;
  return origin_of(std::string(origin.substr(0, end + 3)) + request.authority) == origin;
}

// A proxy may replace Host by the address of this port. The origin of the page must then be a name
// that the operator has listed. The page proves that it is not another port or subdomain: a browser
// says so over HTTPS, and sends the console's header to another origin only after a preflight.
bool is_own_page_behind_proxy(const BrowserRules& rules, const io::Request& request) {
  const std::string* const site = io::find_header(request.headers, "sec-fetch-site");
  if (site != nullptr ? *site != "same-origin" : !has_any_header(request, {"x-perdure-console"}))
    return false;
  const std::string* source = io::find_header(request.headers, "origin");
  if (source == nullptr) source = io::find_header(request.headers, "referer");
  const auto origin = origin_of(source != nullptr ? *source : "");
  return origin && origin->contains("://") && is_known_host(rules, host_name_of(*origin));
}

Result<void> check_origin(const BrowserRules& rules, const io::Request& request) {
  const std::string* const site = io::find_header(request.headers, "sec-fetch-site");
  const bool is_cross_site = site != nullptr && *site != "same-origin" && *site != "none";
  const std::string* source = io::find_header(request.headers, "origin");
  if (source == nullptr) source = io::find_header(request.headers, "referer");
  if (source == nullptr && !is_cross_site) return {};
  const std::string origin = source == nullptr ? "null" : origin_of(*source).value_or("null");
  if (rules.allows_origin(origin) || (!is_cross_site && is_same_origin(origin, request))) return {};
  return fail(Code::fenced, "this port does not serve web pages of the origin '" +
                                origin.substr(0, 255) +
                                "'; if that origin is yours, add it to --allowed-origins, or its "
                                "host to --allowed-hosts if it is a proxy for this port");
}

}  // namespace

bool BrowserRules::allows_origin(std::string_view origin) const {
  return std::ranges::any_of(allowed_origins, [origin](const std::string& allowed) {
    return allowed == "*" || allowed == origin;
  });
}

Result<void> check_browser_request(const BrowserRules& rules, const io::Request& request,
                                   bool is_local) {
  if (is_own_page_behind_proxy(rules, request)) return {};
  TRY_VOID(check_origin(rules, request));
  return check_host(rules, request, is_local);
}

std::vector<std::string> host_names_of_machine() {
  std::array<char, 256> own{};
  ::gethostname(own.data(), own.size() - 1);
  std::vector<std::string> names = {host_name_of(own.data())};
  std::istringstream lines(read_text_file("/etc/hosts").value_or(""));
  for (std::string line; std::getline(lines, line);) {
    std::istringstream words(line.substr(0, line.find('#')));
    for (std::string word; words >> word;) names.push_back(host_name_of(word));
  }
  return names;
}

}  // namespace perdure::net
