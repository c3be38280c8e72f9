#include "sim/posix/kernel/tcp.h"

#include <arpa/inet.h>
#include <fmt/format.h>
#include <netinet/tcp.h>

#include "sim/posix/kernel/thread.h"

namespace perdure::posix {
namespace {

constexpr std::uint16_t first_chosen_port = 32'768, chosen_ports = 7'000;

bool is_loopback(in_addr address) { return ntohl(address.s_addr) >> 24 == IN_LOOPBACKNET; }

in_addr parse_ip(const std::string& text) { return {.s_addr = ::inet_addr(text.c_str())}; }

std::string bytes_of(const sockaddr_in& address) {
  return {reinterpret_cast<const char*>(&address), sizeof address};
}

sockaddr_in parse_address(const std::string& text) {
  const std::size_t colon = text.find(':');
  return {.sin_family = AF_INET,
          .sin_port = htons(static_cast<std::uint16_t>(std::stoi(text.substr(colon + 1)))),
          .sin_addr = parse_ip(text.substr(0, colon))};
}

}  // namespace

TcpSocket::~TcpSocket() {
  stop_listening();
  if (owns_port_) machine_.bound_ports.erase(ntohs(address_.sin_port));
  const auto lingers = option<linger>(SOL_SOCKET, SO_LINGER);
  if (connection_) connection_->close(lingers.l_onoff != 0 && lingers.l_linger == 0);
}

void TcpSocket::stop_listening() {
  const std::shared_ptr<Listening> listening = std::move(listening_);
  if (!listening) return;
  listening->socket = nullptr;
  machine_.world.fibers.cancel(listening->fiber);
  for (const auto& connection : listening->accepted) connection->close(/*resets=*/true);
}

void TcpSocket::bind(sockaddr_in address) {
  const bool is_own = address.sin_addr.s_addr == INADDR_ANY || is_loopback(address.sin_addr) ||
                      address.sin_addr.s_addr == parse_ip(machine_.host.ip()).s_addr;
  fail_if(!is_own, EADDRNOTAVAIL);
  fail_if(address_.sin_port != 0, EINVAL);
  std::uint16_t port = ntohs(address.sin_port);
  fail_if(machine_.bound_ports.contains(port), EADDRINUSE);
  for (int tries = 0; port == 0 || machine_.bound_ports.contains(port); ++tries) {
    fail_if(tries == chosen_ports, EADDRINUSE);
    machine_.last_port = static_cast<std::uint16_t>((machine_.last_port + 1) % chosen_ports);
    port = static_cast<std::uint16_t>(first_chosen_port + machine_.last_port);
  }
  machine_.bound_ports.insert(port);
  owns_port_ = true;
  address_ = {.sin_family = AF_INET, .sin_port = htons(port), .sin_addr = address.sin_addr};
}

void TcpSocket::listen(Thread& thread) {
  fail_if(connection_ != nullptr, EINVAL);
  if (listening_) return;
  if (!owns_port_) bind({});
  const std::string address = fmt::format("0.0.0.0:{}", ntohs(address_.sin_port));
  auto listener = machine_.world.streams.listen(address);
  if (!listener) {  // The fiber of a closed socket may not have ended yet.
    thread.sleep_until(machine_.world.fibers.now() + Duration(1));
    listener = machine_.world.streams.listen(address);
  }
  fail_if(!listener, EADDRINUSE);
  listening_ = std::make_shared<Listening>(Listening{.socket = this});
  machine_.shard.spawn_root("tcp.accept", [&shard = machine_.shard, state = listening_,
                                           port = std::move(*listener)] {
    state->fiber = shard.fibers().self();
    while (state->socket != nullptr) {
      auto stream = port->accept(io::never);
      if (!stream || state->socket == nullptr) return;
      const bool is_remote = !is_loopback(parse_address((*stream)->peer()).sin_addr);
      if (is_remote && is_loopback(state->socket->address_.sin_addr)) continue;
      state->accepted.emplace_back(std::make_shared<Connection>(shard))->adopt(std::move(*stream));
      state->socket->notify(POLLIN);
    }
  });
}

std::shared_ptr<TcpSocket> TcpSocket::accept(Thread& thread, int open_flags) {
  if (listening_) await(thread, POLLIN, 0, deadline_by(thread, SO_RCVTIMEO));
  fail_if(!listening_, EINVAL);
  const auto socket = std::make_shared<TcpSocket>(machine_, open_flags);
  socket->options = options;
  socket->address_ = address_;
  socket->has_reported_connection_ = true;
  socket->attach(std::move(listening_->accepted.front()));
  listening_->accepted.pop_front();
  return socket;
}

void TcpSocket::attach(std::shared_ptr<Connection> connection) {
  connection_ = std::move(connection);
  connection_->socket = this;
  const bool is_local = is_loopback(parse_address(connection_->peer).sin_addr);
  address_.sin_addr = parse_ip(is_local ? "127.0.0.1" : machine_.host.ip());
  apply_options();
}

void TcpSocket::apply_options() {
  if (!connection_) return;
  const int idle = option<int>(IPPROTO_TCP, TCP_KEEPIDLE);
  connection_->keepalive.reset();
  if (option<int>(SOL_SOCKET, SO_KEEPALIVE) != 0)
    connection_->keepalive = std::chrono::seconds(idle > 0 ? idle : 7200);
  connection_->wake_fibers();
}

void TcpSocket::connect(Thread& thread, const sockaddr_in& address) {
  fail_if(listening_ || has_reported_connection_, EISCONN);
  const bool is_first_call = !connection_;
  if (is_first_call) {
    if (!owns_port_) bind({});
    const bool is_local = is_loopback(address.sin_addr) || address.sin_addr.s_addr == INADDR_ANY;
    const auto connection = std::make_shared<Connection>(machine_.shard);
    connection->connect(fmt::format("{}:{}", is_local ? "127.0.0.1" : ::inet_ntoa(address.sin_addr),
                                    ntohs(address.sin_port)));
    attach(connection);
  }
  try {
    await(thread, POLLOUT, 0, deadline_by(thread, SO_SNDTIMEO));
  } catch (const CallFailed&) {
    throw CallFailed{is_first_call ? EINPROGRESS : EALREADY};
  }
  has_reported_connection_ = connection_ && connection_->is_established;
  if (has_reported_connection_) return;
  const int error = take_error();
  if (connection_) std::exchange(connection_, nullptr)->close(/*resets=*/true);
  throw CallFailed{error != 0 ? error : ECONNABORTED};
}

int TcpSocket::take_error() { return connection_ ? std::exchange(connection_->error, 0) : 0; }

void TcpSocket::throw_pending_error() {
  const int error = take_error();
  fail_if(error != 0, error);
}

std::string TcpSocket::read(Thread& thread, std::size_t bytes_max, int message_flags) {
  if (connection_ && bytes_max == 0) return "";
  if (connection_) await(thread, POLLIN, message_flags, deadline_by(thread, SO_RCVTIMEO));
  fail_if(!connection_, ENOTCONN);
  if (connection_->received.empty() && !connection_->has_peer_finished) throw_pending_error();
  if (connection_->received.size() >= Connection::buffer_bytes) connection_->wake_fibers();
  return take_bytes(connection_->received, bytes_max, message_flags);
}

std::size_t TcpSocket::write(Thread& thread, std::string_view bytes, int message_flags) {
  const Instant deadline = deadline_by(thread, SO_SNDTIMEO);
  std::size_t written = 0;
  do {
    try {
      if (connection_) await(thread, POLLOUT, message_flags, deadline);
    } catch (const CallFailed&) {
      if (written == 0) throw;
      break;
    }
    if (!connection_ || connection_->is_broken || connection_->is_write_shut) {
      if (written > 0) break;
      const int error = take_error();
      fail_if(error != 0 && error != EPIPE, error);
      break_pipe(thread, message_flags);
    }
    const std::string_view part =
        bytes.substr(written, Connection::buffer_bytes - connection_->unsent.size());
    connection_->unsent += part;
    connection_->wake_fibers();
    written += part.size();
  } while (written < bytes.size());
  return written;
}

std::uint32_t TcpSocket::readiness() const {
  if (listening_) return listening_->accepted.empty() ? 0 : POLLIN;
  if (!connection_) return POLLOUT | POLLHUP;
  const Connection& state = *connection_;
  if (state.is_broken)
    return POLLIN | POLLOUT | POLLRDHUP | POLLHUP | (state.error != 0 ? POLLERR : 0);
  if (!state.is_established) return 0;
  const bool has_input_ended = state.has_peer_finished || state.is_read_shut;
  return (state.received.empty() ? 0 : POLLIN) | (has_input_ended ? POLLIN | POLLRDHUP : 0) |
         (state.has_space() || state.is_write_shut ? POLLOUT : 0) |
         (has_input_ended && state.is_write_shut ? POLLHUP : 0);
}

std::size_t TcpSocket::unread_bytes() const {
  fail_if(listening_ != nullptr, EINVAL);
  return connection_ ? connection_->received.size() : 0;
}

void TcpSocket::shut_down(bool reading, bool writing) {
  if (listening_) {
    if (reading) stop_listening();
  } else {
    (void)peer_address();
    connection_->is_read_shut |= reading;
    connection_->is_write_shut |= writing;
    connection_->wake_fibers();
  }
  notify(POLLHUP);
}

std::string TcpSocket::own_address() const { return bytes_of(address_); }

std::string TcpSocket::peer_address() const {
  fail_if(!connection_ || !connection_->is_established || connection_->is_broken ||
              (connection_->has_peer_finished && connection_->is_write_shut &&
               connection_->unsent.empty()),
          ENOTCONN);
  return first_peer_address();
}

std::string TcpSocket::first_peer_address() const {
  return bytes_of(parse_address(connection_->peer));
}

}  // namespace perdure::posix
