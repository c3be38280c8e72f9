#include "net/trace/line_writer.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <climits>

#include "net/loop/fd.h"

namespace perdure::net {
namespace {

bool becomes_writable(int fd, int timeout_ms) {
  pollfd wanted = {.fd = fd, .events = POLLOUT, .revents = 0};
  return ::poll(&wanted, 1, timeout_ms) > 0;
}

}  // namespace

LineWriter::LineWriter(int fd) : fd_(fd), kind_(prepare(fd)) {}

LineWriter::~LineWriter() { flush(); }

LineWriter::Kind LineWriter::prepare(int fd) {
  struct stat facts = {};
  if (::fstat(fd, &facts) != 0 || S_ISREG(facts.st_mode)) return Kind::never_blocks;
  if (S_ISSOCK(facts.st_mode)) return Kind::socket;
  // O_NONBLOCK on the inherited descriptor would also affect the shell and its other children.
  const std::string path = "/proc/self/fd/" + std::to_string(fd);
  const Fd own(::open(path.c_str(), O_WRONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC));
  return own.open() && ::dup2(own.get(), fd) == fd ? Kind::never_blocks : Kind::may_block;
}

// Removes from `bytes` what the descriptor takes now. Returns false after a lasting error.
bool LineWriter::write_some(std::string_view& bytes) const {
  while (!bytes.empty()) {
    if (kind_ == Kind::may_block && !becomes_writable(fd_, 0)) return true;
    // A pipe that is writable takes PIPE_BUF bytes without blocking.
    const std::size_t size =
        kind_ == Kind::may_block ? std::min<std::size_t>(bytes.size(), PIPE_BUF) : bytes.size();
    const ::ssize_t count = kind_ == Kind::socket
                                ? ::send(fd_, bytes.data(), size, MSG_DONTWAIT | MSG_NOSIGNAL)
                                : ::write(fd_, bytes.data(), size);
    if (count <= 0) return count < 0 && (errno == EAGAIN || errno == EINTR);
    bytes.remove_prefix(static_cast<std::size_t>(count));
  }
  return true;
}

bool LineWriter::write(std::string_view line, std::size_t backlog_bytes) {
  const std::scoped_lock lock(mutex_);
  if (backlog_.empty()) {
    if (!write_some(line)) return false;
    if (line.empty()) return true;
  } else if (backlog_.size() + line.size() > backlog_bytes) {
    return false;
  }
  backlog_.append(line);
  if (!thread_.joinable()) {
    thread_ = std::jthread([this](const std::stop_token& stop) { write_backlog(stop); });
  }
  changed_.notify_all();
  return true;
}

void LineWriter::write_backlog(const std::stop_token& stop) {
  constexpr int poll_timeout_ms = 100;  // how soon the thread notices `stop`
  std::unique_lock lock(mutex_);
  while (changed_.wait(lock, stop, [this] { return !backlog_.empty(); }) &&
         !stop.stop_requested()) {
    lock.unlock();
    becomes_writable(fd_, poll_timeout_ms);
    lock.lock();
    std::string_view rest = backlog_;
    if (!write_some(rest)) rest = {};
    backlog_.erase(0, backlog_.size() - rest.size());
    changed_.notify_all();
  }
}

void LineWriter::flush() {
  std::unique_lock lock(mutex_);
  changed_.wait_for(lock, flush_timeout, [this] { return backlog_.empty(); });
}

}  // namespace perdure::net
