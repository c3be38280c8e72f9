#include "engine/http/h2_client.h"

#include <algorithm>
#include <charconv>

namespace perdure::http {

struct H2Client::CallStream final : H2Stream {
  using H2Stream::H2Stream;
  io::Request request;
  io::Response response;
  std::string length_text;
  bool counted = true;  // in open_
  bool displaced = false;
  Instant opened_at;
};

// What the caller holds.  The stream belongs to the connection, which it keeps alive.
class H2Call final : public io::HttpCall {
 public:
  H2Call(H2Client& connection, H2Client::CallStream& stream)
      : connection_(connection), stream_(stream) {}
  ~H2Call() override { connection_.let_go(stream_); }
  H2Call(const H2Call&) = delete;
  H2Call& operator=(const H2Call&) = delete;

  Result<void> write(std::string_view bytes, Instant deadline) override {
    const bool not_finished = !stream_.out.ended();
    CHECK(not_finished);
    while (!bytes.empty()) {
      if (stream_.out.broken()) return std::unexpected(*stream_.out.broken());
      const std::string_view rest =
          stream_.out.take_some(bytes, connection_.client_.limits.body_buffer_bytes);
      if (rest.size() < bytes.size() && stream_.id != 0) connection_.body_grew(stream_);
      bytes = rest;
      if (!bytes.empty()) TRY_VOID(stream_.out.wait_for_room(deadline));
    }
    return {};
  }

  std::size_t write_capacity() const override {
    return stream_.out.capacity(connection_.client_.limits.body_buffer_bytes);
  }

  Result<void> write_owned(std::string bytes, Instant deadline) override {
    if (bytes.empty() || !stream_.out.is_idle()) return write(bytes, deadline);
    const bool fits = bytes.size() <= write_capacity();
    stream_.out.adopt(std::move(bytes));
    if (stream_.id != 0) connection_.body_grew(stream_);
    return fits ? Result<void>() : stream_.out.wait_until_sent(deadline);
  }

  void finish() override {
    if (stream_.out.ended()) return;
    stream_.out.end();
    if (stream_.id != 0) connection_.body_grew(stream_);
  }

  Result<io::Response> response(Instant deadline) override {
    while (!stream_.head_over) {
      if (stream_.in.broken()) return std::unexpected(*stream_.in.broken());
      TRY_VOID(stream_.in.wait(deadline));
    }
    return std::move(stream_.response);
  }

  Result<std::string> read(Instant deadline) override {
    auto bytes = stream_.in.take(deadline);
    if (bytes) connection_.body_taken(stream_, bytes->size());
    return bytes;
  }

  bool displaced() const override { return stream_.displaced; }

