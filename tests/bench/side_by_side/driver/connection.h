// One connection, HTTP/2 with prior knowledge or HTTP/1.1, on a socket that never blocks.
//
//     down ── dial() ──► connecting ── took() ──► up ── drop() ──► down, for a while
#pragma once

#include <nghttp2/nghttp2.h>

#include <cstdint>
#include <string>

#include "../send_queue.h"
#include "http1_response.h"
#include "options.h"
#include "workload.h"

namespace bench {

// A request that is sent, and what is heard of it.
struct Exchange {
  Request request;
  std::size_t body_sent = 0;
  Answer answer;
};

class Connection {
 public:
  class Owner {
   public:
    virtual ~Owner() = default;
    virtual void connected(Connection& connection) = 0;
    virtual void answered(Exchange& exchange, bool whole) = 0;  // may send() at once
  };

  Connection(Owner& owner, int epoll, const Options& options)
      : owner_(owner), epoll_(epoll), quickack_(options.quickack), protocol_(options.protocol) {}
  ~Connection() { close(); }
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  bool is_up() const { return up_; }
  bool is_down() const { return socket_ < 0; }

  bool dial(const Target& target);
  bool send(Exchange& exchange);
  // What epoll told.  False: it is of no use any more; close it.
  bool took(std::uint32_t events);
  bool flush();
  void close();

 private:
  friend struct Callbacks;
  bool establish(std::uint32_t events);
  bool receive();
  bool send_http1(Exchange& exchange);
  bool receive_http1(std::string_view bytes);
  void wait_for_room(bool wait);

  Owner& owner_;
  const int epoll_;
  const bool quickack_;
  const Protocol protocol_;
  Target target_;
  int socket_ = -1;
  nghttp2_session* session_ = nullptr;
  bool up_ = false, waits_for_room_ = false;
  std::string authority_;
  SendQueue unsent_;
  // Of HTTP/1.1.
  Exchange* exchange_ = nullptr;
  Http1Response response_;
  bool has_answered_ = false;
};

}  // namespace bench
