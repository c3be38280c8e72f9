// sim/tools/service_test/process.h
//
// The process behind --run: a shell command in its own process group, with PORT in its environment.
// The whole group ends with this object, and also if perdure-sim is interrupted or killed.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/result.h"
#include "net/loop/fd.h"

namespace perdure::sim::service_test {

class Process {
 public:
  using Variables = std::map<std::string, std::string>;

  // Without `show_output`, what the command prints is kept for last_output(). Error: failed.
  static Result<std::unique_ptr<Process>> start(const std::string& command, std::uint16_t port,
                                                bool show_output, const Variables& variables = {});
  ~Process();
  Process(const Process&) = delete;
  Process& operator=(const Process&) = delete;

  // "exited with code 1", once the command and all that it started have ended.
  std::optional<std::string> ending();
  // The last lines, each indented and preceded by a newline.
  std::string last_output() const;
  // "host:port" of the TCP sockets on which the group listens. A program may ignore PORT.
  std::vector<std::string> listening_addresses() const;
  // Whether the member that listens on `port` has mapped a file whose name contains `name`.
  bool listener_maps(std::uint16_t port, std::string_view name) const;

 private:
  Process() = default;

  pid_t group_ = 0, guard_ = 0;
  std::optional<int> status_;  // of the command, once it has been reaped
  net::Fd output_;
  net::Fd lifeline_;  // The guard process kills the group when this pipe closes.
};

// A free loopback port that no other call gets while this process lives. Error: failed.
Result<std::uint16_t> free_port();

// The last `bytes_max` bytes of an open file.
std::string read_tail(int fd, std::size_t bytes_max);

}  // namespace perdure::sim::service_test
