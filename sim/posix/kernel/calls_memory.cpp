// Mappings of files. The guest manages its anonymous memory itself (guest/local_calls.cpp).
#include <sys/mman.h>
#include <sys/syscall.h>

#include "sim/posix/kernel/calls.h"
#include "sim/posix/kernel/files.h"

namespace perdure::posix {
namespace {

long map_file(Thread& thread, Address /*hint*/, std::size_t bytes, int protection, int flags,
              int descriptor, long offset) {
  if ((flags & (MAP_FIXED | MAP_FIXED_NOREPLACE | MAP_ANONYMOUS)) != 0)
    throw CallUnsupported{"a fixed address in the mapping of a file"};
  fail_if(offset < 0 || offset % long{page_bytes} != 0, EINVAL);
  const std::shared_ptr<Description> source = thread.descriptors.get(descriptor);
  fail_if(bytes == 0 || (flags & (MAP_SHARED | MAP_PRIVATE)) == 0, EINVAL);
  const bool is_shared = (flags & MAP_SHARED) != 0;
  fail_if(!source->is_readable() ||
              (is_shared && (protection & PROT_WRITE) != 0 && !source->is_writable()),
          EACCES);
  const auto file = thread.descriptors.get<RegularFile>(descriptor, ENODEV);
  Address& next = thread.process.next_mapping;
  fail_if(bytes >= end_of_ranges - next - page_bytes, ENOMEM);
  const Address address = std::exchange(next, next + whole_pages(bytes) + page_bytes);
  const long mapped = thread.guest.execute(
      {SYS_mmap,
       {static_cast<long>(address), static_cast<long>(bytes), protection,
        MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE | MAP_FIXED_NOREPLACE, -1}});
  if (mapped < 0) return mapped;
  thread.machine.mappings.add({.guest = &thread.guest,
                               .address = address,
                               .bytes = whole_pages(bytes),
                               .protection = protection,
                               .file = file->inode,
                               .offset = static_cast<std::uint64_t>(offset),
                               .open_file = file},
                              is_shared);
  return mapped;
}

long unmap_file(Thread& thread, Address address, std::size_t bytes) {
  fail_if(address % page_bytes != 0 || bytes == 0, EINVAL);
  thread.machine.mappings.remove(thread.guest, address, whole_pages(bytes));
  return thread.guest.execute({SYS_munmap, {static_cast<long>(address), static_cast<long>(bytes)}});
}

void sync_mapping(Thread& thread, Address address, std::size_t /*bytes*/, int flags) {
  fail_if(address % page_bytes != 0, EINVAL);
  const Mapping* const mapping = thread.machine.mappings.find(thread.guest, address);
  if (mapping == nullptr) return;
  if ((flags & MS_SYNC) == 0) return;  // Any later read of the file sees the changes anyway.
  std::static_pointer_cast<RegularFile>(mapping->open_file)->sync();
}

long protect_mapping(Thread& thread, Address address, long bytes, int protection) {
  if (thread.machine.mappings.find(thread.guest, address) != nullptr)
    throw CallUnsupported{"a shared mapping of a file"};
  return thread.guest.execute({SYS_mprotect, {static_cast<long>(address), bytes, protection}});
}

}  // namespace

void add_memory_calls(CallTable& table) {
  table.add(SYS_mmap, map_file);
  table.add(SYS_munmap, unmap_file);
  table.add(SYS_msync, sync_mapping);
  table.add(SYS_mprotect, protect_mapping);
  table.add_constant({SYS_mremap}, -ENOMEM);  // The caller then maps the file again.
  table.add_constant({SYS_madvise, SYS_mlock, SYS_munlock, SYS_mlockall, SYS_munlockall}, 0);
}

}  // namespace perdure::posix
