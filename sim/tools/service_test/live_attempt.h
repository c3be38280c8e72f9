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
#include "sim/tools/service_test/responsive_time.h"

namespace perdure::sim::service_test {

// What the attempts of one run share.
struct LiveRun {
  std::optional<NetworkThread> network{std::in_place};
  std::chrono::milliseconds timeout{0};
  const ServiceClock* clock = nullptr;  // null if the service reads the real one
  // Passes the responsive time since its last call to all open attempts, and returns how much of it
  // all deployments have had.
  std::function<std::chrono::milliseconds()> measure_closures;
  std::function<bool()> has_closures;               // that are executing, in any attempt
  std::function<std::uint64_t()> outside_requests;  // as in LiveHooks
  Duration pacing_left = std::chrono::seconds(2);
};

// What the attempts at one deployment share.
struct LiveDeployment {
  const EndpointAddress* address = nullptr;  // of the version that took the last turn
  bool announces_waits = true;  // The SDK sends AwaitingOn if the protocol's version has it.
  ResponsiveTime responsive;
  std::chrono::milliseconds responsive_for{0};  // in this run
};

class LiveAttempt {
 public:
  LiveAttempt(LiveRun& run, LiveDeployment& deployment, EndpointAddress address)
      : run_(run), deployment_(deployment), address_(std::move(address)) {}

  bool is_at(const LiveDeployment& deployment) const { return &deployment == &deployment_; }
  bool is_in_closure() const;

  // Errors continue the sentence "the endpoint ...". retry_later: the connection broke.
  Result<Turn> take_turn(const AttemptRequest& request);
  // Also between turns, because a closure goes on while the simulation attends to other things.
  void count_closure_time(std::chrono::milliseconds span);
  // Ends the request, and gives closures until `deadline` to return.
  void abandon(Instant deadline);

 private:
  struct Message {
    wire::FrameHeader header;
    std::string payload;
    RealSpan span;  // by the real clock
  };

  void keep_pace(Duration simulated);
  Result<void> send(const AttemptRequest& request);
  void end_request();
  bool may_wait_for_cluster() const;
  Result<TurnEnd> await_end_of_turn(const AttemptRequest& request);
  void end_request_if_due(const AttemptRequest& request);
  bool is_slow() const;
  bool announces_waits(const AttemptRequest& request) const;
  Duration silence_allowed(const AttemptRequest& request) const;
  Result<bool> receive(Instant deadline);
  Result<void> parse_unread();
  std::size_t messages_through_first_closure() const;
  std::size_t messages_before_outcome() const;
  std::string hand_over(std::size_t count, SimulatedTime time);
  std::uint64_t outside_requests() const;
  Instant now() const { return run_.network->fibers().now(); }

  LiveRun& run_;
  LiveDeployment& deployment_;
  const EndpointAddress address_;
  std::string handler_;
  std::unique_ptr<io::HttpCall> call_;
  std::optional<Error> error_;  // of a read between turns
  int status_ = 0;
  bool streams_ = false, ends_late_ = false, request_ended_ = false, response_ended_ = false;
  bool busy_ = false, slow_ = false;  // as the last turn ended
  bool became_slow_ = false;          // since then
  std::string unread_;
  std::deque<Message> messages_;  // not yet handed over
  HandlerActivity activity_;

  // A turn without input that follows a busy or slow one continues it, and leaves these as they
  // are.
  Instant began_at_, heard_at_;
  WallTime began_;
  std::size_t bytes_received_ = 0;
  // Responsive time in a closure: since the last message, and that which no turn has reported.
  std::chrono::milliseconds closure_silence_{0}, unreported_{0};
  // Of the last turn before which the handler was certainly not in a closure.
  std::uint64_t outside_requests_before_ = 0;
};

}  // namespace perdure::sim::service_test
