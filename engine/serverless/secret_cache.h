// Keeps short-lived secrets by name: AWS credentials and Google tokens.
//
// s3::CredentialCache decides when one is renewed. This cache adds three bounds, so that many
// failing attempts do not flood the issuer or fill the memory:
//   - a failure to fetch is repeated to all callers for one second;
//   - a secret that was rejected is replaced at most once per second;
//   - beyond `entries_max` names, the least recently used one is dropped.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>

#include "engine/s3/credentials.h"

namespace perdure::serverless {

class SecretCache {
 public:
  static constexpr std::size_t entries_max = 1024;

  explicit SecretCache(const s3::Context& context) : context_(context) {}

  // `fetch` is kept from the first call with this name. Parks. Errors: those of `fetch`, timed_out.
  Result<s3::Credentials> get(const std::string& name, const s3::CredentialCache::Fetch& fetch,
                              Instant deadline);
  // Reports that a service has rejected `secret`.
  void reject(const std::string& name, const s3::Credentials& secret);

 private:
  struct Entry {
    s3::CredentialCache::Fetch fetch;
    std::optional<s3::CredentialCache> cache;
    std::optional<Error> failure;  // of the last fetch
    std::optional<s3::Credentials> rejected;
    Instant fetched_at, used_at;
    std::size_t callers = 0;  // Parked in get(). They keep the entry from being dropped.
  };

  void drop_oldest();
  Result<s3::Lease> renew(Entry& entry, Instant deadline);

  const s3::Context context_;
  std::map<std::string, Entry> entries_;
};

}  // namespace perdure::serverless
