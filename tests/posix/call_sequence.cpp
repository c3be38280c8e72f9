#include "tests/posix/call_sequence.h"

#include <arpa/inet.h>
#include <dirent.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <poll.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <random>
#include <set>
#include <span>

namespace {

constexpr int first_descriptor = 64, descriptor_count = 8;

// Renaming the file "d/a" to "d/" is wrong in two ways, and versions of Linux differ in which one
// they report.
int rename_on_any_kernel(const char* from, const char* to) {
  struct stat status = {};
  const bool is_file = ::stat(from, &status) == 0 && S_ISREG(status.st_mode);
  const int result = ::rename(from, to);
  if (result < 0 && errno == ENOTEMPTY && is_file && std::string_view(to).ends_with('/'))
    errno = ENOTDIR;
  return result;
}

class Sequence {
 public:
  Sequence(std::uint64_t seed, unsigned settle_us) : random_(seed), settle_us_(settle_us) {}

  void file_call() {
    below(2) == 0 ? path_call() : below(2) == 0 ? content_call() : descriptor_call();
  }
  void pipe_call();
  void socket_call();
  std::string log;

 private:
  int below(std::size_t count) { return static_cast<int>(random_() % count); }
  template <class T>
  T one_of(std::initializer_list<T> values) {
    return std::data(values)[below(values.size())];
  }
  int any_descriptor() { return first_descriptor + below(descriptor_count); }
  const char* any_path() {
    return one_of({"a", "a", "b", "b", "d", "d", "e", "d/a", "d/e", "d/e/a", "e/a", "a/", "d/",
                   "./b", "d//a", "d/.", "d/../a", "", "a/b"});
  }
  std::string any_bytes() {
    return std::string(one_of<std::size_t>({0, 1, 8, 8, 100, 700}),
                       static_cast<char>('a' + below(26)));
  }

  template <class... Arguments>
  long note(long result, std::string_view name, const Arguments&... arguments) {
    const std::string outcome = result < 0 ? ::strerrorname_np(errno) : std::to_string(result);
    log += fmt::format("{}({}) = {}\n", name, fmt::join(std::tie(arguments...), ", "), outcome);
    return result;
  }
  // Keeps the descriptors within the range that any_descriptor() draws from.
  void opened(long descriptor) {
    if (descriptor >= first_descriptor + descriptor_count) ::close(static_cast<int>(descriptor));
  }
  void note_read(long count, const std::string& bytes) {
    if (count > 0) log += fmt::format("  {:?}\n", bytes.substr(0, static_cast<std::size_t>(count)));
  }
  void note_status(long result, const struct stat& status) {
    if (result < 0) return;
    log += S_ISREG(status.st_mode)
               ? fmt::format("  {} bytes, {} names\n", status.st_size, status.st_nlink)
               : fmt::format("  type {:o}\n", status.st_mode & S_IFMT);
  }
  static bool is_regular(int descriptor) {
    struct stat status = {};
    return ::fstat(descriptor, &status) == 0 && S_ISREG(status.st_mode);
  }

  void path_call();
  void content_call();
  void descriptor_call();
  void readiness_call();
  void list(const char* path);
  void map(int descriptor);
  void lock(int descriptor);

