#include "sim/tools/service_test/process.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <netinet/in.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <sstream>
#include <thread>
#include <utility>

#include "engine/base/number.h"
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

// As /proc/PID/fd shows them: "socket:[4711]", with a member that has it open.
std::map<std::string, pid_t> open_files_of(pid_t group) {
  namespace fs = std::filesystem;
  std::map<std::string, pid_t> files;
  std::error_code ignored;  // processes come and go meanwhile
  for (fs::directory_iterator process("/proc", ignored), end; process != end;
       process.increment(ignored)) {
    const auto pid = number_in<pid_t>(process->path().filename().string());
    if (!pid || ::getpgid(*pid) != group) continue;
    for (fs::directory_iterator fd(process->path() / "fd", ignored); fd != end;
         fd.increment(ignored)) {
      files.emplace(fs::read_symlink(fd->path(), ignored).string(), *pid);
    }
  }
  // A child has this process's own sockets until it executes the command.
  for (fs::directory_iterator fd("/proc/self/fd", ignored), end; fd != end; fd.increment(ignored)) {
    files.erase(fs::read_symlink(fd->path(), ignored).string());
  }
  return files;
}

// /proc/net/tcp prints an address as 32-bit words in hexadecimal, then a colon and the port.
std::string address_of_socket(const std::string& local) {
  const std::size_t colon = local.find(':');
  std::array<std::uint32_t, 4> words = {};
  for (std::size_t i = 0; i < words.size() && i * 8 < colon; ++i) {
    words[i] = static_cast<std::uint32_t>(std::stoul(local.substr(i * 8, 8), nullptr, 16));
  }
  const unsigned long port = std::stoul(local.substr(colon + 1), nullptr, 16);
  const bool v6 = colon > 8;
  if (std::ranges::count(words, 0u) == 4) {
    return fmt::format("{}:{}", v6 ? "localhost" : "127.0.0.1", port);
  }
  std::array<char, INET6_ADDRSTRLEN> host = {};
  ::inet_ntop(v6 ? AF_INET6 : AF_INET, words.data(), host.data(), host.size());
  return v6 ? fmt::format("[{}]:{}", host.data(), port) : fmt::format("{}:{}", host.data(), port);
}

struct Listener {
  std::string address;
  pid_t pid = 0;
};

std::vector<Listener> listeners_of(pid_t group) {
  constexpr std::size_t local_column = 1, state_column = 3, inode_column = 9;
  constexpr std::string_view listening = "0A";
  const auto files = open_files_of(group);
  std::vector<Listener> listeners;
  for (const char* const table : {"/proc/net/tcp", "/proc/net/tcp6"}) {
    std::ifstream sockets(table);
    for (std::string line; std::getline(sockets, line);) {
      std::istringstream words(line);
      std::array<std::string, inode_column + 1> columns;
      for (std::string& column : columns) words >> column;
      if (columns[state_column] != listening) continue;
      const auto file = files.find("socket:[" + columns[inode_column] + "]");
      if (file == files.end()) continue;
      listeners.push_back({address_of_socket(columns[local_column]), file->second});
    }
  }
  return listeners;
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
  for (const Listener& listener : listeners_of(group_)) addresses.push_back(listener.address);
  return addresses;
}

bool Process::listener_maps(std::uint16_t port, std::string_view name) const {
  for (const Listener& listener : listeners_of(group_)) {
    if (!listener.address.ends_with(fmt::format(":{}", port))) continue;
    std::ifstream maps(fmt::format("/proc/{}/maps", listener.pid));
    for (std::string line; std::getline(maps, line);) {
      if (line.contains(name)) return true;
    }
  }
  return false;
}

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
