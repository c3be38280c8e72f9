// Sends signed requests to one bucket, and retries those that may succeed later.
#pragma once

#include <string>
#include <string_view>

#include "engine/s3/retrier.h"

namespace perdure::s3 {

class Client {
 public:
  Client(const Context& context, Location location, CredentialCache::Fetch fetch,
         RetryPolicy policy);

  // Sets `*in_doubt` if an attempt may have had its effect although its reply was lost or an
  // error. Errors: those of interpret(), timed_out, cancelled.
  Result<Reply> send(const Operation& operation, Instant deadline, bool* in_doubt = nullptr);

  const Location& location() const { return location_; }
  // "s3://bucket/prefix/key", for messages.
  std::string url_of(std::string_view key) const;

 private:
  Refusal refusal_of(const Reply& reply, const Signed& request);

  const Context context_;
  const Location location_;
  Retrier retrier_;
  std::string region_;
};

}  // namespace perdure::s3
