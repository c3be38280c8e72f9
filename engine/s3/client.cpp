#include "engine/s3/client.h"

#include <algorithm>
#include <utility>

#include "engine/s3/refusal.h"

namespace perdure::s3 {

// What the attempts at one operation share.
struct Client::Attempts {
  std::string body_sha256;
  std::string body_md5 = {};
  bool retry = false;
  bool in_doubt = false;
  bool renewed_credentials = false;
};

Client::Client(const Context& context, Location location, CredentialCache::Fetch fetch,
               RetryPolicy policy)
    : context_(context),
      location_(std::move(location)),
      policy_(policy),
      credentials_(context, std::move(fetch)),
      region_(location_.region.empty() ? "us-east-1" : location_.region) {}

std::string Client::url_of(std::string_view key) const {
  return "s3://" + location_.bucket + "/" + location_.prefix + std::string(key);
}

Result<Reply> Client::send(const Operation& operation, Instant deadline, bool* in_doubt) {
  Attempts attempts = {.body_sha256 = sha256_hex(operation.body, [&] { context_.fibers.yield(); })};
  // A bucket with Object Lock requires a checksum, and this is the one that every service knows.
  if (operation.method == "PUT")
    attempts.body_md5 = md5_base64(operation.body, [&] { context_.fibers.yield(); });
  for (std::uint32_t count = 1;; ++count) {
    Result<Reply> reply = attempt(operation, attempts, deadline);
    if (in_doubt != nullptr && attempts.in_doubt) *in_doubt = true;
    if (reply) return reply;

    Error& error = reply.error();
    error.detail =
        std::string(operation.method) + " " + url_of(operation.key) + ": " + error.detail;
    if (!attempts.retry) return reply;
    const Instant next = context_.fibers.now() + pause_after(count);
    if (count >= policy_.attempts_max || next >= deadline) {
      error.code = next >= deadline ? Code::timed_out : Code::failed;
      if (count > 1) error.detail += " (" + std::to_string(count) + " attempts)";
      return reply;
    }
    context_.trace.count("s3.retries");
    context_.trace.event(io::Level::debug, "s3.request.retried", {{"why", error.detail}});
    TRY_VOID(context_.fibers.sleep_until(next));
  }
}

Duration Client::pause_after(std::uint32_t attempts) {
  const Duration full =
      std::min(policy_.pause_max, policy_.pause_first * (1 << std::min(attempts - 1, 20U)));
  const auto half = static_cast<std::uint64_t>(full.count() / 2);
  return full - Duration(context_.random.below("s3.backoff", half + 1));
}

Result<Reply> Client::attempt(const Operation& operation, Attempts& attempts, Instant deadline) {
  const auto may_pass = [](const Error& error) {
    return error.code != Code::invalid && error.code != Code::cancelled;
  };
  const Result<Credentials> credentials = credentials_.get(deadline);
  if (!credentials) {
    attempts.retry = may_pass(credentials.error());
    return std::unexpected(credentials.error());
  }

  const std::string region = region_;  // another fiber may change region_ meanwhile
  const WallTime now = context_.clock.wall();
  const Endpoint endpoint = bucket_endpoint(location_, region);
  io::Request request = {.method = std::string(operation.method),
                         .target = endpoint.path,
                         .authority = endpoint.authority,
                         .headers = operation.headers};
  if (!operation.key.empty()) {
    request.target += "/" + encode_path(location_.prefix) + encode_path(operation.key);
  }
  if (request.target.empty()) request.target = "/";
  if (!operation.query.empty()) request.target += "?" + encode_query(operation.query);
  if (!attempts.body_md5.empty()) request.headers.push_back({"content-md5", attempts.body_md5});
  sign(request, attempts.body_sha256, *credentials, region, now);

  context_.trace.count("s3.requests");
  bool sent = false;
  Result<Reply> reply = round_trip(context_, endpoint, std::move(request), operation.body,
                                   {deadline, policy_.stall, operation.reply_bytes_max}, &sent);
  if (!reply) {
    attempts.retry = may_pass(reply.error());
    attempts.in_doubt = attempts.in_doubt || sent;
    if (reply.error().code == Code::timed_out) {
      reply.error().detail = endpoint.authority + " did not respond in time";
    }
    return reply;
  }
  if (operation.accepts ? operation.accepts(*reply) : reply->succeeded()) return reply;

  Refusal refusal = interpret(*reply, {*credentials, region, now});
  switch (refusal.next) {
    case Refusal::Next::give_up: attempts.retry = false; break;
    case Refusal::Next::retry: attempts.retry = true; break;
    case Refusal::Next::retry_in_doubt: attempts.retry = attempts.in_doubt = true; break;
    case Refusal::Next::new_credentials: {
      credentials_.reject(*credentials);
      attempts.retry = false;
      if (std::exchange(attempts.renewed_credentials, true)) break;
      const Result<Credentials> renewed = credentials_.get(deadline);
      if (!renewed) {
        attempts.retry = may_pass(renewed.error());
        return std::unexpected(renewed.error());
      }
      attempts.retry = *renewed != *credentials;
      break;
    }
    case Refusal::Next::other_region:
      // A region that the operator has set is never overridden.
      attempts.retry = location_.region.empty() && !refusal.region.empty();
      if (attempts.retry) region_ = refusal.region;
      break;
  }
  return std::unexpected(std::move(refusal.error));
}

}  // namespace perdure::s3
