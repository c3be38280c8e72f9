// engine/http/h2_client.h
//
// The client's end of an HTTP/2 connection: a stream is a call.
//
// What a call may hear when its stream ends badly:
//
//     retry_later   REFUSED_STREAM, a GOAWAY below its id, or it was never sent:
//                   the server has not looked at it, so it is safe to repeat
//     failed        anything else
//
// A connection takes no new calls while a PING is unanswered, or after its last stream id. The
// pool then opens another. A PING is sent after long silence with calls open, after brief silence
// that follows a GOAWAY, and when a call is abandoned during silence.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "engine/http/h2_connection.h"
#include "engine/http/pool.h"
#include "engine/io/http.h"

namespace perdure::http {

class H2Call;

class H2Client final : public H2Connection, public ClientConnection {
 public:
  H2Client(Context& context, ClientContext& client, Pool& pool, const io::HttpTarget& target,
           std::unique_ptr<Link> link, std::move_only_function<void()> over);
  ~H2Client() override;

  // ClientConnection
  void run() override { H2Connection::run({}); }
  bool has_room() const override;
  bool busy() const override { return open_ > 0 || !takes_calls(); }
  std::unique_ptr<io::HttpCall> open(io::Request request) override;
  void say_goodbye() override { H2Connection::say_goodbye(); }
  std::size_t expected_capacity() const override;
  void distrust_if_silent(Instant since) override;
  Condition condition() const override;
  std::size_t open_calls() const override { return open_; }
  std::size_t calls_without_response() const override { return without_response_; }
  Instant last_response() const override { return last_response_; }
  void retire() override;

 private:
  friend class H2Call;
  struct CallStream;

  H2Stream* head_begins(std::int32_t) override { return nullptr; }  // servers open no streams
  void header(H2Stream& stream, std::string_view name, std::string_view value) override;
  void head_ends(H2Stream& stream) override;
  void stream_ends(H2Stream& stream, const Error* why) override;
  void before_gather() override;
  Instant next_deadline() override;
  void deadline_passed() override;
  void heard() override;
  void settings_received() override;

  bool takes_calls() const;
  bool has_stream_id() const;
  bool awaits_settings() const;
  void note_refusal(CallStream& stream);
  void ping();
  Instant ping_due() const;
  Instant ping_deadline() const;
  void send_head(CallStream& stream);
  void let_go(CallStream& stream);

  ClientContext& client_;
  Pool& pool_;
  const io::HttpTarget& target_;  // the pool's
  std::vector<CallStream*> unsent_;
  std::size_t open_ = 0;  // streams that count against the limit
  Instant last_heard_, last_response_;
  Instant settings_due_;  // never: they have arrived, or are no longer waited for
  bool has_settings_ = false;
  bool unanswered_ = false;            // A call was opened, and nothing has been received since.
  bool served_ = false;                // Some call has received a response.
  Instant ping_sent_ = io::never;      // never: none is out
  Instant waiting_since_;              // for any response; never: no call was opened since the last
  Instant blocked_since_ = io::never;  // by the connection's flow control
  std::size_t without_response_ = 0;   // of the open calls
  std::int32_t confirmed_goaway_ = 0;  // last_stream_accepted() when a PING was last answered
  bool has_last_call_failed_ = false;
  bool is_retired_ = false;
};

}  // namespace perdure::http
