#include "connection.h"

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
#include <string_view>
#include <utility>
#include <vector>

#include "../http2_tuning.h"

namespace bench {
namespace {

void switch_on(int socket, int option) {
  const int on = 1;
  setsockopt(socket, IPPROTO_TCP, option, &on, sizeof on);
}

// The bytes outlive the call that they are handed to; nghttp2 copies them.
nghttp2_nv header(std::string_view name, std::string_view value) {
  const auto bytes = [](std::string_view text) {
    return reinterpret_cast<std::uint8_t*>(const_cast<char*>(text.data()));
  };
  return {bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE};
}

Exchange* exchange_of(nghttp2_session* session, std::int32_t stream) {
  return static_cast<Exchange*>(nghttp2_session_get_stream_user_data(session, stream));
}

// Only sizes the frame. Callbacks::send_body() queues its bytes.
ssize_t read_body(nghttp2_session*, std::int32_t, std::uint8_t*, std::size_t room,
                  std::uint32_t* flags, nghttp2_data_source* source, void*) {
  const Exchange& exchange = *static_cast<Exchange*>(source->ptr);
  const std::size_t left = exchange.request.body.size() - exchange.body_sent;
  *flags |= NGHTTP2_DATA_FLAG_NO_COPY;
  if (left <= room) *flags |= NGHTTP2_DATA_FLAG_EOF;
  return static_cast<ssize_t>(std::min(room, left));
}

}  // namespace

struct Callbacks {
  static int heard_header(nghttp2_session* session, const nghttp2_frame* frame,
                          const std::uint8_t* name, std::size_t name_size,
                          const std::uint8_t* value, std::size_t value_size, std::uint8_t, void*) {
    if (std::string_view(reinterpret_cast<const char*>(name), name_size) != ":status") return 0;
    Exchange* const exchange = exchange_of(session, frame->hd.stream_id);
    const char* const digits = reinterpret_cast<const char*>(value);
    if (exchange != nullptr) std::from_chars(digits, digits + value_size, exchange->answer.status);
    return 0;
  }
  static int heard_data(nghttp2_session* session, std::uint8_t, std::int32_t stream,
                        const std::uint8_t* bytes, std::size_t size, void*) {
    Exchange* const exchange = exchange_of(session, stream);
    if (exchange == nullptr) return 0;
    exchange->answer.append({reinterpret_cast<const char*>(bytes), size}, exchange->request.body);
    return 0;
  }
  static int send_body(nghttp2_session*, nghttp2_frame*, const std::uint8_t* frame_header,
                       std::size_t size, nghttp2_data_source* source, void* connection) {
    Exchange& exchange = *static_cast<Exchange*>(source->ptr);
    SendQueue& unsent = static_cast<Connection*>(connection)->unsent_;
    const auto [head, filler, tail] = exchange.request.body.range(exchange.body_sent, size);
    unsent.copy({reinterpret_cast<const char*>(frame_header), frame_header_bytes});
    unsent.copy(head);
    unsent.refer(filler);
    unsent.copy(tail);
    exchange.body_sent += size;
    return 0;
  }
  static int closed(nghttp2_session* session, std::int32_t stream, std::uint32_t error,
                    void* connection) {
    Exchange* const exchange = exchange_of(session, stream);
    const bool whole = error == 0 || (exchange != nullptr && exchange->answer.status != 0);
    if (exchange != nullptr) {
      static_cast<Connection*>(connection)->owner_.answered(*exchange, whole);
    }
    return 0;
  }
  static nghttp2_session_callbacks* all() {
    static nghttp2_session_callbacks* const made = [] {
      nghttp2_session_callbacks* callbacks = nullptr;
      nghttp2_session_callbacks_new(&callbacks);
      nghttp2_session_callbacks_set_on_header_callback(callbacks, heard_header);
      nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, heard_data);
      nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, closed);
      nghttp2_session_callbacks_set_send_data_callback(callbacks, send_body);
      nghttp2_session_callbacks_set_data_source_read_length_callback(callbacks, largest_frame);
      return callbacks;
    }();
    return made;
  }
};

bool Connection::dial(const Target& target) {
  socket_ = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  target_ = target;
  authority_ = target.authority();
  switch_on(socket_, TCP_NODELAY);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(target.port);
  inet_pton(AF_INET, target.host.c_str(), &address.sin_addr);
  const auto* const any = reinterpret_cast<const sockaddr*>(&address);
  if (connect(socket_, any, sizeof address) < 0 && errno != EINPROGRESS) {
    close();
    return false;
  }
  epoll_event event{.events = EPOLLIN | EPOLLOUT, .data = {.ptr = this}};
  waits_for_room_ = true;
  epoll_ctl(epoll_, EPOLL_CTL_ADD, socket_, &event);
  return true;
}

bool Connection::establish(std::uint32_t events) {
  int error = 0;
  socklen_t size = sizeof error;
  getsockopt(socket_, SOL_SOCKET, SO_ERROR, &error, &size);
  if (error != 0 || (events & (EPOLLERR | EPOLLHUP)) != 0) return false;
  if ((events & EPOLLOUT) == 0) return true;
  up_ = true;
  if (protocol_ == Protocol::http2) {
    nghttp2_session_client_new2(&session_, Callbacks::all(), this, session_options());
    announce_settings(session_, {NGHTTP2_SETTINGS_ENABLE_PUSH, 0});
  }
  owner_.connected(*this);
  return flush();
}

