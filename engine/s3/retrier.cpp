#include "engine/s3/retrier.h"

#include <algorithm>
#include <utility>

namespace perdure::s3 {

// What the attempts at one operation share.
struct Retrier::Attempts {
  bool retry = false;
  bool in_doubt = false;
  bool renewed_credentials = false;
};

Retrier::Retrier(const Context& context, CredentialCache::Fetch fetch, RetryPolicy policy)
    : context_(context), policy_(policy), credentials_(context, std::move(fetch)) {}

Result<Reply> Retrier::send(const Operation& operation, const std::string& url,
                            const Prepare& prepare, Instant deadline, bool* in_doubt) {
  Attempts attempts;
  for (std::uint32_t count = 1;; ++count) {
    Result<Reply> reply = attempt(operation, prepare, attempts, deadline);
    if (in_doubt != nullptr && attempts.in_doubt) *in_doubt = true;
    if (reply) return reply;

    Error& error = reply.error();
    error.detail = std::string(operation.method) + " " + url + ": " + error.detail;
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

Duration Retrier::pause_after(std::uint32_t attempts) {
  const Duration full =
      std::min(policy_.pause_max, policy_.pause_first * (1 << std::min(attempts - 1, 20U)));
  const auto half = static_cast<std::uint64_t>(full.count() / 2);
  return full - Duration(context_.random.below("s3.backoff", half + 1));
}

Result<Reply> Retrier::attempt(const Operation& operation, const Prepare& prepare,
                               Attempts& attempts, Instant deadline) {
  const auto may_pass = [](const Error& error) {
    return error.code != Code::invalid && error.code != Code::cancelled;
  };
  const Result<Credentials> credentials = credentials_.get(deadline);
  if (!credentials) {
    attempts.retry = may_pass(credentials.error());
    return std::unexpected(credentials.error());
  }

  Attempt next = prepare(*credentials, context_.clock.wall());
  context_.trace.count("s3.requests");
  bool sent = false;
  Result<Reply> reply = round_trip(context_, next.endpoint, std::move(next.request), operation.body,
                                   {deadline, policy_.stall, operation.reply_bytes_max}, &sent);
  if (!reply) {
    attempts.retry = may_pass(reply.error());
    attempts.in_doubt = attempts.in_doubt || sent;
    if (reply.error().code == Code::timed_out) {
      reply.error().detail = next.endpoint.authority + " did not respond in time";
    }
    return reply;
  }
  if (operation.accepts ? operation.accepts(*reply) : reply->succeeded()) return reply;

  Refusal refusal = next.interpret(*reply);
  switch (refusal.next) {
    case Refusal::Next::other_region:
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
  }
  return std::unexpected(std::move(refusal.error));
}

}  // namespace perdure::s3
