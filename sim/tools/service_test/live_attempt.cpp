#include "sim/tools/service_test/live_attempt.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "engine/wire/time_text.h"
#include "sim/tools/service_test/journal.h"
#include "sim/tools/service_test/service_clock.h"
#include "sim/tools/service_test/text.h"

namespace perdure::sim::service_test {
namespace {

std::unexpected<Error> broken_connection(const std::string& handler, const Error& error) {
  return fail(Code::retry_later, fmt::format("failed during an attempt of {}: {}", handler,
                                             printable(error.detail, 200)));
}

std::unexpected<Error> protocol_error(const std::string& handler, const std::string& cause) {
  return fail(Code::failed,
              fmt::format("sent a response for {} that is not of the service protocol: {}", handler,
                          cause));
}

bool has_awaiting_on(const io::Headers& headers) {
  const std::string* const type = io::find_header(headers, "content-type");
  return type != nullptr && !type->ends_with(".v5") && !type->ends_with(".v6");
}

}  // namespace

Result<Turn> LiveAttempt::take_turn(const AttemptRequest& request) {
  if (!(busy_ || slow_) || !request.body.empty()) {
    if (call_) keep_pace(request.paced);
    began_at_ = heard_at_ = now();
    began_ = real_now();
    bytes_received_ = 0;
    closure_silence_ = {};
    if (activity_.activity() != Activity::in_closure) outside_requests_before_ = outside_requests();
  }
  TRY_VOID(send(request));
  TRY(end, await_end_of_turn(request));
  // A closure may have become slow and returned since the last turn. Its timers come first.
  const bool was_unseen = std::exchange(became_slow_, false) && busy_ && end != TurnEnd::slow;
  if (was_unseen) end = TurnEnd::slow;
  busy_ = end == TurnEnd::busy;
  const bool was_slow = std::exchange(slow_, end == TurnEnd::slow);
  const std::size_t through_closure = request.overlaps ? messages_through_first_closure() : 0;
  std::size_t count = busy_ && through_closure > 0 ? through_closure : messages_.size();
  if (was_unseen) count = messages_before_outcome();
  Turn turn{.frames = hand_over(count, request.time), .end = end};
  if (slow_ || was_slow) turn.closure = {.took = unreported_, .reads_input = !request_ended_};
  if (!busy_ || was_slow) unreported_ = {};
  return turn;
}

void LiveAttempt::keep_pace(Duration simulated) {
  const Duration pause = std::min(heard_at_ + simulated - now(), run_.pacing_left);
  if (pause <= Duration(0)) return;
  run_.pacing_left -= pause;
  for (const Instant end = now() + pause; now() < end;) {
    (void)run_.network->fibers().sleep_until(std::min(end, now() + slow_poll));
    if (run_.has_closures()) run_.measure_closures();
  }
}

Result<void> LiveAttempt::send(const AttemptRequest& request) {
  const Instant deadline = now() + run_.timeout;
  const bool opens = !call_;
  if (opens) {
    handler_ = request.handler;
    io::Request head{
        .method = "POST",
        .target = fmt::format("{}/invoke/{}{}", address_.path, request.handler, address_.query),
        .authority = address_.target.authority,
        .headers = request.headers};
    ends_late_ = request.ends_request && request.ends_late && announces_waits(request);
    if (request.ends_request && !ends_late_) head.body_size = request.body.size();
    auto call = run_.network->http().call(address_.target, std::move(head), deadline);
    if (!call) return broken_connection(handler_, call.error());
    call_ = std::move(*call);
    streams_ = !request.ends_request;
  }
  if (request_ended_) return {};
  if (request.replays || !opens) {
    for (const wire::FrameView& frame : frames_in(request.body)) activity_.sent(frame);
  }
  // An endpoint may respond with an error before it has read the body. That response counts.
  if (!request.body.empty()) (void)call_->write(request.body, deadline);
  if (request.ends_request && !(ends_late_ && request.ends_late)) end_request();
  return {};
}

// An SDK that does not announce its waits may be waiting although a closure seems to execute.
void LiveAttempt::end_request_if_due(const AttemptRequest& request) {
  const Activity activity = activity_.activity();
  const Duration silence = now() - heard_at_;
  if (activity == Activity::in_closure) {
    if (request.replays && !announces_waits(request) && silence >= blocked_after) end_request();
  } else if (request.ends_request) {
    const bool waits = activity == Activity::waiting || activity == Activity::probably_waiting;
    if (waits || silence >= slow_after) end_request();
  }
}

void LiveAttempt::end_request() {
  if (!std::exchange(request_ended_, true)) call_->finish();
}

Result<TurnEnd> LiveAttempt::await_end_of_turn(const AttemptRequest& request) {
  const Instant entered_at = now();
  while (true) {
    if (error_) return std::unexpected(*error_);
    if (status_ == 404 && request.upgraded) return TurnEnd::no_handler;
    if (request.overlaps && messages_through_first_closure() > 0) return TurnEnd::busy;
    if (response_ended_) return TurnEnd::ended;
    end_request_if_due(request);
    const Instant limit = began_at_ + run_.timeout;
    const Instant waits_from = std::min(limit, heard_at_ + silence_allowed(request));
    const Duration poll = is_slow() ? Duration(0) : run_.outside_requests ? busy_poll : slow_poll;
    TRY(heard, receive(std::min(waits_from, now() + poll)));
    if (heard) continue;
    const bool in_closure = activity_.activity() == Activity::in_closure;
    if (now() >= limit && (request.ends_request || request_ended_ || in_closure)) {
      return fail(
          Code::failed,
          fmt::format("did not finish an attempt of {} within {} (--timeout). Time does not skip "
                      "while a handler works, so it must not wait for other invocations or for "
                      "time, except through its context",
                      request.handler, wire::duration_text(run_.timeout)));
    }
    if (now() >= waits_from) {
      if (request_ended_) return TurnEnd::broken;
      if (request.replays && activity_.activity() == Activity::has_open_steps) {
        deployment_.announces_waits = false;
      }
      return TurnEnd::waits;
    }
    if (now() - heard_at_ >= slow_poll && run_.has_closures()) run_.measure_closures();
    if (is_slow()) return TurnEnd::slow;
    if (now() - entered_at >= busy_poll && may_wait_for_cluster()) return TurnEnd::busy;
  }
}

bool LiveAttempt::is_in_closure() const {
  return !error_ && !response_ended_ && activity_.activity() == Activity::in_closure;
}

bool LiveAttempt::is_slow() const { return is_in_closure() && closure_silence_ >= slow_after; }

void LiveAttempt::count_closure_time(std::chrono::milliseconds span) {
  while (call_ && is_in_closure() && (status_ == 0 || status_ == 200)) {
    const Result<bool> heard = receive(now());
    if (!heard) error_ = heard.error();
    if (!heard || *heard) continue;
    const auto silence = std::chrono::floor<std::chrono::milliseconds>(now() - heard_at_);
    span = std::min(span, silence - closure_silence_);
    closure_silence_ += span;
    unreported_ += span;
    became_slow_ = became_slow_ || is_slow();
    return;
  }
}

bool LiveAttempt::announces_waits(const AttemptRequest& request) const {
  return request.replays && deployment_.announces_waits && has_awaiting_on(request.headers) &&
         !activity_.has_several_tasks();
}

// The handler may be the one that has called the cluster, or it may wait for the test to do so.
bool LiveAttempt::may_wait_for_cluster() const {
  return outside_requests() != outside_requests_before_ ||
         (run_.outside_requests && now() - heard_at_ >= blocked_after);
}

Duration LiveAttempt::silence_allowed(const AttemptRequest& request) const {
  constexpr Duration brief = std::chrono::milliseconds(3), some = std::chrono::milliseconds(100),
                     ample = std::chrono::seconds(1);
  const Activity activity = activity_.activity();
  if (request_ended_) {
    // Like a server, the proxy aborts a streaming attempt that does not suspend when asked to.
    const bool waits = activity == Activity::waiting || activity == Activity::probably_waiting;
    const bool may_abort = streams_ ? activity != Activity::in_closure : ends_late_ && waits;
    return may_abort && request.replays ? ample : run_.timeout;
  }
  if (request.ends_request) return run_.timeout;
  const bool announces = announces_waits(request);
  switch (activity) {
    case Activity::waiting: return Duration(0);
    case Activity::probably_waiting: return brief;
    case Activity::has_open_steps: return announces ? ample : brief;
    case Activity::in_closure: return run_.timeout;
    case Activity::working: return !request.replays ? run_.timeout : announces ? ample : some;
  }
  std::unreachable();
}

// False: nothing arrived before the deadline.
Result<bool> LiveAttempt::receive(Instant deadline) {
  const auto silent_or_broken = [&](const Error& error) -> Result<bool> {
    if (error.code == Code::timed_out && now() >= deadline) return false;
    return broken_connection(handler_, error);
  };
  if (status_ == 0) {
    const Result<io::Response> head = call_->response(deadline);
    if (!head) return silent_or_broken(head.error());
    status_ = head->status;
    return true;
  }
  if (status_ != 200) {
    const std::string body = call_->read(now() + std::chrono::seconds(1)).value_or("");
    return fail(Code::failed, fmt::format("responded to an attempt of {} with status {} '{}'",
                                          handler_, status_, printable(body, 200)));
  }
  const Result<std::string> piece = call_->read(deadline);
  if (!piece) return silent_or_broken(piece.error());
  if (piece->empty()) {
    return protocol_error(handler_,
                          unread_.empty()
                              ? "it ends without an End, Suspension or Error message"
                              : fmt::format("'{}' is not a whole message", printable(unread_, 60)));
  }
  bytes_received_ += piece->size();
  if (bytes_received_ > HttpClient::response_bytes_max) {
    return fail(Code::failed, "sent more than 128 MiB in one step of " + handler_);
  }
  heard_at_ = now();
  closure_silence_ = {};
  unread_ += *piece;
  TRY_VOID(parse_unread());
  return true;
}

Result<void> LiveAttempt::parse_unread() {
  std::string_view rest = unread_;
  while (const auto frame = response_ended_ ? std::nullopt : wire::next_frame(rest)) {
    const wire::MessageType type = frame->header.type;
    if (wire::name_of(type) == "unknown" || wire::is_notification(type) ||
        type == wire::MessageType::start) {
      return protocol_error(handler_, fmt::format("it has a message of type {:#06x}",
                                                  static_cast<std::uint16_t>(type)));
    }
    activity_.received(*frame);
    response_ended_ = ends_attempt(type);
    if (type == wire::MessageType::awaiting_on) {
      deployment_.announces_waits = true;
      continue;
    }
    messages_.push_back({.header = frame->header,
                         .payload = run_.clock
                                        ? with_exact_wake_up(*frame, real_now(), run_.clock->now())
                                        : std::string(frame->payload),
                         .span = {.from = began_, .to = real_now()}});
  }
  unread_.erase(0, unread_.size() - rest.size());
  return {};
}

// 0: none of them starts a closure.
std::size_t LiveAttempt::messages_through_first_closure() const {
  const auto run = std::ranges::find(messages_, wire::MessageType::run_command,
                                     [](const Message& each) { return each.header.type; });
  return run == messages_.end() ? 0 : static_cast<std::size_t>(run - messages_.begin()) + 1;
}

std::size_t LiveAttempt::messages_before_outcome() const {
  const auto outcome = std::ranges::find_if(messages_, [](const Message& each) {
    return each.header.type == wire::MessageType::propose_run_completion ||
           ends_attempt(each.header.type);
  });
  return static_cast<std::size_t>(outcome - messages_.begin());
}

std::string LiveAttempt::hand_over(std::size_t count, SimulatedTime time) {
  std::vector<ReceivedFrame> received;
  for (std::size_t i = 0; i < count; ++i) {
    const Message& message = messages_[i];
    const RealSpan span =
        run_.clock ? RealSpan{run_.clock->now(), run_.clock->now()} : message.span;
    received.push_back({.frame = {message.header, message.payload}, .span = span});
  }
  std::string frames = translate_times(received, time);
  messages_.erase(messages_.begin(), messages_.begin() + static_cast<std::ptrdiff_t>(count));
  return frames;
}

// Servers count reset streams against a connection, so the response is read to its end.
void LiveAttempt::abandon(Instant deadline) {
  if (!call_) return;
  end_request();
  if (status_ == 0 && !call_->response(deadline)) return;
  while (now() < deadline && !call_->read(deadline).value_or("").empty()) continue;
}

std::uint64_t LiveAttempt::outside_requests() const {
  return run_.outside_requests ? run_.outside_requests() : 0;
}

}  // namespace perdure::sim::service_test