bool Connection::send(Exchange& exchange) {
  const Request& request = exchange.request;
  exchange.answer.clear();
  exchange.body_sent = 0;
  if (protocol_ != Protocol::http2) return send_http1(exchange);
  std::array<nghttp2_nv, 7> headers;
  std::size_t n = 0;
  headers[n++] = header(":method", "POST");
  headers[n++] = header(":scheme", "http");
  headers[n++] = header(":authority", authority_);
  headers[n++] = header(":path", request.path);
  if (request.body.size() != 0) headers[n++] = header("content-type", request.content_type);
  if (!request.authorization.empty()) headers[n++] = header("authorization", request.authorization);
  if (!request.idempotency_key.empty()) {
    headers[n++] = header("idempotency-key", request.idempotency_key);
  }
  const nghttp2_data_provider body{.source = {.ptr = &exchange}, .read_callback = read_body};
  return nghttp2_submit_request(session_, nullptr, headers.data(), n,
                                request.body.size() == 0 ? nullptr : &body, &exchange) >= 0;
}

bool Connection::send_http1(Exchange& exchange) {
  const bool closes = protocol_ == Protocol::http1_close;
  if (closes && has_answered_) {
    close();
    if (!dial(target_)) return false;
    up_ = true;  // Writing blocks until the connection is established.
  }
  const Request& request = exchange.request;
  const auto write = [this](const auto&... parts) { (unsent_.copy(parts), ...); };
  write("POST ", request.path, " HTTP/1.1\r\nhost: ", authority_,
        "\r\ncontent-length: ", std::to_string(request.body.size()),
        closes ? "\r\nconnection: close" : "");
  if (request.body.size() != 0) write("\r\ncontent-type: ", request.content_type);
  if (!request.authorization.empty()) write("\r\nauthorization: ", request.authorization);
  if (!request.idempotency_key.empty()) write("\r\nidempotency-key: ", request.idempotency_key);
  write("\r\n\r\n", request.body.head);
  unsent_.refer(request.body.filler);
  write(request.body.tail);
  exchange_ = &exchange;
  return true;
}

bool Connection::receive_http1(std::string_view bytes) {
  if (exchange_ == nullptr) return false;
  const auto progress = response_.read(bytes, exchange_->request.body, exchange_->answer);
  if (progress == Http1Response::Progress::complete) {
    has_answered_ = true;
    owner_.answered(*std::exchange(exchange_, nullptr), true);
  }
  return progress != Http1Response::Progress::malformed;
}

bool Connection::took(std::uint32_t events) {
  if (!up_) return establish(events);
  if ((events & (EPOLLIN | EPOLLERR | EPOLLHUP)) != 0 && !receive()) return false;
  if (!flush()) return false;
  return session_ == nullptr || nghttp2_session_want_read(session_) != 0 ||
         nghttp2_session_want_write(session_) != 0;
}

bool Connection::receive() {
  static std::vector<std::uint8_t> bytes(256 << 10);  // of whoever reads just now
  const ssize_t n = recv(socket_, bytes.data(), bytes.size(), 0);
  if (n == 0 || (n < 0 && errno != EAGAIN)) return false;
  if (quickack_) switch_on(socket_, TCP_QUICKACK);
  if (n > 0 && session_ == nullptr) {
    return receive_http1(
        {reinterpret_cast<const char*>(bytes.data()), static_cast<std::size_t>(n)});
  }
  return n < 0 ||
         nghttp2_session_mem_recv(session_, bytes.data(), static_cast<std::size_t>(n)) >= 0;
}

bool Connection::flush() {
  while (true) {
    bool more = session_ != nullptr;
    while (more && unsent_.size() < unsent_bytes_max) {
      const std::uint8_t* bytes = nullptr;
      const ssize_t n = nghttp2_session_mem_send(session_, &bytes);
      if (n < 0) return false;
      unsent_.copy({reinterpret_cast<const char*>(bytes), static_cast<std::size_t>(n)});
      more = n != 0;
    }
    const SendQueue::Written written = unsent_.write_to(socket_);
    if (written == SendQueue::Written::failed) return false;
    if (written == SendQueue::Written::blocked || !more) {
      wait_for_room(written == SendQueue::Written::blocked);
      return true;
    }
  }
}

void Connection::wait_for_room(bool wait) {
  if (waits_for_room_ == wait) return;
  waits_for_room_ = wait;
  epoll_event event{.events = EPOLLIN | (wait ? std::uint32_t{EPOLLOUT} : 0u),
                    .data = {.ptr = this}};
  epoll_ctl(epoll_, EPOLL_CTL_MOD, socket_, &event);
}

void Connection::close() {
  if (socket_ >= 0) {
    epoll_ctl(epoll_, EPOLL_CTL_DEL, socket_, nullptr);
    ::close(socket_);
  }
  socket_ = -1;
  up_ = waits_for_room_ = has_answered_ = false;
  exchange_ = nullptr;
  response_ = {};
  unsent_.clear();
  if (session_ != nullptr) nghttp2_session_del(session_);
  session_ = nullptr;
}

}  // namespace bench
