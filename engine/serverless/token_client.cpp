#include "engine/serverless/token_client.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "engine/base/number.h"
#include "engine/s3/round_trip.h"
#include "engine/serverless/encoding.h"
#include "engine/wire/base64.h"

namespace perdure::serverless {
namespace {

constexpr std::size_t token_reply_bytes_max = 64 * 1024;
constexpr std::size_t token_bytes_max = 16 * 1024;
constexpr Duration token_stall = std::chrono::seconds(5);
constexpr std::uint64_t expiry_seconds_max = std::uint64_t{1} << 32;

// Azure's managed identities send numbers as strings.
std::optional<std::chrono::seconds> seconds_member(const nlohmann::json& object, const char* name) {
  const auto found = object.find(name);
  const std::optional<std::uint64_t> count = found != object.end() && found->is_number_unsigned()
                                                 ? found->get<std::uint64_t>()
                                                 : number_in(text_member(object, name));
  if (!count || *count > expiry_seconds_max) return std::nullopt;
  return std::chrono::seconds(*count);
}

}  // namespace

Result<std::string> TokenClient::ask(const s3::Endpoint& issuer, io::Request request,
                                     std::string_view body, Secrets secrets,
                                     const std::string& advice) const {
  Result<s3::Reply> reply = s3::round_trip(context_, issuer, std::move(request), body,
                                           {deadline_, token_stall, token_reply_bytes_max});
  if (!reply && reply.error().code == Code::cancelled) return std::unexpected(reply.error());
  if (!reply) {
    return fail(Code::failed, "no response from " + issuer.authority + ": " + reply.error().detail +
                                  "; " + advice);
  }
  if (reply->succeeded()) return std::move(reply->body);
  nlohmann::json refusal = parse_object(reply->body);
  std::string said = text_member(refusal["error"], "message");
  if (said.empty()) said = text_member(refusal, "error_description");
  if (said.empty()) said = text_member(refusal, "error");
  const bool transient = reply->status >= 500 || reply->status == 429 ||
                         std::ranges::count(transient_statuses_, reply->status) > 0;
  return fail(transient ? Code::failed : Code::invalid,
              issuer.authority + " returned HTTP " + std::to_string(reply->status) +
                  (said.empty() ? "" : ": " + s3::printable(said, secrets)) +
                  (transient ? "" : "; " + advice));
}

Result<std::string> TokenClient::post_form(const s3::Endpoint& url, const s3::Query& form,
                                           Secrets secrets, const std::string& advice,
                                           io::Headers headers) const {
  headers.push_back({"content-type", "application/x-www-form-urlencoded"});
  return ask(url,
             {.method = "POST",
              .target = url.path.empty() ? "/" : url.path,
              .headers = std::move(headers)},
             s3::encode_query(form), secrets, advice);
}

Result<s3::Lease> TokenClient::access_lease(std::string_view body,
                                            const s3::Endpoint& issuer) const {
  const nlohmann::json reply = parse_object(body);
  TRY(token, checked_token(text_member(reply, "access_token"), issuer));
  s3::Lease lease = {.credentials = {.secret = token}};
  if (const auto lifetime = seconds_member(reply, "expires_in")) {
    lease.expires = context_.clock.wall() + *lifetime;
  } else if (const auto since_epoch = seconds_member(reply, "expires_on")) {
    lease.expires = WallTime(*since_epoch);
  } else if (const Result<WallTime> claimed = expiry_of_jwt(token)) {
    lease.expires = *claimed;
  }
  return lease;
}

Result<std::string> checked_token(std::string token, const s3::Endpoint& issuer) {
  const auto visible = [](char c) { return c > ' ' && c <= '~'; };
  if (token.empty() || token.size() > token_bytes_max || !std::ranges::all_of(token, visible)) {
    return fail(Code::failed, issuer.authority + " returned no valid token");
  }
  return token;
}

Result<WallTime> expiry_of_jwt(std::string_view token) {
  const std::size_t first = token.find('.'), last = token.rfind('.');
  const Result<std::string> text =
      wire::decode_base64(first < last ? token.substr(first + 1, last - first - 1) : "");
  nlohmann::json claims = parse_object(text.value_or(""));
  const nlohmann::json& expiry = claims["exp"];
  if (!expiry.is_number_unsigned() || expiry.get<std::uint64_t>() > expiry_seconds_max) {
    return fail(Code::failed, "the issuer's token is not a JWT with an expiry");
  }
  return WallTime(std::chrono::seconds(expiry.get<std::int64_t>()));
}

}  // namespace perdure::serverless
