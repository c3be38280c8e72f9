// What TCP sockets and the ends of a socketpair() have in common.
#pragma once

#include <map>
#include <string>
#include <utility>

#include "sim/posix/kernel/description.h"

namespace perdure::posix {

class Socket : public Description {
 public:
  using Description::Description;

  struct stat status() const override { return status_of_type(S_IFSOCK); }
  virtual void shut_down(bool reading, bool writing) = 0;
  // The bytes of a sockaddr.
  virtual std::string own_address() const = 0;
  virtual std::string peer_address() const = 0;
  virtual int take_error() { return 0; }

  template <class T>
  T option(int level, int name) const {
    T value = {};
    if (const auto found = options.find({level, name}); found != options.end())
      found->second.copy(reinterpret_cast<char*>(&value), sizeof value);
    return value;
  }

  std::map<std::pair<int, int>, std::string> options;  // by level and name

 protected:
  Instant deadline_by(const Thread& thread, int timeout_option) const;
};

// Removes up to so many bytes from the front, unless the flags have MSG_PEEK.
std::string take_bytes(std::string& buffer, std::size_t bytes_max, int message_flags);
// Fails the call with EPIPE, or the run if SIGPIPE would kill the process.
[[noreturn]] void break_pipe(Thread& thread, int message_flags);

}  // namespace perdure::posix
