// Runs a shell command, and ends everything that it has started, however this process ends.
//
//     perdure dev ══ socket ══ supervisor ── sh -c COMMAND ── ...
//
// The supervisor is a process in its own session, and adopts the command's orphans. So even a
// daemon stays its descendant. When the socket closes, it sends SIGTERM to all of them, and SIGKILL
// three seconds later. It also copies their output to standard error, with a label on each line.
#pragma once

#include <sys/types.h>

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "engine/base/result.h"
#include "net/loop/fd.h"

namespace perdure::net::dev {

class Supervisor {
 public:
  // Precondition: the process has one thread. Error: failed.
  static Result<std::unique_ptr<Supervisor>> create(const std::string& command,
                                                    const std::string& label);
  Supervisor(pid_t pid, Fd socket) : pid_(pid), socket_(std::move(socket)) {}
  ~Supervisor();  // waits until all processes have ended
  Supervisor(const Supervisor&) = delete;
  Supervisor& operator=(const Supervisor&) = delete;

  // Starts or restarts the command, with these entries (NAME=VALUE) added to its environment.
  void start(const std::vector<std::string>& variables);
  // Returns the command's wait status once, after it and all that it started have ended.
  std::optional<int> take_exit_status();
  // Does not wait. Any thread may call it.
  void stop();

  pid_t pid() const { return pid_; }

 private:
  const pid_t pid_;
  const Fd socket_;
};

}  // namespace perdure::net::dev
