// A TCP socket over IPv4.
#pragma once

#include <netinet/in.h>

#include <deque>
#include <memory>

#include "sim/posix/kernel/connection.h"
#include "sim/posix/kernel/machine.h"
#include "sim/posix/kernel/sockets.h"

namespace perdure::posix {

class TcpSocket final : public Socket {
 public:
  TcpSocket(Machine& machine, int open_flags) : Socket(open_flags | O_RDWR), machine_(machine) {}
  ~TcpSocket() override;

  void bind(sockaddr_in address);
  void listen(Thread& thread);
  std::shared_ptr<TcpSocket> accept(Thread& thread, int open_flags);
  void connect(Thread& thread, const sockaddr_in& address);
  void apply_options();
  bool is_listening() const { return listening_ != nullptr; }

  std::string read(Thread& thread, std::size_t bytes_max, int message_flags) override;
  std::size_t write(Thread& thread, std::string_view bytes, int message_flags) override;
  std::uint32_t readiness() const override;
  std::size_t unread_bytes() const override;
  void shut_down(bool reading, bool writing) override;
  std::string own_address() const override;
  std::string peer_address() const override;
  int take_error() override;
  std::string first_peer_address() const;  // also after a reset, as accept() returns it

 private:
  // Its fiber accepts connections before the guest asks for them.
  struct Listening {
    TcpSocket* socket = nullptr;  // null once it is closed
    io::FiberId fiber;
    std::deque<std::shared_ptr<Connection>> accepted;
  };

  void attach(std::shared_ptr<Connection> connection);
  void stop_listening();
  void throw_pending_error();

  Machine& machine_;
  sockaddr_in address_ = {.sin_family = AF_INET};
  bool owns_port_ = false, has_reported_connection_ = false;
  std::shared_ptr<Listening> listening_;
  std::shared_ptr<Connection> connection_;
};

}  // namespace perdure::posix
