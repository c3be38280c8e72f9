#include "sim/posix/kernel/file_locks.h"

#include <fcntl.h>

#include <algorithm>
#include <utility>

#include "sim/posix/kernel/errors.h"

namespace perdure::posix {
namespace {

bool overlap(const FileLock& a, const FileLock& b) {
  return a.file == b.file && a.is_flock == b.is_flock && a.begin < b.end && b.begin < a.end;
}

}  // namespace

std::optional<FileLock> FileLocks::conflict_with(const FileLock& wanted) const {
  const auto found = std::ranges::find_if(locks_, [&](const FileLock& held) {
    return overlap(held, wanted) && held.owner != wanted.owner && wanted.type != F_UNLCK &&
           (held.type == F_WRLCK || wanted.type == F_WRLCK);
  });
  return found == locks_.end() ? std::nullopt : std::optional(*found);
}

void FileLocks::set(const FileLock& wanted, bool may_wait) {
  if (wanted.is_flock) clear_range(wanted);  // flock() does not convert a lock atomically.
  while (conflict_with(wanted)) {
    fail_if(!may_wait, EAGAIN);
    if (!released_.wait()) throw ProcessEnded();
  }
  clear_range(wanted);
  if (wanted.type != F_UNLCK) locks_.push_back(wanted);
}

void FileLocks::clear_range(const FileLock& range) {
  for (const FileLock& held : std::exchange(locks_, {})) {
    if (held.owner != range.owner || !overlap(held, range)) {
      locks_.push_back(held);
      continue;
    }
    if (held.begin < range.begin) locks_.emplace_back(held).end = range.begin;
    if (held.end > range.end) locks_.emplace_back(held).begin = range.end;
  }
  released_.notify_all();
}

void FileLocks::release(Inode file, const void* owner) {
  std::erase_if(locks_,
                [&](const FileLock& held) { return held.file == file && held.owner == owner; });
  released_.notify_all();
}

}  // namespace perdure::posix
