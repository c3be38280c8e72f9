#include "sim/framework/bucket/bucket.h"

#include "engine/base/bytes.h"
#include "sim/framework/world/host.h"
#include "sim/framework/world/io_step.h"
#include "sim/framework/world/universe.h"

namespace perdure::sim {

Result<std::string> Bucket::put(Nanos now, std::string_view key, std::string bytes,
                                const io::PutIf& when) {
  const auto found = objects_.find(key);
  const bool there = found != objects_.end();
  using If = io::PutIf::Kind;
  if (when.kind == If::absent && there) return fail(Code::conflict, "object exists");
  if (when.kind == If::etag && (!there || found->second.object.etag != when.etag)) {
    return fail(Code::conflict, "object has another version");
  }
  const std::string etag = "v" + std::to_string(++versions_);
  const Nanos since = there ? found->second.since : now;
  objects_[std::string(key)] = {.object = {.bytes = std::move(bytes), .etag = etag},
                                .since = since};
  if (watcher_) watcher_(key, &objects_.find(key)->second.object.bytes);
  return etag;
}

Result<io::Object> Bucket::get(std::string_view key) const {
  const auto found = objects_.find(key);
  if (found == objects_.end()) return fail(Code::not_found, "no such object");
  return found->second.object;
}

std::vector<std::string> Bucket::list(std::string_view prefix, Nanos as_of) const {
  std::vector<std::string> keys;
  for (auto each = objects_.lower_bound(prefix);
       each != objects_.end() && each->first.starts_with(prefix); ++each) {
    if (each->second.since <= as_of) keys.push_back(each->first);
  }
  return keys;
}

void Bucket::remove(std::string_view key) {
  const auto found = objects_.find(key);
  if (found == objects_.end()) return;
  objects_.erase(found);
  if (watcher_) watcher_(key, nullptr);
}

void Bucket::damage(std::string_view key) {
  std::string& bytes = objects_.at(std::string(key)).object.bytes;
  bytes[bytes.size() / 2] ^= 1;
}

// One trip to the bucket and back.  What is borrowed by `effect` must be its own copy:
// the request goes on when the fiber or its process has gone.
template <class T>
Result<T> SimObjects::request(std::string_view operation, std::string_view key,
                              std::uint64_t payload, Instant deadline,
                              std::move_only_function<Result<T>(Bucket&, Nanos)> effect) {
  if (shard_.dead()) return fail(Code::cancelled, "the process is gone");
  Universe& universe = shard_.universe();
  while (universe.loop.now() < universe.bucket().hangs_until())
    TRY_VOID(shard_.fibers().sleep_until(shard_.fibers().now() + std::chrono::seconds(1)));
  if (!shard_.effect()) shard_.park_until_death();
  const faults::Weather& weather = universe.weather;
  Dice& dice = shard_.dice("bucket");
  const double before = weather.bucket_error_before, after = weather.bucket_error_after;
  auto error =
      universe.mishaps.befalls(faults::Kind::bucket_error, shard_.host().name(), before + after);
  const bool fails_before = error && error->chance(before / (before + after));
  const bool fails_after = error && !fails_before;
  const Nanos there = universe.latency(dice, weather.bucket) / 2;
  const Nanos back = universe.latency(dice, weather.bucket) / 2;

  struct Trip {
    std::optional<Result<T>> answer;
    bool arrived = false;
    bool abandoned = false;
  };
  const auto trip = std::make_shared<Trip>();
  const io::FiberId fiber = shard_.fibers().self();
  const Life life = shard_.life();
  if (universe.step_watcher != nullptr) {
    universe.step_watcher->expect(universe.loop.now() + there, {.type = IoStep::Type::bucket,
                                                                .host = &shard_.host(),
                                                                .operation = std::string(operation),
                                                                .path = std::string(key)});
  }
  universe.loop.after(there, Life(), Kind::objects, payload,
                      [trip, &universe, shard = &shard_, life, fiber, back, fails_before,
                       fails_after, effect = std::move(effect)]() mutable {
                        const Nanos now = universe.loop.now();
                        if (fails_before || universe.bucket().out(now)) {
                          trip->answer.emplace(fail(Code::failed, "bucket: service unavailable"));
                        } else {
                          trip->answer.emplace(effect(universe.bucket(), now));
                          if (universe.bucket().take_lost_response() || fails_after)
                            trip->answer.emplace(fail(Code::failed, "bucket: connection reset"));
                        }
                        universe.loop.after(back, life, Kind::objects, 0, [trip, shard, fiber] {
                          shard->post([trip, shard, fiber] {
                            trip->arrived = true;
                            if (!trip->abandoned) shard->fibers().wake(fiber);
                          });
                        });
                      });
  while (!trip->arrived) {
    const io::Woken woken = shard_.fibers().park(deadline);
    if (trip->arrived || woken == io::Woken::by_waker) continue;
    trip->abandoned = true;
    if (woken == io::Woken::by_deadline) return fail(Code::timed_out, "bucket did not answer");
    return fail(Code::cancelled, "request was cancelled");
  }
  return std::move(*trip->answer);
}

Result<std::string> SimObjects::put(std::string_view key, std::string_view bytes, io::PutIf when,
                                    Instant deadline) {
  return request<std::string>(
      "put object", key, hash64(key, hash64(bytes)), deadline,
      [key = std::string(key), bytes = std::string(bytes), when](Bucket& bucket, Nanos now) {
        return bucket.put(now, key, bytes, when);
      });
}

Result<io::Object> SimObjects::get(std::string_view key, Instant deadline) {
  return request<io::Object>(
      "get object", key, hash64(key), deadline,
      [key = std::string(key)](Bucket& bucket, Nanos) { return bucket.get(key); });
}

Result<std::vector<std::string>> SimObjects::list(std::string_view prefix, Instant deadline) {
  const Nanos lag_max = nanos(shard_.universe().weather.bucket_list_lag);
  const Nanos lag = lag_max == 0 ? 0 : shard_.dice("bucket.lag").below(lag_max);
  return request<std::vector<std::string>>(
      "list objects", prefix, hash64(prefix), deadline,
      [prefix = std::string(prefix), lag](Bucket& bucket,
                                          Nanos now) -> Result<std::vector<std::string>> {
        return bucket.list(prefix, now - std::min(now, lag));
      });
}

Result<io::Objects::Page> SimObjects::list_page(std::string_view prefix, std::string_view after,
                                                std::string_view token, Instant deadline) {
  TRY(keys, list(prefix, deadline));
  // Some stores, such as S3's directory buckets, list in an order of their own.
  const bool is_sorted = Dice(shard_.universe().seed(), "bucket.order", 0).below(2) == 0;
  const auto place = [is_sorted](std::string_view key) {
    return std::pair(is_sorted ? 0 : hash64(key), key);
  };
  std::erase_if(keys, [&](const std::string& key) {
    return token.empty() ? is_sorted && key <= after : place(key) <= place(token);
  });
  std::ranges::sort(keys, {}, place);
  // A run stores few objects, so it would never fill one of S3's pages of 1,000 keys.
  Dice paging(shard_.universe().seed(), "bucket.page", 0);
  const std::size_t page_keys = paging.below(2) == 0 ? 1000 : paging.between(3, 12);
  Page page{.keys = {}, .next = keys.size() > page_keys ? keys[page_keys - 1] : ""};
  keys.resize(std::min(keys.size(), page_keys));
  std::ranges::sort(keys);
  page.keys = std::move(keys);
  return page;
}

Result<void> SimObjects::remove(std::string_view key, Instant deadline) {
  return request<void>("delete object", key, hash64(key), deadline,
                       [key = std::string(key)](Bucket& bucket, Nanos) -> Result<void> {
                         bucket.remove(key);
                         return {};
                       });
}

}  // namespace perdure::sim
