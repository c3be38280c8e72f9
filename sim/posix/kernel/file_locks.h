// The advisory locks of one host: those of fcntl(), and those of flock(), which are independent.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "engine/io/fibers.h"
#include "sim/framework/disk/disk_store.h"

namespace perdure::posix {

using Inode = sim::DiskStore::Inode;

struct FileLock {
  Inode file = 0;
  const void* owner = nullptr;  // a process, or an open file
  int process_id = -1;
  bool is_flock = false;
  short type = 0;  // F_RDLCK, F_WRLCK, or F_UNLCK to release the range
  std::int64_t begin = 0, end = INT64_MAX;
};

class FileLocks {
 public:
  explicit FileLocks(io::Fibers& fibers) : released_(fibers) {}

  std::optional<FileLock> conflict_with(const FileLock& wanted) const;
  // Replaces the owner's locks in that range. Fails with EAGAIN unless it may wait.
  void set(const FileLock& wanted, bool may_wait);
  void release(Inode file, const void* owner);

 private:
  void clear_range(const FileLock& range);

  std::vector<FileLock> locks_;
  io::Event released_;
};

}  // namespace perdure::posix
