// The calls that work on any descriptor, and those that make pipes and event counters.
#include <fmt/format.h>
#include <sys/eventfd.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <bit>
#include <cstring>

#include "sim/posix/kernel/calls.h"
#include "sim/posix/kernel/files.h"
#include "sim/posix/kernel/pipes.h"

namespace perdure::posix {
namespace {

class EventCounter final : public Description {
 public:
  EventCounter(unsigned initial, int event_flags)
      : Description(O_RDWR | (event_flags & O_NONBLOCK)),
        count_(initial),
        is_semaphore_((event_flags & EFD_SEMAPHORE) != 0) {}

  std::string read(Thread& thread, std::size_t bytes_max, int /*message_flags*/) override {
    fail_if(bytes_max < sizeof count_, EINVAL);
    await(thread, POLLIN, 0);
    const std::uint64_t taken = is_semaphore_ ? 1 : count_;
    count_ -= taken;
    notify(POLLOUT);
    return {reinterpret_cast<const char*>(&taken), sizeof taken};
  }
  std::size_t write(Thread& thread, std::string_view bytes, int /*message_flags*/) override {
    std::uint64_t added = 0;
    fail_if(bytes.size() != sizeof added, EINVAL);
    std::memcpy(&added, bytes.data(), sizeof added);
    fail_if(added == UINT64_MAX, EINVAL);
    while (added >= UINT64_MAX - count_) {
      fail_if((flags & O_NONBLOCK) != 0, EAGAIN);
      thread.wait_for({this}, io::never);
    }
    count_ += added;
    notify(POLLIN);
    return sizeof added;
  }
  std::uint32_t readiness() const override {
    return (count_ > 0 ? POLLIN : 0) | (count_ < UINT64_MAX - 1 ? POLLOUT : 0);
  }

