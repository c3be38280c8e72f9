// The calls that need an open file or directory.
#include <sys/file.h>
#include <sys/statfs.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "sim/framework/world/universe.h"
#include "sim/posix/kernel/calls.h"
#include "sim/posix/kernel/files.h"

namespace perdure::posix {
namespace {

// Returns null for a device, which ignores offsets.
std::shared_ptr<RegularFile> seekable_file(Thread& thread, int descriptor, bool writes, long at) {
  fail_if(at < 0, EINVAL);
  const std::shared_ptr<Description> found = thread.descriptors.get(descriptor);
  const mode_t type = found->status().st_mode & S_IFMT;
  fail_if(type != S_IFREG && type != S_IFDIR && type != S_IFCHR, ESPIPE);
  fail_if(writes ? !found->is_writable() : !found->is_readable(), EBADF);
  fail_if(type == S_IFDIR, EISDIR);
  return std::dynamic_pointer_cast<RegularFile>(found);
}

std::size_t read_at(Thread& thread, int descriptor, const Buffers& into, long at) {
  const auto file = seekable_file(thread, descriptor, false, at);
  return into.scatter(file ? file->read_at(at, into.size())
                           : thread.descriptors.get(descriptor)->read(thread, into.size(), 0));
}

std::size_t write_at(Thread& thread, int descriptor, const Buffers& from, long at) {
  const auto file = seekable_file(thread, descriptor, true, at);
  if (!file) return thread.descriptors.get(descriptor)->write(thread, from.gather(), 0);
  file->write_at(at, from.gather());
  return from.size();
}

long seek(Thread& thread, int descriptor, long by, int whence) {
  const mode_t type = thread.descriptors.get(descriptor)->status().st_mode & S_IFMT;
  fail_if(whence < SEEK_SET || whence > SEEK_HOLE, EINVAL);
  if (type == S_IFCHR || type == 0) return 0;
  const auto file = thread.descriptors.get<OpenInode>(descriptor, ESPIPE);
  const long size = file->status().st_size;
  fail_if(whence >= SEEK_DATA && (by < 0 || by >= size), ENXIO);
  const long base = whence == SEEK_CUR ? file->offset : whence == SEEK_END ? size : 0;
  long target = 0;
  fail_if(__builtin_add_overflow(base, by, &target) || target < 0, EINVAL);
  return file->offset = whence == SEEK_HOLE ? size : target;
}

void truncate_open_file(Thread& thread, int descriptor, long size) {
  fail_if(size < 0, EINVAL);
  const auto file = thread.descriptors.get<RegularFile>(descriptor, EINVAL);
  fail_if(!file->is_writable(), EINVAL);
  file->resize(size);
}

void allocate(Thread& thread, int descriptor, int mode, long at, long bytes) {
  const bool is_writable = thread.descriptors.get(descriptor)->is_writable();
  fail_if(at < 0 || bytes <= 0, EINVAL);
  fail_if(!is_writable, EBADF);
  fail_if((mode & ~FALLOC_FL_KEEP_SIZE) != 0, EOPNOTSUPP);
  const auto file = thread.descriptors.get<RegularFile>(descriptor, ESPIPE);
  fail_if(bytes > INT64_MAX - at, EFBIG);
  if (mode == 0) file->resize(at + bytes, /*may_shrink=*/false);
}

void lock_whole_file(Thread& thread, int descriptor, int operation) {
  const int kind = operation & ~LOCK_NB;
  fail_if(kind != LOCK_SH && kind != LOCK_EX && kind != LOCK_UN, EINVAL);
  const auto file = thread.descriptors.get<OpenInode>(descriptor, EINVAL);
  const short type = kind == LOCK_SH ? F_RDLCK : kind == LOCK_EX ? F_WRLCK : F_UNLCK;
  thread.machine.locks.set(
      {.file = file->inode, .owner = file.get(), .is_flock = true, .type = type},
      (operation & LOCK_NB) == 0);
}

void describe_file_system(Thread& thread, int /*descriptor_or_path*/, Address into) {
  struct statfs status = {};
  status.f_bsize = status.f_frsize = page_bytes;
  status.f_blocks = thread.machine.shard.universe().weather.disk_bytes / page_bytes;
  status.f_bfree = status.f_bavail = from_disk(thread.machine.world.disk.bytes_free()) / page_bytes;
  status.f_namelen = NAME_MAX;
  thread.guest.write(into, status);
}

}  // namespace

void add_file_calls(CallTable& table) {
  table.add(SYS_pread64,
            [](Thread& thread, int descriptor, Address into, std::size_t bytes, long at) {
              return read_at(thread, descriptor, {thread.guest, into, bytes}, at);
            });
  table.add(SYS_preadv, [](Thread& thread, int descriptor, Address vector, int count, long at) {
    return read_at(thread, descriptor, Buffers::of_vector(thread.guest, vector, count), at);
  });
  table.add(SYS_pwrite64,
            [](Thread& thread, int descriptor, Address from, std::size_t bytes, long at) {
              return write_at(thread, descriptor, {thread.guest, from, bytes}, at);
            });
  table.add(SYS_pwritev, [](Thread& thread, int descriptor, Address vector, int count, long at) {
    return write_at(thread, descriptor, Buffers::of_vector(thread.guest, vector, count), at);
  });
  table.add(SYS_lseek, seek);
  table.add(SYS_ftruncate, truncate_open_file);
  table.add(SYS_fallocate, allocate);
  table.add(SYS_flock, lock_whole_file);
  for (const long number : {SYS_fsync, SYS_fdatasync}) {
    table.add(number, [](Thread& thread, int descriptor) {
      thread.descriptors.get<OpenInode>(descriptor, EINVAL)->sync();
    });
  }
  table.add(SYS_getdents64, [](Thread& thread, int descriptor, Address into, unsigned bytes) {
    const auto directory = thread.descriptors.get<Directory>(descriptor, ENOTDIR);
    return Buffers(thread.guest, into, bytes).scatter(directory->next_entries(bytes));
  });
  for (const long number : {SYS_statfs, SYS_fstatfs}) table.add(number, describe_file_system);
  // Hints, and the permissions, which the disk does not store.
  for (const long number :
       {SYS_fadvise64, SYS_readahead, SYS_sync_file_range, SYS_fchmod, SYS_fchown})
    table.add(number,
              [](Thread& thread, int descriptor) { (void)thread.descriptors.at(descriptor); });
  // Libraries then use older calls.
  table.add_constant({SYS_statx, SYS_copy_file_range, SYS_io_uring_setup}, -ENOSYS);
  table.add_constant({SYS_sendfile}, -EINVAL);
}

}  // namespace perdure::posix
