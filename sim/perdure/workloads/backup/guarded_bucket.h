// A shard's io::Objects, as a bucket that the engine opens. It reports each write to a checker.
#pragma once

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "engine/io/objects.h"

namespace perdure::sim {

class GuardedBucket final : public io::Objects {
 public:
  using OnWrite = std::function<void(std::string_view key)>;
  GuardedBucket(io::Objects& below, OnWrite on_write)
      : below_(below), on_write_(std::move(on_write)) {}

  Result<std::string> put(std::string_view key, std::string_view bytes, io::PutIf condition,
                          Instant deadline) override {
    on_write_(key);
    return below_.put(key, bytes, std::move(condition), deadline);
  }
  Result<io::Object> get(std::string_view key, Instant deadline) override {
    return below_.get(key, deadline);
  }
  Result<std::vector<std::string>> list(std::string_view prefix, Instant deadline) override {
    return below_.list(prefix, deadline);
  }
  Result<Page> list_page(std::string_view prefix, std::string_view after, std::string_view token,
                         Instant deadline) override {
    return below_.list_page(prefix, after, token, deadline);
  }
  Result<void> remove(std::string_view key, Instant deadline) override {
    on_write_(key);
    return below_.remove(key, deadline);
  }

 private:
  io::Objects& below_;
  const OnWrite on_write_;
};

}  // namespace perdure::sim
