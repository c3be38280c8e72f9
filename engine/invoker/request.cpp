#include "engine/invoker/request.h"

#include <algorithm>
#include <array>

#include "engine/base/hex.h"
#include "engine/base/number.h"
#include "engine/io/media_type.h"
#include "engine/telemetry/trace_context.h"

namespace perdure::invoker {
namespace {

// A head that a stranger set must not be kept in full.
constexpr std::size_t shown_bytes_max = 200;
constexpr std::size_t cloud_error_bytes_max = 500;

// "Wed, 21 Oct 2015 07:28:00 GMT" as HTTP has it, or " +0000" as mail has it.
std::optional<WallTime> parse_http_date(std::string_view text) {
  static constexpr std::array<std::string_view, 12> months = {
      "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"};
  if (text.size() < 29 || text.substr(3, 2) != ", ") return {};
  if (text.substr(25) != " GMT" && text.substr(25) != " +0000") return {};
  const auto month = std::ranges::find(months, text.substr(8, 3));
  const auto day = number_in<unsigned>(text.substr(5, 2));
  const auto year = number_in<int>(text.substr(12, 4));
  const auto hour = number_in<unsigned>(text.substr(17, 2));
  const auto minute = number_in<unsigned>(text.substr(20, 2));
  const auto second = number_in<unsigned>(text.substr(23, 2));
  if (month == months.end() || !day || !year || !hour || !minute || !second) return {};
  const std::chrono::year_month_day date(
      std::chrono::year(*year),
      std::chrono::month(static_cast<unsigned>(month - months.begin()) + 1),
      std::chrono::day(*day));
  if (!date.ok() || *hour > 23 || *minute > 59 || *second > 60) return {};
  return WallTime(std::chrono::sys_days(date)) + std::chrono::hours(*hour) +
         std::chrono::minutes(*minute) + std::chrono::seconds(*second);
}

std::string shown(std::string_view text) { return std::string(text.substr(0, shown_bytes_max)); }

AttemptFailure status_failure(const io::Response& response, WallTime now) {
  const std::string* const reason = io::find_header(response.headers, io::cloud_error_header);
  const std::string what = reason != nullptr ? reason->substr(0, cloud_error_bytes_max)
                                             : "the deployment responded with HTTP status " +
                                                   std::to_string(response.status);
  switch (response.status) {
    case 502:
    case 504: return failure("RT0010", what);
    case 429:
    case 503: {
      AttemptFailure limited = failure("RT0023", what);
      const std::string* after = io::find_header(response.headers, "retry-after");
      const auto delay = after ? parse_retry_after(*after, now) : std::nullopt;
      // Zero, or a date in the past, asks for no delay. The retry policy applies.
      if (delay && delay->count() > 0) limited.next_retry_delay = delay;
      return limited;
    }
    case 413: return failure("RT0019", what);
    case 415: {
      AttemptFailure unsupported =
          not_started("RT0015", what + ": it does not support this service protocol version");
      unsupported.code = 415;
      return unsupported;
    }
    default: return failure("RT0012", what);
  }
}

std::optional<io::CloudTarget> cloud_target_of(const wire::Deployment& deployment) {
  const wire::CloudAccess& cloud = deployment.cloud;
  if (wire::is_lambda(deployment.uri)) {
    return io::CloudTarget{.identity = cloud.assume_role_arn, .zstd = cloud.zstd};
  }
  if (!cloud.google) return std::nullopt;
  return io::CloudTarget{.kind = io::CloudTarget::Kind::google_id_token,
                         .identity = cloud.google->impersonate_service_account,
                         .audience = cloud.google->audience};
}

io::HttpTarget http_target_of(const wire::Deployment& deployment, const Address& address) {
  const bool http1 = deployment.http == wire::UsedHttp::http1;
  return {.scheme = std::string(address.scheme),
          .authority = std::string(address.authority),
          .version = http1 ? io::HttpVersion::http1 : io::HttpVersion::http2,
          .deployment = std::string(address.path).append(address.query),
          .cloud = cloud_target_of(deployment)};
}

}  // namespace

std::string content_type_of(std::uint32_t version) {
  constexpr std::string_view prefix = "application/vnd.restate.invocation.v";
  std::string type;
  type.reserve(prefix.size() + 2);
  type.append(prefix).append(std::to_string(version));
  return type;
}

std::string url_encode(std::string_view text) {
  const auto plain = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
           c == '_' || c == '.' || c == '~';
  };
  std::string out;
  for (const char c : text) {
    if (plain(c)) {
      out.push_back(c);
      continue;
    }
    out.append("%").append(hexadecimal({&c, 1}, upper_hex_digits));
  }
  return out;
}

