#include "engine/serverless/secret_cache.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace perdure::serverless {
namespace {

constexpr Duration fetch_interval_min = std::chrono::seconds(1);
// A renewal that hangs must leave its caller time to go on with the old secret.
constexpr Duration fetch_time_max = std::chrono::seconds(8);

}  // namespace

Result<s3::Credentials> SecretCache::get(const std::string& name,
                                         const s3::CredentialCache::Fetch& fetch,
                                         Instant deadline) {
  if (entries_.size() >= entries_max && !entries_.contains(name)) drop_oldest();
  Entry& entry = entries_[name];
  if (!entry.cache) {
    entry.fetch = fetch;
    entry.cache.emplace(context_, [this, &entry](Instant until) { return renew(entry, until); });
  }
  entry.used_at = context_.fibers.now();
  if (entry.rejected && entry.used_at - entry.fetched_at >= fetch_interval_min) {
    entry.cache->reject(*std::exchange(entry.rejected, std::nullopt));
  }
  ++entry.callers;
  Result<s3::Credentials> secret = entry.cache->get(deadline);
  --entry.callers;
  return secret;
}

void SecretCache::drop_oldest() {
  const auto oldest = std::ranges::min_element(entries_, {}, [](const auto& named) {
    return named.second.callers > 0 ? io::never : named.second.used_at;
  });
  if (oldest->second.callers == 0) entries_.erase(oldest);
}

Result<s3::Lease> SecretCache::renew(Entry& entry, Instant deadline) {
  const Instant now = context_.fibers.now();
  if (entry.failure && now - entry.fetched_at < fetch_interval_min) {
    return std::unexpected(*entry.failure);
  }
  Result<s3::Lease> lease = entry.fetch(std::min(deadline, now + fetch_time_max));
  if (!lease && lease.error().code == Code::cancelled) return lease;
  entry.fetched_at = context_.fibers.now();
  entry.failure.reset();
  context_.trace.count("serverless.credential_fetches");
  if (!lease) {
    entry.failure = lease.error();
    context_.trace.count("serverless.credential_failures");
  }
  return lease;
}

void SecretCache::reject(const std::string& name, const s3::Credentials& secret) {
  context_.trace.count("serverless.credential_rejections");
  const auto found = entries_.find(name);
  if (found != entries_.end()) found->second.rejected = secret;
}

}  // namespace perdure::serverless
