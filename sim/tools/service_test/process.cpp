#include "sim/tools/service_test/process.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <iostream>
#include <sstream>
#include <thread>
#include <utility>

#include "net/processes/free_port.h"
#include "net/processes/proc.h"
#include "sim/tools/service_test/text.h"

namespace perdure::sim::service_test {
namespace {

std::unexpected<Error> system_failure(std::string_view what) {
  return fail(Code::failed, fmt::format("cannot {}: {}", what, std::strerror(errno)));
}

struct Pipe {
  net::Fd read_end, write_end;
};

Result<Pipe> open_pipe() {
  std::array<int, 2> ends = {};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0) return system_failure("open a pipe");
  return Pipe{.read_end = net::Fd(ends[0]), .write_end = net::Fd(ends[1])};
}

// False if the pipe was closed instead.
bool read_byte(int fd) {
  char byte = 0;
  while (true) {
    const ssize_t count = ::read(fd, &byte, 1);
    if (count >= 0 || errno != EINTR) return count == 1;
  }
}

[[noreturn]] void become_command(const std::string& command, std::uint16_t port, int output) {
  ::setpgid(0, 0);
  ::signal(SIGPIPE, SIG_DFL);
  ::setenv("PORT", std::to_string(port).c_str(), 1);
  const net::Fd nothing(::open("/dev/null", O_RDONLY | O_CLOEXEC));
  ::dup2(nothing.get(), STDIN_FILENO);
  ::dup2(output, STDOUT_FILENO);
  ::dup2(output, STDERR_FILENO);
  ::execl("/bin/sh", "sh", "-c", command.c_str(), nullptr);
  ::_exit(127);
}

[[noreturn]] void become_guard(int lifeline, pid_t group) {
  ::setpgid(0, 0);  // so that Ctrl-C does not reach it
  ::dup2(lifeline, STDIN_FILENO);
  ::closefrom(STDOUT_FILENO);
  read_byte(STDIN_FILENO);
  if (::kill(-group, SIGTERM) == 0) {
    ::sleep(1);
    ::kill(-group, SIGKILL);
  }
  ::_exit(0);
}

std::vector<net::ListeningSocket> listeners_of(pid_t group) {
  std::vector<net::ListeningSocket> sockets =
      net::listening_sockets_of(net::members_of_group(group));
  const auto shared = std::ranges::unique(sockets, {}, &net::ListeningSocket::socket);
  sockets.erase(shared.begin(), shared.end());
  return sockets;
}

}  // namespace

Result<std::unique_ptr<Process>> Process::start(const std::string& command, std::uint16_t port,
                                                bool show_output, const Variables& variables) {
  ::prctl(PR_SET_CHILD_SUBREAPER, 1);  // so that ending() can reap what the shell leaves behind
  std::unique_ptr<Process> process(new Process());
  process->output_ = net::Fd(::memfd_create("endpoint", MFD_CLOEXEC));
  if (!process->output_.open()) return system_failure("open a file for the command's output");
  TRY(lifeline, open_pipe());
  TRY(guarded, open_pipe());
  process->lifeline_ = std::move(lifeline.write_end);
  std::cout.flush();
  process->group_ = ::fork();
  if (process->group_ < 0) return system_failure("start a process");
  if (process->group_ == 0) {
    // Nothing would end a command that started before its guard, if the simulator were killed now.
    guarded.write_end.close();
    if (!read_byte(guarded.read_end.get())) ::_exit(127);
    for (const auto& [name, value] : variables) ::setenv(name.c_str(), value.c_str(), 1);
    become_command(command, port, show_output ? STDERR_FILENO : process->output_.get());
  }
  ::setpgid(process->group_, process->group_);  // the child may not have done it yet
  process->guard_ = ::fork();
  if (process->guard_ < 0) return system_failure("start a process");
  if (process->guard_ == 0) become_guard(lifeline.read_end.get(), process->group_);
  ::setpgid(process->guard_, process->guard_);
  if (::write(guarded.write_end.get(), "!", 1) != 1) return system_failure("start a process");
  return process;
}

Process::~Process() {
  for (const int signal : {SIGTERM, SIGKILL}) {
    if (group_ <= 0 || ending()) break;
    ::kill(-group_, signal);
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(3);
    while (!ending() && std::chrono::steady_clock::now() < deadline) {
      std::this_thread::sleep_for(std::chrono::milliseconds(2));
    }
  }
  if (guard_ <= 0) return;
  ::kill(guard_, SIGKILL);
  ::waitpid(guard_, nullptr, 0);
}

std::optional<std::string> Process::ending() {
  int status = 0;
  pid_t reaped = 0;
  while ((reaped = ::waitpid(-group_, &status, WNOHANG)) > 0) {
    if (reaped == group_) status_ = status;
  }
  if (reaped == 0 || !status_) return std::nullopt;
  if (WIFSIGNALED(*status_)) return fmt::format("was killed by signal {}", WTERMSIG(*status_));
  return fmt::format("exited with code {}", WEXITSTATUS(*status_));
}

std::string Process::last_output() const {
  constexpr std::size_t lines_max = 15;
  std::istringstream tail(read_tail(output_.get(), 8192));
  std::vector<std::string> lines;
  for (std::string line; std::getline(tail, line);) {
    if (!line.empty()) lines.push_back(printable(line, 200));
  }
  std::string text;
  for (std::size_t i = lines.size() - std::min(lines.size(), lines_max); i < lines.size(); ++i) {
    text += "\n  | " + lines[i];
  }
  return text;
}

std::vector<std::string> Process::listening_addresses() const {
  std::vector<std::string> addresses;
  for (const net::ListeningSocket& listener : listeners_of(group_))
    addresses.push_back(listener.address);
  return addresses;
}

bool Process::listener_maps(std::uint16_t port, std::string_view name) const {
  for (const net::ListeningSocket& listener : listeners_of(group_)) {
    if (listener.port != port) continue;
    std::ifstream maps(fmt::format("/proc/{}/maps", listener.pid));
    for (std::string line; std::getline(maps, line);) {
      if (line.contains(name)) return true;
    }
  }
  return false;
}

Result<std::uint16_t> free_port() { return net::free_port(); }

std::string read_tail(int fd, std::size_t bytes_max) {
  const auto size = static_cast<std::size_t>(std::max<off_t>(::lseek(fd, 0, SEEK_END), 0));
  std::string tail(std::min(size, bytes_max), '\0');
  for (std::size_t done = 0; done < tail.size();) {
    const ssize_t count = ::pread(fd, tail.data() + done, tail.size() - done,
                                  static_cast<off_t>(size - tail.size() + done));
    if (count <= 0) return tail.substr(0, done);
    done += static_cast<std::size_t>(count);
  }
  return tail;
}

}  // namespace perdure::sim::service_test
