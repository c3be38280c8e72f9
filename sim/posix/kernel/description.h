// What a file descriptor refers to: an open file description, in POSIX's terms.
#pragma once

#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "engine/io/fibers.h"
#include "sim/posix/kernel/errors.h"

namespace perdure::posix {

class Description;
class Thread;

// A waiting thread, or an epoll instance.
class Watcher {
 public:
  virtual ~Watcher() = default;
  virtual void changed(Description& description, std::uint32_t events) = 0;
  virtual void closed(Description& /*description*/) {}
};

class Description {
 public:
  explicit Description(int open_flags) : flags(open_flags) {}
  virtual ~Description();
  Description(const Description&) = delete;
  Description& operator=(const Description&) = delete;

  // `message_flags` are those of recv() and send(). A read returns nothing at the end.
  virtual std::string read(Thread& /*thread*/, std::size_t /*bytes_max*/, int /*message_flags*/) {
    throw CallFailed{EINVAL};
  }
  virtual std::size_t write(Thread& /*thread*/, std::string_view /*bytes*/, int /*message_flags*/) {
    throw CallFailed{EINVAL};
  }
  virtual std::uint32_t readiness() const { return POLLIN | POLLOUT; }
  virtual std::size_t unread_bytes() const { throw CallFailed{ENOTTY}; }
  virtual struct stat status() const { return status_of_type(0); }

  bool is_readable() const { return (flags & O_ACCMODE) != O_WRONLY; }
  bool is_writable() const { return (flags & O_ACCMODE) != O_RDONLY; }
  void notify(std::uint32_t events);  // that may have begun

  int flags;
  std::vector<Watcher*> watchers;

 protected:
  static struct stat status_of_type(mode_t type);
  // Returns once one of `events`, an error or a hang-up is there. Fails with EAGAIN if it may not
  // wait, or at the deadline.
  void await(Thread& thread, std::uint32_t events, int message_flags, Instant deadline = io::never);
};

// A process's table of file descriptors.
class Descriptors {
 public:
  static constexpr int count_max = 4096;
  // The numbers from 3 up to this one are not given out. A stream that was opened before the fork
  // still has one of them, and must not write to a simulated file.
  static constexpr int first_given = 64;
  struct Entry {
    std::shared_ptr<Description> description;
    bool closes_on_exec = false;
  };

  // Returns the lowest free number from `least` on, which may be any. Of `flags`, only O_CLOEXEC
  // counts.
  int add(std::shared_ptr<Description> description, int flags, int least = 0);
  std::shared_ptr<Description> get_for_transfer(int number);  // refuses such a stream
  Entry& at(int number);                                      // or fails with EBADF
  std::shared_ptr<Description> get(int number) { return at(number).description; }
  template <class Kind>
  std::shared_ptr<Kind> get(int number, int error_if_other_kind) {
    auto found = std::dynamic_pointer_cast<Kind>(get(number));
    fail_if(found == nullptr, error_if_other_kind);
    return found;
  }

  std::map<int, Entry> entries;
};

}  // namespace perdure::posix