 private:
  H2Client& connection_;
  H2Client::CallStream& stream_;
};

H2Client::H2Client(Context& context, ClientContext& client, Pool& pool,
                   const io::HttpTarget& target, std::unique_ptr<Link> link,
                   std::move_only_function<void()> over)
    : H2Connection(context, std::move(link),
                   {.server = false,
                    .head_bytes = client.limits.head_bytes,
                    .stream_window_bytes = client.limits.stream_window_bytes,
                    .connection_window_bytes = client.limits.connection_window_bytes,
                    .streams = client.limits.streams_per_connection},
                   std::move(over)),
      client_(client),
      pool_(pool),
      target_(target),
      last_heard_(context.fibers.now()),
      settings_due_(context.fibers.now() + client.limits.settings_wait),
      waiting_since_(context.fibers.now()) {}

H2Client::~H2Client() = default;

// --- calls ---

bool H2Client::has_room() const {
  if (!takes_calls()) return false;
  if (awaits_settings()) return open_ == 0;
  const std::size_t ours = has_settings_ ? pool_.streams_max() : pool_.assumed_streams();
  return open_ < std::min<std::size_t>(ours, streams_allowed());
}

bool H2Client::takes_calls() const {
  return accepts_streams() && ping_sent_ == io::never && has_stream_id() && !is_retired_;
}

ClientConnection::Condition H2Client::condition() const {
  const Instant since = std::min(waiting_since_, blocked_since_);
  if (since != io::never && context_.fibers.now() - since >= client_.limits.stalled_after)
    return Condition::stalled;
  if (has_last_call_failed_) return Condition::failing;
  return has_settings_ ? Condition::good : Condition::starting;
}

// Some servers drop the open calls when they receive a GOAWAY.
void H2Client::retire() {
  is_retired_ = true;
  if (open_ == 0) say_goodbye();
}

// Calls that are not sent yet will take the next ids.
bool H2Client::has_stream_id() const {
  return next_stream_id() + 2 * unsent_.size() <= client_.limits.stream_id_max;
}

bool H2Client::awaits_settings() const {
  return settings_due_ != io::never && !pool_.knows_stream_limit();
}

// Until its SETTINGS arrive, the connection may turn out to carry more than it does now.
std::size_t H2Client::expected_capacity() const {
  if (settings_due_ == io::never || !takes_calls()) return 0;
  return pool_.assumed_streams() - std::min(open_, pool_.assumed_streams());
}

void H2Client::settings_received() {
  if (open_ == 0 && streams_allowed() > 0) waiting_since_ = io::never;
  if (streams_allowed() == 0) waiting_since_ = std::min(waiting_since_, context_.fibers.now());
  has_settings_ = true;
  settings_due_ = io::never;
  pool_.stream_limit_advertised(streams_allowed());
}

std::unique_ptr<io::HttpCall> H2Client::open(io::Request request) {
  auto made = std::make_unique<CallStream>(context_.fibers);
  CallStream& stream = *made;
  stream.request = std::move(request);
  stream.held = true;
  stream.opened_at = context_.fibers.now();
  add(std::move(made));
  ++open_;
  ++without_response_;
  // Idle time is not silence, unless an earlier call is still without any response.
  if (streams() == 1 && !unanswered_) last_heard_ = context_.fibers.now();
  unanswered_ = true;
  waiting_since_ = std::min(waiting_since_, context_.fibers.now());
  unsent_.push_back(&stream);
  link_->dirty();
  return std::make_unique<H2Call>(*this, stream);
}

// The heads go out at the turn's end: then it is often known how long the body is.
void H2Client::before_gather() {
  blocked_since_ = may_send_data() ? io::never : std::min(blocked_since_, context_.fibers.now());
  if (unsent_.empty()) return;
  const std::vector<CallStream*> unsent = std::exchange(unsent_, {});
  for (CallStream* const stream : unsent) {
    if (!stream->closed) send_head(*stream);
  }
}

void H2Client::send_head(CallStream& stream) {
  const io::Request& request = stream.request;
  fields_.clear();
  fields_.push_back({":method", request.method});
  fields_.push_back({":scheme", target_.scheme});
  fields_.push_back(
      {":authority", request.authority.empty() ? target_.authority : request.authority});
  fields_.push_back({":path", request.target});
  for (const io::Header& header : request.headers) fields_.push_back({header.name, header.value});
  const bool body = !stream.out.ended() || stream.out.size() > 0;
  if (!request.body_size && stream.out.ended() && stream.out.size() > 0) {
    stream.length_text = std::to_string(stream.out.size());
    fields_.push_back({"content-length", stream.length_text});
  }
  if (submit_request(stream, fields_, body)) return;
  const Error why{Code::retry_later, "the HTTP/2 connection accepts no new streams"};
  stream.closed = true;
  stream.in.break_off(why);
  stream.out.break_off(why);
  stream_ends(stream, &why);
}

void H2Client::let_go(CallStream& stream) {
  stream.held = false;
  if (stream.id == 0) {
    std::erase(unsent_, &stream);
    if (!stream.closed) stream_ends(stream, nullptr);
    stream.closed = true;
  } else if (!stream.closed) {
    discard_body(stream);
    // Heard and said to the end, it closes by itself when our last frame is out.  A reset
    // would count against us: servers end connections that reset a thousand streams.
    const bool complete = stream.in.ended() && stream.out.ended();
    if (!complete) submit_reset(stream, H2Error::cancel);
    const bool silent = context_.fibers.now() - last_heard_ >= client_.limits.suspect_after;
    if (!stream.in.ended() && silent && ping_sent_ == io::never) {
      pool_.distrust_silent_connections(last_heard_);
    }
  }
  remove_if_done(stream);
  check_over();
}

// --- answers ---

void H2Client::header(H2Stream& stream, std::string_view name, std::string_view value) {
  io::Response& response = static_cast<CallStream&>(stream).response;
  if (name == ":status") {
    response.status = 0;
    std::from_chars(value.data(), value.data() + value.size(), response.status);
    return;
  }
  if (name.starts_with(':') || is_connection_header(name)) return;
  if (response.headers.empty()) response.headers.reserve(8);
  response.headers.push_back({.name = std::string(name), .value = std::string(value)});
}

void H2Client::head_ends(H2Stream& stream) {
  io::Response& response = static_cast<CallStream&>(stream).response;
  if (stream.head_too_large) {
    stream.in.break_off({Code::failed, "invalid HTTP response: the headers exceed " +
                                           std::to_string(client_.limits.head_bytes) + " bytes"});
    return submit_reset(stream, H2Error::enhance_your_calm);
  }
  if (response.status < 200) {  // an interim answer: the one that counts is still to come
    response = {};
    return;
  }
  served_ = true;
  last_response_ = context_.fibers.now();
  if (streams_allowed() > 0) waiting_since_ = io::never;
  if (!stream.head_over && static_cast<CallStream&>(stream).counted) --without_response_;
  stream.head_over = true;
  stream.in.wake();
}

void H2Client::stream_ends(H2Stream& stream, const Error* why) {
  auto& call = static_cast<CallStream&>(stream);
  if (!std::exchange(call.counted, false)) return;
  if (why != nullptr && why->code == Code::retry_later) note_refusal(call);
  if (is_gateway_error(call.response.status) || call.in.ended()) {
    has_last_call_failed_ = is_gateway_error(call.response.status);
  } else if (call.held && !call.displaced) {
    has_last_call_failed_ = true;
  }
  --open_;
  if (!call.head_over) --without_response_;
  pool_.call_ended(call.opened_at);
  pool_.room_came();
  if (open_ == 0 && (is_retired_ || !has_stream_id())) say_goodbye();
}

// Decides whether the server turned the call away in favour of others.
void H2Client::note_refusal(CallStream& stream) {
  if (stream.id == 0) {
    stream.displaced = served_ || last_stream_accepted() > 0;
  } else if (saying_goodbye()) {
    stream.displaced = last_stream_accepted() > 0 && stream.id > last_stream_accepted();
  } else {
    const auto accepted = std::ranges::count_if(streams_, [&](const auto& other) {
      return !other->closed && other->id != 0 && other->id < stream.id;
    });
    stream.displaced = accepted > 0;
    if (stream.displaced) pool_.stream_refused_beyond(static_cast<std::size_t>(accepted));
  }
}

// --- time ---

void H2Client::distrust_if_silent(Instant since) {
  if (last_heard_ <= since && ping_sent_ == io::never && accepts_streams()) ping();
}

void H2Client::ping() {
  context_.trace.count("http.pings");
  ping_sent_ = context_.fibers.now();
  submit_ping();
}

// A GOAWAY promises to finish the accepted streams. Hypercorn sends nothing more, and closes the
// connection only at the next frame that it receives. The PING waits for a pause, because it would
// make a server that has just closed its socket drop the responses that are still on their way.
Instant H2Client::ping_due() const {
  constexpr Duration ping_after_goaway = std::chrono::milliseconds(100);
  const bool is_in_doubt = last_stream_accepted() != confirmed_goaway_;
  return last_heard_ + (is_in_doubt ? ping_after_goaway : client_.limits.ping_after);
}

// An early PING does not shorten the time that open calls wait for a busy server.
Instant H2Client::ping_deadline() const {
  const Instant due = open_ == 0 ? ping_sent_ : ping_due();
  return std::max(ping_sent_, due) + client_.limits.ping_answer;
}

Instant H2Client::next_deadline() {
  const Instant now = context_.fibers.now();
  if (settings_due_ != io::never) return std::max(now, settings_due_);
  if (ping_sent_ != io::never) return std::max(now, ping_deadline());
  // A call may come while we wait, so never longer than its silence is allowed to last.
  if (streams() == 0) {
    return std::min(idle_since_ + client_.limits.idle, now + client_.limits.ping_after);
  }
  return std::max(now, ping_due());
}

void H2Client::deadline_passed() {
  const Instant now = context_.fibers.now();
  if (now >= settings_due_) {
    settings_due_ = io::never;
    pool_.room_came();
  } else if (ping_sent_ != io::never) {
    if (now >= ping_deadline()) {
      context_.trace.count("http.pings.unanswered");
      break_all({Code::failed, "timed out waiting for the server to answer an HTTP/2 PING"});
    }
  } else if (streams() == 0) {
    if (now >= idle_since_ + client_.limits.idle) terminate(H2Error::no_error);
  } else if (now >= ping_due()) {
    ping();
  }
}

void H2Client::heard() {
  last_heard_ = context_.fibers.now();
  unanswered_ = false;
  if (std::exchange(ping_sent_, io::never) == io::never) return;
  confirmed_goaway_ = last_stream_accepted();
  pool_.room_came();
}

}  // namespace perdure::http
