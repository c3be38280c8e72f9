#include "sim/posix/kernel/sockets.h"

#include <sys/socket.h>

#include <csignal>

#include "sim/posix/kernel/calls.h"

namespace perdure::posix {

Instant Socket::deadline_by(const Thread& thread, int timeout_option) const {
  const auto timeout = option<timeval>(SOL_SOCKET, timeout_option);
  const Duration span =
      duration_of({.tv_sec = std::max(timeout.tv_sec, 0L), .tv_nsec = timeout.tv_usec * 1000});
  return span == Duration() ? io::never : thread.machine.world.fibers.now() + span;
}

std::string take_bytes(std::string& buffer, std::size_t bytes_max, int message_flags) {
  std::string bytes = buffer.substr(0, bytes_max);
  if ((message_flags & MSG_PEEK) == 0) buffer.erase(0, bytes.size());
  return bytes;
}

void break_pipe(Thread& thread, int message_flags) {
  const bool is_blocked = (thread.state.signal_mask >> (SIGPIPE - 1) & 1) != 0;
  const bool has_default_action = thread.process.signal_actions[SIGPIPE][0] == 0;
  if (has_default_action && !is_blocked && (message_flags & MSG_NOSIGNAL) == 0) {
    thread.fail("signal", "SIGPIPE kills the process, because the other end is closed",
                "ignore SIGPIPE, or send with MSG_NOSIGNAL\n");
  }
  throw CallFailed{EPIPE};
}

}  // namespace perdure::posix
