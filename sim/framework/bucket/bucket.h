// sim/framework/bucket/bucket.h
//
// The bucket of a universe, and io::Objects of one process over it.  A request that has
// left a process takes effect even when that process dies; an answer may say `failed`
// or come too late although the effect took place.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/io/objects.h"
#include "sim/framework/world/shard.h"

namespace perdure::sim {

class Bucket {
 public:
  Result<std::string> put(Nanos now, std::string_view key, std::string bytes,
                          const io::PutIf& when);
  Result<io::Object> get(std::string_view key) const;
  std::vector<std::string> list(std::string_view prefix, Nanos as_of) const;  // keys older than
  void remove(std::string_view key);

  // For checkers.  The watcher is called after each change, with null for a removal.
  using Watcher = std::function<void(std::string_view key, const std::string* bytes)>;
  void watch(Watcher watcher) { watcher_ = std::move(watcher); }
  bool has(std::string_view key) const { return objects_.contains(key); }
  void damage(std::string_view key);  // flips a bit, and does not call the watcher
  void lose(const std::string& key) { objects_.erase(key); }  // without calling the watcher either

  void out_until(Nanos t) { out_until_ = t; }
  bool out(Nanos now) const { return now < out_until_; }
  // The next request takes effect, but its caller gets an error.
  void lose_next_response() { loses_response_ = true; }
  bool take_lost_response() { return std::exchange(loses_response_, false); }
  // As on a hung mount, requests wait until then whatever their deadline is.
  void hang_until(Nanos t) { hangs_until_ = t; }
  Nanos hangs_until() const { return hangs_until_; }

 private:
  struct Stored {
    io::Object object;
    Nanos since;
  };
  std::map<std::string, Stored, std::less<>> objects_;
  std::uint64_t versions_ = 0;
  Nanos out_until_ = 0, hangs_until_ = 0;
  bool loses_response_ = false;
  Watcher watcher_;
};

class SimObjects final : public io::Objects {
 public:
  explicit SimObjects(Shard& shard) : shard_(shard) {}

  Result<std::string> put(std::string_view key, std::string_view bytes, io::PutIf when,
                          Instant deadline) override;
  Result<io::Object> get(std::string_view key, Instant deadline) override;
  Result<std::vector<std::string>> list(std::string_view prefix, Instant deadline) override;
  Result<Page> list_page(std::string_view prefix, std::string_view after, std::string_view token,
                         Instant deadline) override;
  Result<void> remove(std::string_view key, Instant deadline) override;

 private:
  template <class T>
  Result<T> request(std::string_view operation, std::string_view key, std::uint64_t payload,
                    Instant deadline, std::move_only_function<Result<T>(Bucket&, Nanos)> effect);

  Shard& shard_;
};

}  // namespace perdure::sim
