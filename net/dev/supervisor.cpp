#include "net/dev/supervisor.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <sstream>

#include "engine/base/check.h"
#include "net/processes/proc.h"
#include "net/trace/line_writer.h"

namespace perdure::net::dev {
namespace {

constexpr std::chrono::seconds grace_period{3};
constexpr std::size_t line_bytes_max = 64 << 10;
// `pkill perdure` must not end a supervisor before its command.
constexpr std::array ignored_signals = {SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGPIPE};

// The supervisor's own process. Its socket is its standard input.
class SupervisorProcess {
 public:
  SupervisorProcess(std::string command, const std::string& label)
      : command_(std::move(command)), prefix_(label + " | ") {
    std::array<int, 2> ends = {};
    const bool has_pipe = ::pipe2(ends.data(), O_CLOEXEC) == 0;
    CHECK(has_pipe);
    output_ = Fd(ends[0]);
    commands_output_ = Fd(ends[1]);
  }

  void run() {
    while (true) {
      std::array<pollfd, 2> waited = {{{STDIN_FILENO, POLLIN, 0}, {output_.get(), POLLIN, 0}}};
      ::poll(waited.data(), waited.size(), shell_ == 0 ? -1 : 100);
      if (waited[0].revents != 0 && !start_as_requested()) return end_descendants();
      copy_output(0);
      // A command that succeeds may have left its server running in the background.
      if (shell_ == 0 || (reap() && status_ == 0)) continue;
      end_descendants();
      ::send(STDIN_FILENO, &status_, sizeof status_, MSG_NOSIGNAL);
      shell_ = status_ = 0;
    }
  }

 private:
  // Returns false if the socket is closed.
  bool start_as_requested() {
    const ssize_t size = ::recv(STDIN_FILENO, buffer_.data(), buffer_.size(), 0);
    if (size <= 0) return false;
    std::istringstream entries(buffer_.substr(0, static_cast<std::size_t>(size)));
    for (std::string name, value;
         std::getline(entries, name, '=') && std::getline(entries, value, '\0');)
      ::setenv(name.c_str(), value.c_str(), 1);
    end_descendants();
    shell_ = ::fork();
    status_ = shell_ < 0 ? W_EXITCODE(126, 0) : 0;
    if (shell_ != 0) return true;
    ::setpgid(0, 0);
    for (const int signal : ignored_signals) ::signal(signal, SIG_DFL);
    ::dup2(::open("/dev/null", O_RDONLY | O_CLOEXEC), STDIN_FILENO);
    ::dup2(commands_output_.get(), STDOUT_FILENO);
    ::dup2(commands_output_.get(), STDERR_FILENO);
    ::execl("/bin/sh", "sh", "-c", command_.c_str(), nullptr);
    ::_exit(127);
  }

  // Returns whether a descendant remains.
  bool reap() {
    int status = 0;
    pid_t ended = 0;
    while ((ended = ::waitpid(-1, &status, WNOHANG)) > 0) {
      if (ended == shell_) status_ = status;
    }
    return ended == 0;
  }

  void end_descendants() {
    const auto signal_all = [](int signal) {
      for (const pid_t pid : descendants_of(::getpid())) ::kill(pid, signal);
    };
    signal_all(SIGTERM);
    const auto began = std::chrono::steady_clock::now();
    while (reap()) {
      const auto waited = std::chrono::steady_clock::now() - began;
      if (waited > 10 * grace_period) {  // It may be another user's, as after sudo.
        writer_.write(prefix_ + "perdure: cannot end every process of this command\n");
        return;
      }
      if (waited > grace_period) signal_all(SIGKILL);
      copy_output(10);
    }
    while (copy_output(0)) {
    }
    if (!line_.empty()) end_line();
  }

  // Returns whether there was any.
  bool copy_output(int timeout_ms) {
    pollfd waited = {output_.get(), POLLIN, 0};
    if (::poll(&waited, 1, timeout_ms) <= 0) return false;
    const ssize_t size = ::read(output_.get(), buffer_.data(), buffer_.size());
    if (size <= 0) return false;
    for (const char c : std::string_view(buffer_).substr(0, static_cast<std::size_t>(size))) {
      if (c != '\n') line_ += c;
      if (c == '\n' || line_.size() >= line_bytes_max) end_line();
    }
    return true;
  }

  void end_line() {
    // File watchers clear the terminal with these, which would erase the other lines.
    for (const std::string_view clear : {"\033c", "\033[2J", "\033[3J", "\033[H"}) {
      if (const std::size_t at = line_.find(clear); at != std::string::npos)
        line_.erase(at, clear.size());
    }
    writer_.write(prefix_ + line_ + "\n");
    line_.clear();
  }

  const std::string command_, prefix_;
  LineWriter writer_{STDERR_FILENO};
  Fd output_, commands_output_;  // the ends of one pipe
  std::string buffer_ = std::string(line_bytes_max, '\0');
  std::string line_;
  pid_t shell_ = 0;  // 0 while the command is not running
  int status_ = 0;
};

}  // namespace

Result<std::unique_ptr<Supervisor>> Supervisor::create(const std::string& command,
                                                       const std::string& label) {
  const auto failure = [] {
    return fail(Code::failed, std::string("cannot start a process: ") + std::strerror(errno));
  };
  std::array<int, 2> ends = {};
  if (::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends.data()) != 0) return failure();
  Fd ours(ends[0]);
  const Fd theirs(ends[1]);
  const pid_t pid = ::fork();
  if (pid < 0) return failure();
  if (pid > 0) return std::make_unique<Supervisor>(pid, std::move(ours));

  ::setsid();
  ::prctl(PR_SET_CHILD_SUBREAPER, 1);
  ::prctl(PR_SET_NAME, "dev-supervisor");
  for (const int signal : ignored_signals) ::signal(signal, SIG_IGN);
  ::signal(SIGCHLD, SIG_DFL);
  ::dup2(theirs.get(), STDIN_FILENO);
  ::closefrom(STDERR_FILENO + 1);
  SupervisorProcess(command, label).run();
  ::_exit(0);
}

Supervisor::~Supervisor() {
  stop();
  ::waitpid(pid_, nullptr, 0);
}

void Supervisor::start(const std::vector<std::string>& variables) {
  std::string request;
  for (const std::string& entry : variables) request += entry + '\0';
  request += '\0';  // An empty message would look like the end.
  ::send(socket_.get(), request.data(), request.size(), MSG_NOSIGNAL);
}

std::optional<int> Supervisor::take_exit_status() {
  int status = 0;
  if (::recv(socket_.get(), &status, sizeof status, MSG_DONTWAIT) <= 0) return std::nullopt;
  return status;
}

void Supervisor::stop() { ::shutdown(socket_.get(), SHUT_WR); }

}  // namespace perdure::net::dev
