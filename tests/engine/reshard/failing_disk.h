// A disk on which one chosen operation fails. The simulator never fails a rename or a folder's
// sync.
#pragma once

#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "engine/wal/storage_marker.h"
#include "tests/support/crash_disk.h"

namespace perdure::reshard {

class FailingDisk final : public io::Disk {
 public:
  enum class Fault { without_effect, after_effect, next_file_sync, next_file_read };

  explicit FailingDisk(tests::CrashDisk& disk) : disk_(disk) {}

  // Counts the calls of this interface from now on.
  void fail_at(std::uint32_t call, Fault fault) { countdown_ = call, fault_ = fault; }
  bool has_failed() const { return countdown_ == 0; }
  bool marker_is_durable() const { return marker_is_durable_; }

  Result<std::unique_ptr<io::File>> open(std::string_view path, io::Open mode) override {
    return call([&] { return disk_.open(path, mode); });
  }
  Result<void> rename(std::string_view from, std::string_view to) override {
    return call([&] {
      if (to == wal::marker_path) marker_is_durable_ = false;
      return disk_.rename(from, to);
    });
  }
  Result<void> remove(std::string_view path) override {
    return call([&] { return disk_.remove(path); });
  }
  Result<void> make_folder(std::string_view path) override {
    return call([&] { return disk_.make_folder(path); });
  }
  Result<void> remove_folder(std::string_view path) override {
    EXPECT_TRUE(marker_is_durable_) << "while removing " << path;
    return call([&] { return disk_.remove_folder(path); });
  }
  Result<void> sync_folder(std::string_view path) override {
    Result<void> synced = call([&] { return disk_.sync_folder(path); });
    if (synced && path.empty()) marker_is_durable_ = true;
    return synced;
  }
  Result<std::vector<std::string>> list(std::string_view path) override {
    return call([&] { return disk_.list(path); });
  }
  Result<std::uint64_t> bytes_free() override {
    return call([&] { return disk_.bytes_free(); });
  }

 private:
  template <class Operation>
  auto call(Operation operation) -> decltype(operation()) {
    if (countdown_ == 0) return operation();
    --countdown_;
    if (countdown_ > 0) return operation();
    switch (fault_) {
      case Fault::without_effect: break;
      case Fault::after_effect: (void)operation(); break;
      case Fault::next_file_sync: disk_.fail_syncs(1); return operation();
      case Fault::next_file_read: disk_.fail_reads(1); return operation();
    }
    return fail(Code::failed, "input/output error");
  }

  tests::CrashDisk& disk_;
  std::uint32_t countdown_ = 0;
  Fault fault_ = Fault::without_effect;
  bool marker_is_durable_ = true;
};

}  // namespace perdure::reshard
