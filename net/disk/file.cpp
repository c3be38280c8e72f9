#include "net/disk/file.h"

#include <fcntl.h>
#include <sched.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <utility>

#include "net/disk/disk.h"

namespace perdure::net {
namespace {

constexpr std::size_t copied_here_max = 64 << 10;  // a larger copy would hold up the loop

// Both return 0 or errno, on a thread of a pool.
int write_all(int file, std::uint64_t at, std::span<const std::byte> bytes) {
  while (!bytes.empty()) {
    const ::ssize_t count = ::pwrite(file, bytes.data(), bytes.size(), static_cast<::off_t>(at));
    if (count < 0) {
      if (errno == EINTR) continue;
      return errno;
    }
    at += static_cast<std::uint64_t>(count);
    bytes = bytes.subspan(static_cast<std::size_t>(count));
  }
  return 0;
}

int read_all(int file, std::uint64_t at, std::span<std::byte> into, std::size_t& taken) {
  while (taken < into.size()) {
    const ::ssize_t count =
        ::pread(file, into.data() + taken, into.size() - taken, static_cast<::off_t>(at + taken));
    if (count == 0) return 0;
    if (count < 0) {
      if (errno == EINTR) continue;
      return errno;
    }
    taken += static_cast<std::size_t>(count);
  }
  return 0;
}

// What the page cache holds, without waiting for a device; 0 when that is nothing.
std::size_t read_cached(int file, std::uint64_t at, std::span<std::byte> into) {
  const iovec piece = {.iov_base = into.data(), .iov_len = into.size()};
  const ::ssize_t count = ::preadv2(file, &piece, 1, static_cast<::off_t>(at), RWF_NOWAIT);
  return count > 0 ? static_cast<std::size_t>(count) : 0;
}

bool is_of_whole_lines(std::uint64_t at, std::span<const std::byte> bytes) {
  constexpr std::uint64_t line = 512;
  return !bytes.empty() &&
         (at | bytes.size() | reinterpret_cast<std::uintptr_t>(bytes.data())) % line == 0;
}

int errno_of(int result) { return result == 0 ? 0 : errno; }

// A thread that syncs runs for microseconds between waits for the disk. While all cores are busy it
// would wait after each for another thread's time slice to end, which takes milliseconds. From
// Linux 6.12 on, a thread that asks for a shorter slice preempts instead, and needs no privilege
// for it. Its share of the CPU stays the same. Older kernels ignore the request.
void ask_for_short_time_slices() {
  static thread_local bool asked = false;
  if (std::exchange(asked, true)) return;
  struct {  // struct sched_attr, which the C library does not declare
    std::uint32_t size, policy;
    std::uint64_t flags;
    std::int32_t nice;
    std::uint32_t priority;
    std::uint64_t runtime_ns, deadline_ns, period_ns;
  } attributes = {};
  if (::syscall(SYS_sched_getattr, 0, &attributes, sizeof attributes, 0) != 0) return;
  if (attributes.policy != SCHED_OTHER) return;
  attributes.runtime_ns = 100'000;  // the minimum
  ::syscall(SYS_sched_setattr, 0, &attributes, 0);
}

// A file that grows gets its blocks now, so that no later write within it meets a full disk.
int resize(int file, ::off_t size) {
  struct stat facts = {};
  if (::fstat(file, &facts) != 0) return errno;
  if (size <= facts.st_size) return errno_of(::ftruncate(file, size));
  int error = EINTR;
  while (error == EINTR) error = ::posix_fallocate(file, facts.st_size, size - facts.st_size);
  // ZFS and some C libraries cannot reserve blocks.
  return error == EOPNOTSUPP || error == EINVAL ? errno_of(::ftruncate(file, size)) : error;
}

}  // namespace

// Closing the last handle of a removed file frees its blocks, which takes a while.
FolderFile::~FolderFile() {
  others_.pool().submit([file = std::move(file_), direct = std::move(direct_)]() mutable {
    direct.close();
    file.close();
  });
}

std::unexpected<Error> FolderFile::failed(std::string_view doing, int error) const {
  return std::unexpected(disk_error(doing, path_, error));
}

Result<std::size_t> FolderFile::read(std::uint64_t at, std::span<std::byte> into) {
  std::size_t taken = into.size() > copied_here_max ? 0 : read_cached(file_.get(), at, into);
  if (taken == into.size()) return taken;
  int error = 0;
  others_.run([&] { error = read_all(file_.get(), at, into, taken); });
  if (error != 0) return failed("reading", error);
  return taken;
}

Result<void> FolderFile::write(std::uint64_t at, std::span<const std::byte> bytes) {
  int error = 0;
  others_.run([&] { error = write_all(file_.get(), at, bytes); });
  if (error != 0) return failed("writing", error);
  return {};
}

Result<void> FolderFile::sync() {
  int error = 0;
  syncs_.run([&] { error = errno_of(::fdatasync(file_.get())); });
  if (error != 0) return failed("syncing", error);
  return {};
}

Result<void> FolderFile::write_and_sync(std::uint64_t at, std::span<const std::byte> bytes) {
  int error = 0;
  syncs_.run([&] {
    ask_for_short_time_slices();
    error = is_of_whole_lines(at, bytes) ? write_past_cache(at, bytes)
                                         : write_all(file_.get(), at, bytes);
    if (error == 0) error = errno_of(::fdatasync(file_.get()));
  });
  if (error != 0) return failed("writing", error);
  return {};
}

// On a thread of a pool.  Returns 0 or errno.
int FolderFile::write_past_cache(std::uint64_t at, std::span<const std::byte> bytes) {
  std::call_once(opened_direct_, [this] {
    const std::string same = "/proc/self/fd/" + std::to_string(file_.get());
    direct_ = Fd(::open(same.c_str(), O_WRONLY | O_DIRECT | O_CLOEXEC));
  });
  if (direct_.open() && !direct_refused_) {
    const int error = write_all(direct_.get(), at, bytes);
    if (error != EINVAL) return error;
    direct_refused_ = true;  // its lines are longer than ours
  }
  return write_all(file_.get(), at, bytes);
}

Result<std::uint64_t> FolderFile::size() {
  struct stat facts = {};
  if (::fstat(file_.get(), &facts) != 0) return failed("sizing", errno);
  return static_cast<std::uint64_t>(facts.st_size);
}

Result<void> FolderFile::truncate(std::uint64_t size) {
  int error = 0;
  others_.run([&] { error = resize(file_.get(), static_cast<::off_t>(size)); });
  if (error != 0) return failed("truncating", error);
  return {};
}

}  // namespace perdure::net