Result<Address> parse_address(std::string_view uri) {
  if (wire::is_lambda(uri)) return Address{.scheme = {}, .authority = uri, .path = {}};
  const std::size_t colon = uri.find("://");
  if (colon == std::string_view::npos) return fail(Code::invalid, "address has no scheme");
  const std::size_t question = std::min(uri.find('?', colon), uri.size());
  const std::string_view rest = uri.substr(0, question).substr(colon + 3);
  const std::size_t slash = std::min(rest.find('/'), rest.size());
  Address address{.scheme = uri.substr(0, colon),
                  .authority = rest.substr(0, slash),
                  .path = rest.substr(slash),
                  .query = uri.substr(question)};
  while (address.path.ends_with('/')) address.path.remove_suffix(1);
  if (address.authority.empty()) return fail(Code::invalid, "address has no host");
  return address;
}

Result<OutgoingRequest> request_for(const RequestPlan& plan) {
  TRY(address, parse_address(plan.deployment.uri));
  const std::string type = content_type_of(plan.version);
  io::Headers headers;
  headers.reserve(6 + plan.additional.size() + plan.deployment.additional_headers.size());
  headers.push_back({"content-type", type});
  headers.push_back({"accept", type});
  headers.push_back({"x-restate-invocation-id", plan.id.text()});
  if (plan.target.service_type != wire::ServiceType::service) {
    headers.push_back({"x-restate-service-key", url_encode(plan.target.key)});
  }
  telemetry::add_trace_headers(headers, plan.traceparent);
  headers.insert(headers.end(), plan.additional.begin(), plan.additional.end());
  std::string_view host = address.authority;
  for (const wire::KeyValue& header : plan.deployment.additional_headers) {
    if (header.key == "host") {
      host = header.value;
    } else {
      headers.push_back({header.key, header.value});
    }
  }
  std::string path;
  path.reserve(address.path.size() + plan.target.service.size() + plan.target.handler.size() +
               address.query.size() + std::string_view("/invoke//").size());
  path.append(address.path)
      .append("/invoke/")
      .append(plan.target.service)
      .append("/")
      .append(plan.target.handler)
      .append(address.query);
  return OutgoingRequest{.target = http_target_of(plan.deployment, address),
                         .request = {.method = "POST",
                                     .target = std::move(path),
                                     .authority = std::string(host),
                                     .headers = std::move(headers)}};
}

// Every deployment serves discovery.
Result<OutgoingRequest> probe_request_for(const wire::Deployment& deployment) {
  TRY(address, parse_address(deployment.uri));
  return OutgoingRequest{
      .target = http_target_of(deployment, address),
      .request = {.method = "GET",
                  .target = std::string(address.path).append("/discover").append(address.query),
                  .authority = std::string(address.authority),
                  .headers = {{"accept", "application/vnd.restate.endpointmanifest.v1+json"}}}};
}

std::optional<AttemptFailure> judge(const io::Response& response, std::uint32_t version,
                                    WallTime now) {
  if (response.status < 200 || response.status > 299) return status_failure(response, now);
  const std::string* type = io::find_header(response.headers, "content-type");
  const std::string wanted = content_type_of(version);
  if (!type) return failure("RT0012", "the deployment's response has no content-type");
  if (*type == wanted || io::media_type_of(*type) == wanted) return {};
  return failure("RT0012", "the deployment responded with content-type '" + shown(*type) +
                               "', expected '" + wanted + "'");
}

std::optional<std::chrono::milliseconds> parse_retry_after(std::string_view text, WallTime now) {
  constexpr std::int64_t longest_s = 366 * 24 * 3600;
  if (const auto seconds = number_in<std::uint32_t>(text)) {
    return std::chrono::seconds(std::min<std::int64_t>(*seconds, longest_s));
  }
  const std::optional<WallTime> at = parse_http_date(text);
  if (!at) return std::nullopt;
  return std::max(*at - now, std::chrono::milliseconds(0));
}

}  // namespace perdure::invoker
