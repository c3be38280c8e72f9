// One attempt at the real endpoint, which the simulation drives turn by turn (responses.h). It is
// used and destroyed in fibers of the network thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "sim/tools/service_test/handler_activity.h"
#include "sim/tools/service_test/network_thread.h"
#include "sim/tools/service_test/responses.h"

namespace perdure::sim::service_test {

// What the attempts of one run share.
struct LiveRun {
  std::optional<NetworkThread> network{std::in_place};
  std::chrono::milliseconds timeout{0};
  bool moves_clock = false;  // The service's clock is ahead by SimulatedTime::clock_shift.
  std::function<std::uint64_t()> outside_requests;  // as in LiveHooks
  bool announces_waits = true;  // The SDK sends AwaitingOn if the protocol's version has it.
  Duration pacing_left = std::chrono::seconds(2);
};

class LiveAttempt {
 public:
  LiveAttempt(LiveRun& run, EndpointAddress address) : run_(run), address_(std::move(address)) {}

  // Errors continue the sentence "the endpoint ...". retry_later: the connection broke.
  Result<Turn> take_turn(const AttemptRequest& request);
  // Ends the request, and gives closures until `deadline` to return.
  void abandon(Instant deadline);

 private:
  struct Message {
    wire::FrameHeader header;
    std::string payload;
    RealSpan span;  // by the service's clock
  };

  void keep_pace(Duration simulated);
  Result<void> send(const AttemptRequest& request);
  void end_request();
  bool may_wait_for_cluster() const;
  Result<TurnEnd> await_end_of_turn(const AttemptRequest& request);
  Duration silence_allowed(const AttemptRequest& request) const;
  Result<bool> receive(const AttemptRequest& request, Instant deadline);
  Result<void> parse_unread(const AttemptRequest& request);
  std::size_t messages_through_first_closure() const;
  std::string hand_over(std::size_t count, SimulatedTime time);
  WallTime service_now(const AttemptRequest& request) const;
  std::uint64_t outside_requests() const;
  Instant now() const { return run_.network->fibers().now(); }

  LiveRun& run_;
  const EndpointAddress address_;
  std::unique_ptr<io::HttpCall> call_;
  int status_ = 0;
  bool streams_ = false, request_ended_ = false, response_ended_ = false, busy_ = false;
  std::string unread_;
  std::deque<Message> messages_;  // not yet handed over
  HandlerActivity activity_;

  // A turn that follows a busy one continues it, and leaves these as they are.
  Instant began_at_, heard_at_;
  WallTime began_;
  std::size_t bytes_received_ = 0;
  // These are of the last turn before which the handler was certainly not in a closure.
  WallTime closures_began_;
  std::uint64_t outside_requests_before_ = 0;
};

}  // namespace perdure::sim::service_test
