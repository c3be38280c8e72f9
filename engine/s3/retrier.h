// Sends a request to an object store with current credentials, and repeats it while it may succeed
// later. The caller knows the service: it builds each attempt, and interprets a refusal.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "engine/s3/credentials.h"
#include "engine/s3/endpoint.h"
#include "engine/s3/refusal.h"
#include "engine/s3/round_trip.h"

namespace perdure::s3 {

struct RetryPolicy {
  std::uint32_t attempts_max = 8;
  // The pause doubles from the first value to the second. A random part of up to half is omitted.
  Duration pause_first = std::chrono::milliseconds(100);
  Duration pause_max = std::chrono::seconds(3);
  Duration stall = std::chrono::seconds(30);  // ends an attempt that makes no progress
};

struct Operation {
  std::string_view method;
  std::string_view key;  // below the prefix; empty for an operation on the bucket
  Query query;
  io::Headers headers;
  std::string_view body;
  std::size_t reply_bytes_max = 16 << 20;
  // Whether the caller can use this reply. Default: any 2xx status.
  std::function<bool(const Reply&)> accepts;
};

struct Attempt {
  Endpoint endpoint;
  io::Request request;
  std::function<Refusal(const Reply&)> interpret;  // a reply that the operation does not accept
};

class Retrier {
 public:
  // The credentials outlive the attempt.
  using Prepare = std::function<Attempt(const Credentials&, WallTime now)>;

  Retrier(const Context& context, CredentialCache::Fetch fetch, RetryPolicy policy);

  // An error starts with the method and `url`. Sets `*in_doubt` if an attempt may have had its
  // effect although its reply was lost or an error. Errors: those of `interpret` and of the
  // credentials, failed, timed_out, cancelled.
  Result<Reply> send(const Operation& operation, const std::string& url, const Prepare& prepare,
                     Instant deadline, bool* in_doubt);

 private:
  struct Attempts;

  // Sets `attempts.retry` if the error may pass.
  Result<Reply> attempt(const Operation& operation, const Prepare& prepare, Attempts& attempts,
                        Instant deadline);
  Duration pause_after(std::uint32_t attempts);

  const Context context_;
  const RetryPolicy policy_;
  CredentialCache credentials_;
};

}  // namespace perdure::s3
