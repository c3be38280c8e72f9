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

struct SecretCache::Entry {
  s3::CredentialCache::Fetch fetch;
  std::optional<s3::CredentialCache> cache;
  std::optional<Error> failure;  // of the last fetch
  std::optional<s3::Credentials> rejected;
  Instant fetched_at, used_at;
};

Result<s3::Credentials> SecretCache::get(const std::string& name,
                                         const s3::CredentialCache::Fetch& fetch,
                                         Instant deadline) {
  auto found = entries_.find(name);
  if (found == entries_.end()) {
    if (entries_.size() >= entries_max) {
      entries_.erase(std::ranges::min_element(
          entries_, {}, [](const auto& other) { return other.second->used_at; }));
    }
    found = entries_.emplace(name, std::make_shared<Entry>()).first;
    Entry* const fresh = found->second.get();
    fresh->fetch = fetch;
    fresh->cache.emplace(context_, [this, fresh](Instant until) { return renew(*fresh, until); });
  }
  const std::shared_ptr<Entry> entry = found->second;  // It may be dropped while this fiber parks.
  entry->used_at = context_.fibers.now();
  if (entry->rejected && entry->used_at - entry->fetched_at >= fetch_interval_min) {
    entry->cache->reject(*std::exchange(entry->rejected, std::nullopt));
  }
  return entry->cache->get(deadline);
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
  if (found != entries_.end()) found->second->rejected = secret;
}

}  // namespace perdure::serverless
