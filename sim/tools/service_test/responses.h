// sim/tools/service_test/responses.h
//
// Where a simulation gets the endpoint's responses: from the real endpoint, or from a recording.
// These are its only input besides the schedule, so the same responses give the same run.
//
// An attempt consists of turns. In each, the simulation sends some messages and stands still until
// the handler has reacted. A request-response attempt ends its request in the first turn.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/result.h"
#include "engine/io/http.h"
#include "sim/tools/service_test/endpoint.h"
#include "sim/tools/service_test/http_client.h"
#include "sim/tools/service_test/time_translation.h"

namespace perdure::sim::service_test {

struct AttemptRequest {
  bool upgraded = false;  // it goes to the second version
  std::string handler;    // "Service/handler"
  io::Headers headers;
  std::string body;
  SimulatedTime time;
  std::chrono::milliseconds real_pause{0};  // before the request is sent

  std::uint64_t attempt = 0;  // The turns of one attempt have the same number.
  bool ends_request = true;
  bool replays = true;    // false for a session object
  bool overlaps = false;  // The turn ends as soon as a closure starts.
  Duration paced{0};      // So much real time is to lie between the previous turn and this one.
  // An invocation starts or a sleep has ended. On a real server, both are always a little late.
  bool ticks_clock = false;
  // The request ends only once the handler waits, so that input can still reach it during a
  // closure.
  bool ends_late = false;
  bool aborts = false;         // the attempt, whose closure is slow
  std::size_t deployment = 0;  // as in Services::deployments()
};

// Recordings store these numbers.
enum class TurnEnd {
  ended,       // with an End, Suspension or Error message
  waits,       // for more input
  busy,        // The handler is still working. The next turn sends no messages.
  broken,      // The connection broke, or the handler did not suspend and was aborted.
  no_handler,  // The second version lacks the handler.
  slow,        // A closure is still executing. The next turn returns at once if nothing is new.
};

inline bool stays_open(TurnEnd end) {
  return end == TurnEnd::waits || end == TurnEnd::busy || end == TurnEnd::slow;
}

// The time between the turns of a busy handler, both simulated and at most real.
inline constexpr std::chrono::milliseconds busy_poll{5};
// In a test runner, the cluster runs on once a handler has been silent for so long. After as long
// again, it takes the requests of the test, for which the handler may be waiting.
inline constexpr std::chrono::milliseconds blocked_after{1000};
// A closure takes no simulated time unless it executes for so long (responsive_time.h).
inline constexpr std::chrono::milliseconds slow_after{100};
// After so long, it may be waiting for the test, or may hang.
inline constexpr std::chrono::milliseconds hangs_after{2000};
inline constexpr std::chrono::milliseconds slow_poll{10};

struct SlowClosure {
  std::chrono::milliseconds took{0};  // since the last turn
  bool reads_input = false;           // The request is still open.
};

struct Turn {
  std::string frames;  // whole, and with simulated times in them
  TurnEnd end = TurnEnd::ended;
  SlowClosure closure;  // if this turn or the last one ends as slow
};

struct RecordedResponse {
  std::uint64_t request_hash = 0;
  std::string frames;
  TurnEnd end = TurnEnd::ended;
  SlowClosure closure;
};

// Whether `frames` are whole, and the last of them ends an attempt.
bool is_whole_response(std::string_view frames);

class Responses {
 public:
  virtual ~Responses() = default;
  // Blocks, while simulated time stands still. Returns whole frames with simulated times in them,
  // of which the last is an End, Suspension or Error. Returns none if the second version lacks the
  // handler. An error has a message for the user, and ends the run.
  virtual Result<std::string> respond(const AttemptRequest& request) = 0;
  // The same for one turn. The default serves only request-response attempts.
  virtual Result<Turn> take_turn(const AttemptRequest& request);
  // Replaces the service's process. No attempt is open.
  virtual Result<void> restart_service() { return {}; }
  // Lets slow closures execute for about that much real time.
  virtual void wait_for_closures(std::chrono::milliseconds /*span*/) {}
  // Moves the service's clock, if that is possible, and returns what it shows.
  virtual WallTime follow(WallTime simulated) { return simulated; }
};

struct LiveHooks {
  // Restarts the endpoints, and returns "host:port" of each of Endpoint::addresses().
  std::function<Result<std::vector<std::string>>()> restart;
  // How many requests the service has sent to the simulated cluster. Any thread may call it.
  std::function<std::uint64_t()> outside_requests;
};

class LiveResponses final : public Responses {
 public:
  explicit LiveResponses(const Endpoint& endpoint, LiveHooks hooks = {});
  ~LiveResponses() override;
  Result<std::string> respond(const AttemptRequest& request) override;
  Result<Turn> take_turn(const AttemptRequest& request) override;
  Result<void> restart_service() override;
  void wait_for_closures(std::chrono::milliseconds span) override { let_service_run(span); }
  WallTime follow(WallTime simulated) override;
  // Lets that much real time pass, and returns how much of it counts (responsive_time.h).
  std::chrono::milliseconds let_service_run(std::chrono::milliseconds span);
  std::vector<RecordedResponse>& recorded() { return recorded_; }

 private:
  struct Attempts;
  Result<Turn> turn_on_network(const EndpointAddress& address, const AttemptRequest& request);

  const LiveHooks hooks_;
  std::vector<EndpointAddress> addresses_;
  ServiceClock* const clock_;
  const std::unique_ptr<Attempts> attempts_;
  std::chrono::milliseconds pause_left_{2000};  // shared by all invocations that keep failing
  std::vector<RecordedResponse> recorded_;
};

class ReplayedResponses final : public Responses {
 public:
  // Without `exact`, the requests may differ from the recorded ones.
  explicit ReplayedResponses(const std::vector<RecordedResponse>& recorded, bool exact = true)
      : recorded_(recorded), exact_(exact) {}
  Result<std::string> respond(const AttemptRequest& request) override;
  Result<Turn> take_turn(const AttemptRequest& request) override;

 private:
  const std::vector<RecordedResponse>& recorded_;
  const bool exact_;
  std::size_t next_ = 0;
};

}  // namespace perdure::sim::service_test
