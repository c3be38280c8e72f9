// sim/framework/disk/watched_disk.h
//
// A disk whose names are watched: somebody is told of each that is about to go, before it does.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/io/disk.h"

namespace perdure::sim {

class WatchedDisk final : public io::Disk {
 public:
  using Goes = std::function<void(std::string_view path)>;
  WatchedDisk(io::Disk& disk, Goes goes) : disk_(disk), goes_(std::move(goes)) {}

  Result<std::unique_ptr<io::File>> open(std::string_view path, io::Open mode) override {
    return disk_.open(path, mode);
  }
  Result<void> rename(std::string_view from, std::string_view to) override {
    goes_(from);
    return disk_.rename(from, to);
  }
  Result<void> remove(std::string_view path) override {
    goes_(path);
    return disk_.remove(path);
  }
  Result<void> make_folder(std::string_view path) override { return disk_.make_folder(path); }
  Result<void> remove_folder(std::string_view path) override { return disk_.remove_folder(path); }
  Result<void> sync_folder(std::string_view path) override { return disk_.sync_folder(path); }
  Result<std::vector<std::string>> list(std::string_view path) override { return disk_.list(path); }
  Result<std::uint64_t> bytes_free() override { return disk_.bytes_free(); }

 private:
  io::Disk& disk_;
  const Goes goes_;
};

}  // namespace perdure::sim
