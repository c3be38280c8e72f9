// A TCP connection of a guest: the buffers that a kernel would keep, and two fibers that move bytes
// between them and a simulated stream. Those go on after close(), and after the process has exited.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "engine/io/streams.h"
#include "sim/framework/world/host.h"
#include "sim/posix/kernel/description.h"

namespace perdure::posix {

class Connection : public std::enable_shared_from_this<Connection> {
 public:
  static constexpr std::size_t buffer_bytes = std::size_t{128} << 10;  // in each direction

  explicit Connection(sim::Shard& shard) : shard_(shard), changed_(shard.fibers()) {}

  void connect(const std::string& address);  // returns at once
  void adopt(std::unique_ptr<io::Stream> stream);
  void close(bool resets);
  bool has_space() const { return unsent.size() < buffer_bytes / 2; }
  void wake_fibers() { changed_.notify_all(); }  // after a change to the members below

  Description* socket = nullptr;  // null before accept() and after close()
  std::string peer;               // "10.0.0.2:7000"
  std::string received, unsent;
  bool is_established = false, is_broken = false;
  bool has_peer_finished = false, is_write_shut = false, is_read_shut = false;
  int error = 0;  // that no call has returned yet
  std::optional<Duration> keepalive;

 private:
  void establish(const std::string& address);
  void receive();
  void send();
  bool has_lost_peer() const;
  void fail_with(int code);
  void notify(std::uint32_t events);

  sim::Shard& shard_;
  std::unique_ptr<io::Stream> stream_;
  const sim::Host* peer_host_ = nullptr;
  std::uint32_t peer_incarnation_ = 0;
  bool is_closed_ = false;
  io::FiberId waiting_;  // for the connection, or for a reset after the end of the input
  io::Event changed_;
};

}  // namespace perdure::posix