 private:
  std::uint64_t count_;
  const bool is_semaphore_;
};

std::size_t read_into(Thread& thread, int descriptor, const Buffers& into) {
  const std::shared_ptr<Description> source = thread.descriptors.get_for_transfer(descriptor);
  fail_if(!source->is_readable(), EBADF);
  return into.scatter(source->read(thread, into.size(), 0));
}

std::size_t write_from(Thread& thread, int descriptor, const Buffers& from) {
  const std::shared_ptr<Description> target = thread.descriptors.get_for_transfer(descriptor);
  fail_if(!target->is_writable(), EBADF);
  return target->write(thread, from.gather(), 0);
}

int duplicate_to(Thread& thread, int descriptor, int target, int flags) {
  fail_if(descriptor == target || (flags & ~O_CLOEXEC) != 0, EINVAL);
  fail_if(target < 0 || target >= Descriptors::count_max, EBADF);
  std::shared_ptr<Description> description = thread.descriptors.get(descriptor);
  if (thread.descriptors.entries.contains(target)) thread.process.close(target);
  return thread.descriptors.add(std::move(description), flags, target);
}

FileLock lock_of_request(const OpenInode& file, const struct flock& request) {
  fail_if(request.l_whence < SEEK_SET || request.l_whence > SEEK_END, EINVAL);
  fail_if(request.l_type != F_RDLCK && request.l_type != F_WRLCK && request.l_type != F_UNLCK,
          EINVAL);
  const std::int64_t base = request.l_whence == SEEK_CUR   ? file.offset
                            : request.l_whence == SEEK_END ? file.status().st_size
                                                           : 0;
  std::int64_t start = 0;
  std::int64_t other_end = INT64_MAX;
  fail_if(__builtin_add_overflow(base, request.l_start, &start) ||
              (request.l_len != 0 && __builtin_add_overflow(start, request.l_len, &other_end)),
          EOVERFLOW);
  fail_if(start < 0 || other_end < 0, EINVAL);
  return {.file = file.inode,
          .type = request.l_type,
          .begin = std::min(start, other_end),
          .end = std::max(start, other_end)};
}

void lock_range(Thread& thread, int descriptor, int command, Address argument) {
  const auto file = thread.descriptors.get<OpenInode>(descriptor, EINVAL);
  auto request = thread.guest.read<struct flock>(argument);
  FileLock lock = lock_of_request(*file, request);
  const bool is_of_description = command >= F_OFD_GETLK;
  lock.owner = is_of_description ? static_cast<const void*>(file.get()) : &thread.process;
  lock.process_id = is_of_description ? -1 : thread.process.id;
  if (command != F_GETLK && command != F_OFD_GETLK) {
    fail_if((lock.type == F_RDLCK && !file->is_readable()) ||
                (lock.type == F_WRLCK && !file->is_writable()),
            EBADF);
    return thread.machine.locks.set(lock, command == F_SETLKW || command == F_OFD_SETLKW);
  }
  request.l_type = F_UNLCK;
  if (const std::optional<FileLock> held = thread.machine.locks.conflict_with(lock)) {
    request = {.l_type = held->type,
               .l_whence = SEEK_SET,
               .l_start = held->begin,
               .l_len = held->end == INT64_MAX ? 0 : held->end - held->begin,
               .l_pid = held->process_id};
  }
  thread.guest.write(argument, request);
}

int control_descriptor(Thread& thread, int descriptor, int command, Address argument) {
  constexpr int changeable = O_APPEND | O_NONBLOCK | O_DIRECT | O_NOATIME;
  constexpr int set_write_hint = 1036;  // F_SET_RW_HINT
  Descriptors::Entry& entry = thread.descriptors.at(descriptor);
  int& flags = entry.description->flags;
  const auto value = static_cast<int>(argument);
  switch (command) {
    case F_DUPFD:
    case F_DUPFD_CLOEXEC:
      fail_if(value < 0 || value >= Descriptors::count_max, EINVAL);
      return thread.descriptors.add(entry.description, command == F_DUPFD ? 0 : O_CLOEXEC, value);
    case F_GETFD: return entry.closes_on_exec ? FD_CLOEXEC : 0;
    case F_SETFD: entry.closes_on_exec = (value & FD_CLOEXEC) != 0; return 0;
    case F_GETFL: return flags;
    case F_SETFL: flags = (flags & ~changeable) | (value & changeable); return 0;
    case F_GETLK:
    case F_SETLK:
    case F_SETLKW:
    case F_OFD_GETLK:
    case F_OFD_SETLK:
    case F_OFD_SETLKW: lock_range(thread, descriptor, command, argument); return 0;
    case set_write_hint: return 0;
    default: throw CallUnsupported{fmt::format("the command {}", command)};
  }
}

void control_device(Thread& thread, int descriptor, unsigned request, Address argument) {
  Descriptors::Entry& entry = thread.descriptors.at(descriptor);
  int& flags = entry.description->flags;
  switch (request) {
    case FIONBIO:
      flags = (flags & ~O_NONBLOCK) | (thread.guest.read<int>(argument) != 0 ? O_NONBLOCK : 0);
      return;
    case FIONREAD:
      return thread.guest.write(argument, static_cast<int>(entry.description->unread_bytes()));
    case FIOCLEX:
    case FIONCLEX: entry.closes_on_exec = request == FIOCLEX; return;
    default:
      // Linux answers so for a terminal's or a file system's request that a descriptor lacks.
      if (S_ISSOCK(entry.description->status().st_mode) && _IOC_TYPE(request) != 'T')
        throw CallUnsupported{fmt::format("the request {:#x}", request)};
      throw CallFailed{ENOTTY};
  }
}

void open_pipe(Thread& thread, Address into, int flags) {
  fail_if((flags & ~(O_NONBLOCK | O_CLOEXEC)) != 0, EINVAL);
  const DescriptionPair ends = make_pipe(flags & O_NONBLOCK);
  thread.guest.write(into, std::array{thread.descriptors.add(ends[0], flags),
                                      thread.descriptors.add(ends[1], flags)});
}

}  // namespace

void add_descriptor_calls(CallTable& table) {
  table.add(SYS_read, [](Thread& thread, int descriptor, Address into, std::size_t bytes) {
    return read_into(thread, descriptor, {thread.guest, into, bytes});
  });
  table.add(SYS_readv, [](Thread& thread, int descriptor, Address vector, int count) {
    return read_into(thread, descriptor, Buffers::of_vector(thread.guest, vector, count));
  });
  table.add(SYS_write, [](Thread& thread, int descriptor, Address from, std::size_t bytes) {
    return write_from(thread, descriptor, {thread.guest, from, bytes});
  });
  table.add(SYS_writev, [](Thread& thread, int descriptor, Address vector, int count) {
    return write_from(thread, descriptor, Buffers::of_vector(thread.guest, vector, count));
  });
  table.add(SYS_close, [](Thread& thread, int descriptor) { thread.process.close(descriptor); });
  table.add(SYS_fstat, [](Thread& thread, int descriptor, Address into) {
    thread.guest.write(into, thread.descriptors.get(descriptor)->status());
  });
  table.add(SYS_dup, [](Thread& thread, int descriptor) {
    return control_descriptor(thread, descriptor, F_DUPFD, 0);
  });
  table.add(SYS_dup2, [](Thread& thread, int descriptor, int target) {
    (void)thread.descriptors.at(descriptor);
    return descriptor == target ? target : duplicate_to(thread, descriptor, target, 0);
  });
  table.add(SYS_dup3, duplicate_to);
  table.add(SYS_close_range, [](Thread& thread, unsigned first, unsigned last, int flags) {
    fail_if(first > last || flags != 0, EINVAL);
    for (const auto& [number, entry] : std::map(thread.descriptors.entries)) {
      if (std::cmp_greater_equal(number, first) && std::cmp_less_equal(number, last))
        thread.process.close(number);
    }
  });
  table.add(SYS_fcntl, control_descriptor);
  table.add(SYS_ioctl, control_device);
  table.add(SYS_pipe2, open_pipe);
  table.add(SYS_pipe, [](Thread& thread, Address into) { open_pipe(thread, into, 0); });
  table.add(SYS_eventfd2, [](Thread& thread, unsigned initial, int flags) {
    fail_if((flags & ~(EFD_CLOEXEC | EFD_NONBLOCK | EFD_SEMAPHORE)) != 0, EINVAL);
    return thread.descriptors.add(std::make_shared<EventCounter>(initial, flags), flags);
  });
}

}  // namespace perdure::posix
