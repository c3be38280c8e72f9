// engine/http/pool.h
//
// The connections to one target.  A call takes the first that has room; when none
// has, it waits while another is opened, in a fiber that belongs to nobody's call.
//
//     call ──► room? ──yes──► ClientConnection::open ──► HttpCall
//               │ no                      ▲
//               └─► connect fiber ────────┘ then it reads, as long as the connection lives
//
// A connection leaves the pool when its peer says goodbye, when it broke, or when it
// was idle for long.
//
// The pool remembers how many HTTP/2 streams the server allows on one connection, and opens as
// many connections at once as the waiting calls need under that limit. pool_renewal.cpp spreads
// calls over more connections than that, and replaces those that are old or do no useful work.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "engine/base/result.h"
#include "engine/base/usage.h"
#include "engine/http/limits.h"
#include "engine/http/link.h"
#include "engine/http/proxy.h"
#include "engine/http/turn_length.h"
#include "engine/io/http.h"

namespace perdure::http {

class Pool;

// What the connections of all pools share.
struct ClientContext {
  ClientLimits limits;
  io::Group group;  // of their fibers
  ProxyRules proxies = {};
};

class ClientConnection {
 public:
  virtual ~ClientConnection() = default;
  virtual void run() = 0;  // the connection's fiber
  virtual bool has_room() const = 0;
  // It has none because calls are open; not because the other side wants none.
  virtual bool busy() const = 0;
  virtual std::unique_ptr<io::HttpCall> open(io::Request request) = 0;
  virtual void say_goodbye() = 0;  // ends when its calls have ended
  // How many more calls it expects to take once the server's stream limit is known.
  virtual std::size_t expected_capacity() const { return 0; }
  // If it has received nothing after `since`, it takes no new call until the server responds.
  virtual void distrust_if_silent(Instant /*since*/) {}

  // In the order of preference.
  enum class Condition {
    good,
    starting,  // The server has not sent its SETTINGS yet.
    failing,   // The last call that ended was reset, or got a gateway's error.
    stalled,   // For ClientLimits::stalled_after, no call could start or send, or got a response.
  };
  virtual Condition condition() const { return Condition::good; }
  virtual std::size_t open_calls() const { return has_room() ? 0 : 1; }
  virtual std::size_t calls_without_response() const { return 0; }
  virtual Instant last_response() const { return {}; }
  // It takes no new call, and closes when the open ones have ended.
  virtual void retire() { say_goodbye(); }
};

// Whether the status says that a proxy or a server cannot serve requests at present.
inline bool is_gateway_error(int status) { return status >= 502 && status <= 504; }

class Pool {
 public:
  Pool(Context& context, ClientContext& client, io::HttpTarget target);
  ~Pool();

  // Errors: timed_out, cancelled, failed; retry_later (no room came, and there may be no more
  // connections: the server has not heard of the request); conflict (see io::Http::call).
  Result<std::unique_ptr<io::HttpCall>> call(io::Request request, Instant deadline);
  void say_goodbye();  // no connection takes calls any more
  void room_came() { changed_.notify_one(); }
  bool empty() const { return members_.empty(); }

  void call_ended(Instant began) { turn_length_.call_ended(began, context_.fibers.now()); }

  // A call was abandoned after silence since that time. Whatever cut its connection, such as a
  // firewall that lost its state, has probably cut the other silent ones too.
  void distrust_silent_connections(Instant since);

  void stream_limit_advertised(std::uint32_t streams);
  // The server refused a stream while `accepted` others were open on the connection.
  void stream_refused_beyond(std::size_t accepted);
  bool knows_stream_limit() const { return advertised_streams_.has_value(); }
  // Our own limit per connection, lowered for a while by stream_refused_beyond().
  std::size_t streams_max() const;
  // What a connection is assumed to carry until its own SETTINGS arrive. At least 1.
  std::size_t assumed_streams() const;

 private:
  struct Member {
    std::uint64_t number = 0;
    std::unique_ptr<ClientConnection> connection;  // none: it is being opened
    bool forwarded = false;                        // see Dialed
    Instant connected_at;
    std::uint64_t calls = 0;
    std::uint64_t last_call = 0;  // by the pool's count
    bool has_started = false;     // It has left Condition::starting.
    bool is_retired = false;
  };
  struct Census;

  // pool_renewal.cpp
  bool spreads() const;
  bool may_renew() const;
  bool is_old(const Member& member) const;
  static bool is_good(const Member* member);
  Member* stand_in() const;
  Member* next_in_turn() const;
  void start_turn();
  Member* choose();
  void note_call(Member& member);
  void review();
  Census retire_unfit();
  void retire(Member& member);

  Member* with_room();
  Result<Member*> wait_for_room(Instant deadline);
  bool full() const { return members_.size() >= client_.limits.connections_per_target; }
  void connect_if_needed();
  void add_member();
  void connect(Member& member);
  void forget(Member& member);

  Context& context_;
  ClientContext& client_;
  const io::HttpTarget target_;
  const Proxy* const proxy_;  // null for direct connections
  io::Event changed_;         // room came, or a connect failed
  Usage<"http.client_connections", std::map<std::uint64_t, std::unique_ptr<Member>>> members_;
  std::uint64_t numbers_ = 0;
  Usage<"http.waiting_calls"> waiting_;  // calls
  std::size_t connecting_ = 0;           // members without a connection yet
  std::uint64_t failures_ = 0;
  Error last_failure_{Code::failed, ""};
  std::optional<std::uint32_t> advertised_streams_;  // by the latest SETTINGS of any connection
  std::size_t refused_beyond_ = 0;                   // 0: no stream was refused
  Instant refusal_forgotten_;

  Member* current_ = nullptr;        // whose turn it is
  std::uint64_t turn_taken_ = 0;     // calls in this turn
  std::uint64_t current_taken_ = 0;  // those that the stand-in did not take
  std::uint64_t turn_calls_ = 1;     // of a short turn
  TurnLength turn_length_;
  std::uint64_t calls_ = 0, calls_at_connect_ = 0, calls_at_measurement_ = 0;
  Instant last_call_at_, measured_at_, next_review_, next_spare_connect_;
};

}  // namespace perdure::http
