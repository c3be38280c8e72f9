#include "sim/posix/kernel/pipes.h"

#include <sys/socket.h>

#include <climits>

#include "sim/posix/kernel/sockets.h"
#include "sim/posix/kernel/thread.h"

namespace perdure::posix {
namespace {

constexpr std::size_t pipe_bytes = std::size_t{64} << 10;

// One direction. An end that is closed or shut down is null.
struct Channel {
  std::string bytes;
  Description* reader = nullptr;
  Description* writer = nullptr;

  bool has_space() const { return bytes.size() + PIPE_BUF <= pipe_bytes; }
  std::string read(std::size_t bytes_max, int message_flags) {
    const bool was_full = !has_space();
    std::string taken = take_bytes(bytes, bytes_max, message_flags);
    if (writer != nullptr && was_full) writer->notify(POLLOUT);
    return taken;
  }
  // `await_space` waits until there is space, or until the reader is gone.
  template <class AwaitSpace>
  std::size_t write(Thread& thread, std::string_view data, int message_flags,
                    const AwaitSpace& await_space) {
    std::size_t written = 0;
    do {
      try {
        if (reader != nullptr && writer != nullptr && data.size() > pipe_bytes - bytes.size())
          await_space();
      } catch (const CallFailed&) {
        if (written == 0) throw;
        break;
      }
      if (reader == nullptr || writer == nullptr) break_pipe(thread, message_flags);
      const std::string_view part = data.substr(0, pipe_bytes - bytes.size());
      bytes += part;
      written += part.size();
      data.remove_prefix(part.size());
      if (!part.empty()) reader->notify(POLLIN);
    } while (!data.empty());
    return written;
  }
};

class PipeEnd final : public Description {
 public:
  PipeEnd(int open_flags, std::shared_ptr<Channel> channel)
      : Description(open_flags), channel_(std::move(channel)) {
    (is_readable() ? channel_->reader : channel_->writer) = this;
  }
  ~PipeEnd() override {
    (is_readable() ? channel_->reader : channel_->writer) = nullptr;
    if (Description* const other = is_readable() ? channel_->writer : channel_->reader)
      other->notify(POLLHUP);
  }

  std::string read(Thread& thread, std::size_t bytes_max, int /*message_flags*/) override {
    if (bytes_max > 0) await(thread, POLLIN, 0);
    return channel_->read(bytes_max, 0);
  }
  std::size_t write(Thread& thread, std::string_view bytes, int /*message_flags*/) override {
    return bytes.empty() ? 0
                         : channel_->write(thread, bytes, 0, [&] { await(thread, POLLOUT, 0); });
  }
  std::uint32_t readiness() const override {
    if (is_readable())
      return (channel_->bytes.empty() ? 0 : POLLIN) | (channel_->writer == nullptr ? POLLHUP : 0);
    return (channel_->has_space() ? POLLOUT : 0) | (channel_->reader == nullptr ? POLLERR : 0);
  }
  std::size_t unread_bytes() const override { return channel_->bytes.size(); }
  struct stat status() const override { return status_of_type(S_IFIFO); }

 private:
  const std::shared_ptr<Channel> channel_;
};

class PairedSocket final : public Socket {
 public:
  PairedSocket(int open_flags, std::shared_ptr<Channel> in, std::shared_ptr<Channel> out)
      : Socket(open_flags), in_(std::move(in)), out_(std::move(out)) {
    in_->reader = out_->writer = this;
  }
  ~PairedSocket() override {
    if (peer != nullptr) {
      peer->peer = nullptr;
      if (!in_->bytes.empty()) peer->error_ = ECONNRESET;
    }
    in_->bytes.clear();
    shut_down(true, true);
  }

  std::string read(Thread& thread, std::size_t bytes_max, int message_flags) override {
    if (bytes_max > 0) await(thread, POLLIN, message_flags, deadline_by(thread, SO_RCVTIMEO));
    const int error = in_->bytes.empty() && bytes_max > 0 ? take_error() : 0;
    fail_if(error != 0, error);
    return in_->read(bytes_max, message_flags);
  }
  std::size_t write(Thread& thread, std::string_view bytes, int message_flags) override {
    const Instant deadline = deadline_by(thread, SO_SNDTIMEO);
    return out_->write(thread, bytes, message_flags,
                       [&] { await(thread, POLLOUT, message_flags, deadline); });
  }
  std::uint32_t readiness() const override {
    const bool has_input = in_->reader != nullptr && in_->writer != nullptr;
    const bool has_output = out_->reader != nullptr && out_->writer != nullptr;
    return (in_->bytes.empty() ? 0 : POLLIN) | (has_input ? 0 : POLLIN | POLLRDHUP) |
           (out_->has_space() || !has_output ? POLLOUT : 0) |
           (has_input || has_output ? 0 : POLLHUP) | (error_ != 0 ? POLLERR : 0);
  }
  int take_error() override { return std::exchange(error_, 0); }
  std::size_t unread_bytes() const override { return in_->bytes.size(); }
  void shut_down(bool reading, bool writing) override {
    if (reading) in_->reader = nullptr;
    if (writing) out_->writer = nullptr;
    notify(POLLHUP);
    if (peer != nullptr) peer->notify(POLLHUP);
  }
  std::string own_address() const override { return {char{AF_UNIX}, '\0'}; }
  std::string peer_address() const override { return own_address(); }

  PairedSocket* peer = nullptr;

 private:
  const std::shared_ptr<Channel> in_, out_;
  int error_ = 0;
};

}  // namespace

DescriptionPair make_pipe(int flags) {
  const auto channel = std::make_shared<Channel>();
  return {std::make_shared<PipeEnd>(flags | O_RDONLY, channel),
          std::make_shared<PipeEnd>(flags | O_WRONLY, channel)};
}

DescriptionPair make_socket_pair(int flags) {
  const auto there = std::make_shared<Channel>();
  const auto back = std::make_shared<Channel>();
  const auto first = std::make_shared<PairedSocket>(flags | O_RDWR, back, there);
  const auto second = std::make_shared<PairedSocket>(flags | O_RDWR, there, back);
  first->peer = second.get();
  second->peer = first.get();
  return {first, second};
}

}  // namespace perdure::posix