  std::mt19937_64 random_;
  const unsigned settle_us_;
  sockaddr_in listening_ = {};
};

void Sequence::path_call() {
  const char* const path = any_path();
  const char* const other = any_path();
  const int base =
      below(4) == 0 && std::strstr(path, "..") == nullptr ? any_descriptor() : AT_FDCWD;
  struct stat status = {};
  switch (below(14)) {
    case 0: note(::mkdirat(base, path, 0777), "mkdirat", base, path); break;
    case 1: note(::rmdir(path), "rmdir", path); break;
    case 2: note(::unlinkat(base, path, 0), "unlinkat", base, path); break;
    case 3: note(rename_on_any_kernel(path, other), "rename", path, other); break;
    case 4: note(::link(path, other), "link", path, other); break;
    case 5:
      note_status(note(::fstatat(base, path, &status, 0), "fstatat", base, path), status);
      break;
    case 6: note(::access(path, W_OK), "access", path); break;
    case 7: note(::truncate(path, below(900)), "truncate", path); break;
    case 8: list(path); break;
    default:
      const int flags =
          one_of({O_RDONLY, O_WRONLY, O_RDWR, O_RDWR}) |
          one_of({0, O_CREAT, O_CREAT, O_CREAT | O_EXCL, O_CREAT | O_TRUNC, O_DIRECTORY}) |
          one_of({0, 0, O_APPEND, O_CLOEXEC});
      opened(note(::openat(base, path, flags, 0666), "openat", base, path, flags));
  }
}

void Sequence::list(const char* path) {
  DIR* const directory = ::opendir(path);
  note(directory != nullptr ? 0 : -1, "opendir", path);
  if (directory == nullptr) return;
  std::set<std::string> names;
  while (const dirent* const entry = ::readdir(directory)) names.emplace(std::data(entry->d_name));
  ::closedir(directory);
  log += fmt::format("  {}\n", fmt::join(names, " "));
}

void Sequence::content_call() {
  const int file = any_descriptor();
  const long at = below(1000) - 20;
  std::string bytes = any_bytes();
  switch (below(9)) {
    case 0:
      note_read(
          note(::pread(file, bytes.data(), bytes.size(), at), "pread", file, bytes.size(), at),
          bytes);
      break;
    case 1:
      note(::pwrite(file, bytes.data(), bytes.size(), at), "pwrite", file, bytes.size(), at);
      break;
    case 2: note(::ftruncate(file, at), "ftruncate", file, at); break;
    case 3: note(::fsync(file), "fsync", file); break;
    case 4: note(::posix_fallocate(file, at, 50), "posix_fallocate", file, at); break;
    case 5: map(file); break;
    case 6:
    case 7: lock(file); break;
    default:
      const int whence = one_of({SEEK_SET, SEEK_CUR, SEEK_END});
      const long by = at / (whence == SEEK_SET ? 1 : -4);
      // The offsets of a directory depend on the file system.
      if (is_regular(file)) note(::lseek(file, by, whence), "lseek", file, by, whence);
  }
}

// A write shows in the mapping, and a store to the mapping shows in the file.
void Sequence::map(int descriptor) {
  const int protection = one_of({PROT_READ, PROT_READ | PROT_WRITE});
  const int flags = one_of({MAP_SHARED, MAP_PRIVATE});
  void* const memory = ::mmap(nullptr, 4096, protection, flags, descriptor, 0);
  note(memory == MAP_FAILED ? -1 : 0, "mmap", descriptor, protection, flags);
  if (memory == MAP_FAILED) return;
  struct stat status = {};
  ::fstat(descriptor, &status);
  auto* const bytes = static_cast<char*>(memory);
  if (status.st_size > 1) {
    if ((protection & PROT_WRITE) != 0) bytes[0] = 'M';
    if (flags == MAP_SHARED) note(::pwrite(descriptor, "W", 1, 1), "pwrite", descriptor);
    note_read(4, std::string(bytes, 4));
  }
  note(::munmap(memory, 4096), "munmap");
}

void Sequence::lock(int descriptor) {
  if (!is_regular(descriptor)) return;
  if (below(3) == 0) {
    const int operation = one_of({LOCK_SH, LOCK_EX, LOCK_UN});
    note(::flock(descriptor, operation | LOCK_NB), "flock", descriptor, operation);
    return;
  }
  const int command = one_of({F_SETLK, F_OFD_SETLK, F_OFD_SETLK, F_OFD_GETLK});
  struct flock range = {};
  range.l_type = command == F_OFD_GETLK ? one_of<short>({F_RDLCK, F_WRLCK})
                                        : one_of<short>({F_RDLCK, F_WRLCK, F_UNLCK});
  range.l_start = below(10);
  range.l_len = below(8) - 2;
  const struct flock asked = range;
  note(::fcntl(descriptor, command, &range), "lock", descriptor, command, asked.l_type,
       asked.l_start, asked.l_len);
  log += fmt::format("  is free: {}\n", range.l_type == F_UNLCK);
}

void Sequence::descriptor_call() {
  const int descriptor = any_descriptor();
  const int other = any_descriptor();
  std::string bytes = any_bytes();
  struct stat status = {};
  switch (below(12)) {
    case 0:
    case 1: note(::close(descriptor), "close", descriptor); break;
    case 2: opened(note(::dup(descriptor), "dup", descriptor)); break;
    case 3: note(::dup2(descriptor, other), "dup2", descriptor, other); break;
    case 4: note(::fcntl(descriptor, F_GETFD), "F_GETFD", descriptor); break;
    case 5: note_status(note(::fstat(descriptor, &status), "fstat", descriptor), status); break;
    case 6:
    case 7:
    case 8:
      note_read(
          note(::read(descriptor, bytes.data(), bytes.size()), "read", descriptor, bytes.size()),
          bytes);
      break;
    default:
      note(::write(descriptor, bytes.data(), bytes.size()), "write", descriptor, bytes.size());
  }
}

void Sequence::readiness_call() {
  const int descriptor = any_descriptor();
  pollfd request = {.fd = descriptor, .events = POLLIN | POLLOUT | POLLRDHUP};
  if (below(2) == 0) {
    note(::poll(&request, 1, 0), "poll", descriptor);
    log += fmt::format("  {:#x}\n", request.revents);
    return;
  }
  fd_set readable = {};
  FD_SET(descriptor, &readable);
  fd_set writable = readable;
  timeval at_once = {};
  note(::select(descriptor + 1, &readable, &writable, nullptr, &at_once), "select", descriptor);
}

void Sequence::pipe_call() {
  constexpr int epoll = 100;
  if (log.empty()) ::dup2(::epoll_create1(0), epoll), ::close(first_descriptor);
  const int descriptor = any_descriptor();
  std::array<int, 2> ends = {-1, -1};
  std::array<epoll_event, 16> events = {};
  switch (below(16)) {
    case 0: note(::pipe2(ends.data(), O_NONBLOCK), "pipe2"); break;
    case 1:
      note(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends.data()), "socketpair");
      break;
    case 2:
      opened(note(::eventfd(one_of({0U, 2U}), EFD_NONBLOCK | one_of<int>({0, EFD_SEMAPHORE})),
                  "eventfd"));
      break;
    case 3: opened(note(::timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK), "timerfd_create")); break;
    case 4: {
      const itimerspec setting = {
          .it_value = one_of<timespec>({{0, 1}, {0, 0}, {2'000'000'000, 0}, {0, -1}})};
      note(::timerfd_settime(descriptor, TFD_TIMER_ABSTIME, &setting, nullptr), "timerfd_settime",
           descriptor, setting.it_value.tv_sec, setting.it_value.tv_nsec);
      ::usleep(settle_us_);
      break;
    }
    case 5:
    case 6: {
      const int operation = one_of({EPOLL_CTL_ADD, EPOLL_CTL_ADD, EPOLL_CTL_MOD, EPOLL_CTL_DEL});
      const std::uint32_t wanted =
          one_of<std::uint32_t>({EPOLLIN, EPOLLIN | EPOLLET, EPOLLIN | EPOLLONESHOT, EPOLLOUT});
      events[0] = {.events = wanted, .data = {.fd = descriptor}};
      note(::epoll_ctl(epoll, operation, descriptor, events.data()), "epoll_ctl", operation,
           descriptor, wanted);
      break;
    }
    case 7:
    case 8: {
      std::multiset<std::string> found;
      const long count = note(::epoll_wait(epoll, events.data(), events.size(), 0), "epoll_wait");
      for (const epoll_event& each : std::span(events).first(static_cast<std::size_t>(count)))
        found.insert(fmt::format("{}:{:#x}", int{each.data.fd}, std::uint32_t{each.events}));
      log += fmt::format("  {}\n", fmt::join(found, " "));
      break;
    }
    case 9: readiness_call(); break;
    default: descriptor_call();
  }
  for (const int end : ends) opened(end);
}

void Sequence::socket_call() {
  constexpr int listener = 100;
  auto* const address = reinterpret_cast<sockaddr*>(&listening_);
  socklen_t size = sizeof listening_;
  if (log.empty()) {
    ::dup2(::socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0), listener), ::close(first_descriptor);
    listening_ = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    note(::bind(listener, address, size) | ::listen(listener, 1000) |
             ::getsockname(listener, address, &size),
         "listen");
  }
  const int descriptor = any_descriptor();
  std::string bytes = any_bytes() + ".";
  int number = 0;
  sockaddr_in peer = {};
  switch (below(16)) {
    case 0:
    case 1:
      number = ::socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
      if (below(8) == 0) note(::bind(number, address, size), "bind to a used port");
      if (below(8) != 0) note(::connect(number, address, size), "connect", number);
      ::usleep(settle_us_);
      opened(number);
      break;
    case 2:
    case 3:
    case 4: opened(note(::accept4(listener, nullptr, nullptr, SOCK_NONBLOCK), "accept")); break;
    case 5: note(::close(descriptor), "close", descriptor); break;
    case 6: note(::shutdown(descriptor, SHUT_WR), "shutdown", descriptor); break;
    case 7:
    case 8:
    case 9:
      note(::send(descriptor, bytes.data(), bytes.size(), 0), "send", descriptor, bytes.size());
      break;
    case 10:
    case 11:
      number = one_of<int>({0, 0, MSG_PEEK});
      note_read(note(::recv(descriptor, bytes.data(), bytes.size(), number), "recv", descriptor,
                     bytes.size(), number),
                bytes);
      break;
    case 12:
      size = sizeof number;
      note(::getsockopt(descriptor, SOL_SOCKET, SO_ERROR, &number, &size) == 0 ? number : -1,
           "SO_ERROR", descriptor);
      break;
    case 13:
      note(::getpeername(descriptor, reinterpret_cast<sockaddr*>(&peer), &size), "getpeername",
           descriptor);
      break;
    default: readiness_call();
  }
  ::usleep(settle_us_);
}

}  // namespace

std::string run_call_sequence(CallFamily family, std::uint64_t seed, int calls,
                              unsigned settle_us) {
  std::signal(SIGPIPE, SIG_IGN);
  Sequence sequence(seed, settle_us);
  for (int i = 0; i < calls; ++i) {
    if (family == CallFamily::files) sequence.file_call();
    if (family == CallFamily::pipes) sequence.pipe_call();
    if (family == CallFamily::sockets) sequence.socket_call();
  }
  return sequence.log;
}
