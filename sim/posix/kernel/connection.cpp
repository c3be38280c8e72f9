#include "sim/posix/kernel/connection.h"

#include <span>

#include "sim/framework/network/network.h"
#include "sim/framework/network/streams.h"
#include "sim/framework/world/universe.h"

namespace perdure::posix {

void Connection::connect(const std::string& address) {
  peer = address;
  shard_.spawn_root("tcp.connect",
                    [self = shared_from_this(), address] { self->establish(address); });
}

// A host without power drops the request, so it is repeated, for about two minutes as on Linux.
void Connection::establish(const std::string& address) {
  using std::chrono::seconds;
  waiting_ = shard_.fibers().self();
  for (Duration timeout = seconds(2); timeout <= seconds(64) && !is_closed_; timeout *= 2) {
    auto stream = shard_.world().streams.connect(address, shard_.fibers().now() + timeout);
    if (stream) return adopt(std::move(*stream));
    if (stream.error().code != Code::timed_out)
      return fail_with(stream.error().code == Code::not_found ? EHOSTUNREACH : ECONNREFUSED);
  }
  fail_with(ETIMEDOUT);
}

void Connection::adopt(std::unique_ptr<io::Stream> stream) {
  if (is_closed_) return;
  stream_ = std::move(stream);
  peer = stream_->peer();
  peer_host_ = shard_.universe().network().resolve(shard_.host(), peer).value().host;
  peer_incarnation_ = peer_host_->incarnation();
  is_established = true;
  notify(POLLOUT);
  shard_.spawn_root("tcp.receive", [self = shared_from_this()] { self->receive(); });
  shard_.spawn_root("tcp.send", [self = shared_from_this()] { self->send(); });
}

void Connection::close(bool resets) {
  socket = nullptr;
  is_closed_ = is_write_shut = true;
  shard_.fibers().cancel(waiting_);
  if (resets || !received.empty()) fail_with(ECONNRESET);
  wake_fibers();
}

void Connection::receive() {
  std::string some(std::size_t{16} << 10, '\0');
  while (!is_broken && !has_peer_finished) {
    if (received.size() >= buffer_bytes) {
      (void)changed_.wait();
      continue;
    }
    const Result<std::size_t> count =
        stream_->read(std::as_writable_bytes(std::span(some)), io::never);
    if (!count || (*count > 0 && is_closed_)) return fail_with(ECONNRESET);
    received.append(some, 0, *count);
    has_peer_finished = *count == 0;
    notify(has_peer_finished ? POLLHUP : POLLIN);
  }
  if (is_broken || is_closed_) return;
  waiting_ = shard_.fibers().self();
  // This is how a process learns that the peer has closed its socket, and has not only finished.
  if (sim::wait_for_reset(*stream_) && !(is_write_shut && unsent.empty())) fail_with(EPIPE);
}

void Connection::send() {
  constexpr Duration retransmission_interval = std::chrono::milliseconds(500);
  for (bool has_finished = false; !is_broken;) {
    const Instant soon = shard_.fibers().now() + retransmission_interval;
    bool is_unanswered = false;
    if (!unsent.empty()) {
      const std::string part = unsent;  // The guest may append while this waits.
      const Result<std::size_t> count = stream_->write(std::as_bytes(std::span(part)), soon);
      is_unanswered = !count;

      if (!count && count.error().code != Code::timed_out)
        return fail_with(has_peer_finished ? EPIPE : ECONNRESET);
      const bool was_full = !has_space();
      unsent.erase(0, count.value_or(0));
      if (was_full && has_space()) notify(POLLOUT);
    } else if (is_write_shut && !has_finished) {
      stream_->finish();
      has_finished = true;
    } else if (is_closed_ && stream_->arrived()) {
      return;
    } else {
      const Instant probe = keepalive ? shard_.fibers().now() + *keepalive : io::never;
      is_unanswered = !changed_.wait(stream_->arrived() ? probe : soon);
    }
    if (is_unanswered && has_lost_peer()) return fail_with(ECONNRESET);
  }
}

// A machine that has started again answers a retransmission, or a keepalive, with a reset.
bool Connection::has_lost_peer() const {
  const bool expects_answer = keepalive || !unsent.empty() || !stream_->arrived();
  return expects_answer && peer_host_->powered() && peer_host_->incarnation() != peer_incarnation_;
}

void Connection::fail_with(int code) {
  if (std::exchange(is_broken, true)) return;
  error = code;
  unsent.clear();
  if (stream_) stream_->reset();
  notify(POLLHUP);
  wake_fibers();
}

void Connection::notify(std::uint32_t events) {
  if (socket != nullptr) socket->notify(events);
}

}  // namespace perdure::posix
