// A value that is loaded from files, and again whenever they change.
#pragma once

#include <atomic>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/result.h"
#include "net/config/text_file.h"

namespace perdure::net {

template <class T>
class Reloadable {
 public:
  using Value = std::shared_ptr<const T>;
  using Load = std::function<Result<Value>()>;
  static constexpr int polls_of_empty_file = 30;

  // One thread's view of the value. It takes the lock only after a reload.
  class Reader {
   public:
    explicit Reader(const Reloadable& source) : source_(&source) {}
    const Value& get() {
      if (source_->version_.load(std::memory_order_acquire) != version_) {
        const std::scoped_lock lock(source_->mutex_);
        value_ = source_->value_;
        version_ = source_->version_;
      }
      return value_;
    }

   private:
    const Reloadable* source_;
    Value value_;
    std::uint64_t version_ = 0;
  };

  // Errors: those of `load`.
  static Result<std::unique_ptr<Reloadable>> make(std::vector<std::string> paths, Load load) {
    auto made = std::make_unique<Reloadable>();
    made->paths_ = std::move(paths);
    made->load_ = std::move(load);
    made->seen_ = made->contents();
    TRY_VOID(made->reload());
    return made;
  }

  Value current() const {
    const std::scoped_lock lock(mutex_);
    return value_;
  }

  // Reloads when two calls in a row see the same new contents, so that a file is not used while it
  // is being written. An empty file must stay so for longer, because a shell empties it before its
  // command has any output. Returns nullopt if there was no reload. After an error the old value
  // stays. Blocks; only one thread may call it.
  std::optional<Result<void>> poll() {
    const std::string before = std::exchange(seen_, contents());
    if (seen_ != before) polls_unchanged_ = 0;
    if (seen_ != before || seen_ == loaded_ || seen_.empty()) return std::nullopt;
    const bool has_empty_file = seen_.starts_with('\0') || seen_.contains(std::string(2, '\0'));
    if (++polls_unchanged_ < (has_empty_file ? polls_of_empty_file : 1)) return std::nullopt;
    return reload();
  }

 private:
  // Returns "" unless all files can be read twice: a pipe gives its contents only once.
  std::string contents() const {
    std::string all;
    for (const std::string& path : paths_) {
      std::error_code ignored;
      if (path.empty()) continue;
      if (std::filesystem::is_other(path, ignored)) return "";
      const Result<std::string> text = read_text_file(path);
      all.append(text ? *text : text.error().detail).append(1, '\0');
    }
    return all;
  }

  Result<void> reload() {
    loaded_ = seen_;
    TRY(value, load_());
    const std::scoped_lock lock(mutex_);
    value_ = std::move(value);
    ++version_;
    return {};
  }

  std::vector<std::string> paths_;
  Load load_;
  std::string seen_, loaded_;
  int polls_unchanged_ = 0;
  mutable std::mutex mutex_;
  Value value_;
  std::atomic<std::uint64_t> version_ = 0;
};

}  // namespace perdure::net
