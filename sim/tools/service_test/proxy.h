// sim/tools/service_test/proxy.h
//
// The deployments that the simulated cluster calls. It relays each attempt to its real endpoint:
//
//     read the journal ──► one turn of the handler ──► wait ──► deliver all frames, or the first
//     few
//                     ┌──► (simulated time stands)    (simulated)                │
//                     └─── read completions, or end the request  ◄── if it streams
//
// A cut or a long delay is a point fault, addressed by the invocation's lineage and the number of
// the turn. A cut before the result of a ctx.run makes the next attempt run the closure again.
//
// An attempt whose journal is older than one that the endpoint has already seen is dropped, and an
// attempt starts only when the one before it has ended. So the steps of one invocation reach the
// outside world in order, unless a closure is given up because it hangs.
//
// proxy.cpp admits and relays attempts. proxy_closures.cpp attends to slow closures, and
// proxy_steps.cpp records and judges what handlers do.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "engine/io/http.h"
#include "engine/io/world.h"
#include "sim/tools/service_test/invocations.h"
#include "sim/tools/service_test/responses.h"
#include "sim/tools/service_test/retries.h"
#include "sim/tools/service_test/timeline.h"
#include "sim/tools/service_test/workload.h"

namespace perdure::sim::service_test {

// A mark at each step, which triggers the scheduled faults. A step is the first turn of an attempt,
// or a later turn with new commands. So a workload has about as many steps in either mode.
inline constexpr std::string_view attempt_mark = "endpoint.attempt";
inline constexpr std::string_view repeat_mark = "endpoint.runs_repeated";
inline constexpr std::string_view request_mark = "endpoint.requests";
inline constexpr std::string_view stream_mark = "endpoint.streams";

// Whether a fault has hit each step, by its handler and description. A closure is hit if it
// executes again, and a wait if the handler is replayed after it.
using DisturbedSteps = std::map<std::string, bool>;

// The faults of the first seeds, which hit every step instead of random ones.
enum class Sweep {
  none,
  lose_results,  // The result of each closure is lost once.
  replay_live,   // Attempts stream for as long as they can, and a replay then checks their steps.
};

struct ProxyOptions {
  double cut_chance = 0, delay_chance = 0;  // per turn
  std::chrono::milliseconds latency_max{1};
  std::uint64_t upgrade_at = 0;             // the first step that the second version gets; 0: none
  std::uint64_t restart_at = 0;             // the step before which the service restarts; 0: none
  double stream_chance = 0;                 // per attempt
  double overlap_chance = 0;                // per turn of a streaming attempt
  std::chrono::milliseconds inactivity{0};  // after which such an attempt is asked to suspend
  bool paced = false;  // While it waits, real time keeps up with simulated time.
  std::function<void(const Invocation&)> on_step;  // called while faults apply
  Sweep sweep = Sweep::none;
};

class Proxy {
 public:
  struct Parts {
    Universe& universe;
    const Services& services;
    const Workload& workload;
    const Invocations& invocations;
    Timeline& timeline;
    Responses& responses;
  };
  Proxy(const Parts& parts, const ProxyOptions& options);

  // The path at which it serves the deployment with that index in Services::deployments().
  static std::string path_of(std::size_t deployment);
  void serve(io::World& world, io::Exchange& exchange);

  // Faults apply, and attempts count towards the upgrade, between these two calls.
  void start_faults() { faults_ = counts_ = true; }
  void stop_faults() { faults_ = false; }
  void upgrade_if_due(bool workload_ended);

  // When the invocation's next attempt will be let through, if that is in the future.
  std::optional<WallTime> held_until(const Invocation& invocation) const;
  // The step that a completion belongs to, such as `await promise "paid"`; empty if unknown.
  std::string step_of(const Invocation& invocation, std::uint32_t completion_id) const;
  // Reports the invocations that the second version could not replay. False: there are none.
  bool report_upgrade_mismatches();
  // The invocation that has used up Workload::steps_max, or was attempted when all together had
  // used up ten times as many. Null until then.
  const Invocation* over_limit() const { return over_limit_; }
  std::uint64_t attempts() const { return attempts_; }             // counts steps
  bool has_open_attempts() const { return open_ > slow_.size(); }  // other than the slow ones
  bool has_busy_attempts() const { return busy_ > 0; }
  // Whether all open attempts wait for the cluster's input, or with `or_busy`, are busy.
  bool all_attempts_wait(bool or_busy) const { return open_ == waiting_ + (or_busy ? busy_ : 0); }
  std::uint64_t writes() const { return writes_; }  // to the cluster

  // A slow closure goes on only as real time passes.
  bool has_slow_closures() const { return !slow_.empty(); }
  bool has_slow_closure(const Invocation& invocation) const {
    return slow_.contains(invocation.number);
  }
  bool all_closures_hang() const;
  // How much simulated time may pass because all of them have taken it. An execution that a fault
  // has wasted takes none.
  std::chrono::milliseconds closure_time_due() const;
  void count_closure_time(std::chrono::milliseconds passed);
  void waive_closure_time();
  void wait_for_closures(bool time_passes);  // blocks briefly

  const DisturbedSteps& disturbed_steps() const { return disturbed_; }
  // A sentence, by handler, on invocations that keep failing or that failed with no caller to see
  // it.
  std::map<std::string, std::string> unnoticed_failures() const;
  void note_send(const wire::InvocationId& id) { sent_.insert(id); }  // a client's one-way call

  // True once the open attempts have been cut for a restart. New ones wait for restarted().
  bool ready_for_restart() const { return restart_due() && open_ == 0; }
  void restarted() { restarted_ = true; }
  // A response that needs larger segments than the nodes have is kept back until they have them.
  std::uint64_t segment_bytes_needed() const { return segment_bytes_needed_; }
  void set_segment_bytes(std::uint64_t bytes) { segment_bytes_ = bytes; }

 private:
  struct Progress {
    std::uint32_t attempts = 0;
    std::uint32_t entries = 0;  // of the longest journal that the endpoint has seen
    bool began_before_upgrade = false;
    bool cancelled = false;
    bool was_broken = false;  // Its next attempt does not stream, and so gets the whole timeout.
    std::optional<io::FiberId> relay;           // of its open attempt
    std::optional<std::string> kept_back;       // the rest of a response
    std::size_t commands = 0;                   // that precede it
    std::chrono::milliseconds closure_time{0};  // that has been simulated for its current closures
    bool was_aborted = false;                   // in them
    std::string last_error;    // of the handler itself; empty once it has got further
    std::uint32_t errors = 0;  // in a row, up to that one
    bool was_awaited = false;  // by another invocation, when it last failed
    Retries retries;
    WallTime held_until;
    std::optional<wire::Failure> killed;  // by its retry policy
    std::uint32_t rejections = 0;         // of its steps by the server, since the journal grew
    std::map<std::uint32_t, std::string> steps;   // by completion id
    std::map<std::uint32_t, std::uint32_t> runs;  // how often each closure has returned
    std::map<std::string, std::uint32_t> swept;   // results that the sweep has lost, by description
    std::set<std::uint32_t> ended;                // sleeps and runs whose end the handler has seen
    std::set<std::string> waits;                  // since the last replay, as in DisturbedSteps
  };
  struct Attempt {
    const Invocation& invocation;
    Progress& progress;
    io::World& world;
    io::Exchange& exchange;
    wire::StartMessage start;
    std::string journal;
    std::string unread;  // the part of the cluster's request that has not been relayed
    Dice dice;
    AttemptRequest request;  // of the next turn
    std::uint32_t turns = 0;
    bool sleeps_long = false;  // by its last command
    bool has_responded = false;
    bool is_cut = false;                    // Nothing more reaches the cluster.
    std::chrono::milliseconds slow_for{0};  // since a closure last returned
    bool was_woken = false;                 // A result has reached it during a slow closure.
    bool missed_input = false;              // One has not, because its request had ended.
    bool input_ended = false;
    bool has_returned = false;  // Its slow closure has, and the result is held back.
  };

  void serve_manifest(io::Exchange& exchange) const;
  bool admit(Attempt& attempt);
  bool respond_without_endpoint(Attempt& attempt);
  void count_step(Attempt& attempt);
  bool restart_due() const;
  bool is_upgraded(const Invocation& invocation) const;
  bool can_stream(const Invocation& invocation) const;
  void cut_open_attempts(io::Fibers& fibers);
  AttemptRequest first_request(const Attempt& attempt, std::string_view journal,
                               std::uint32_t entries);
  void relay(Attempt& attempt);
  std::optional<Turn> take_turn(Attempt& attempt);
  void await_input(Attempt& attempt);
  void await_closure(Attempt& attempt, bool reads_input);
  void hold_back_result(Attempt& attempt, std::string_view frames);
  static Result<std::string> read_frames(io::Exchange& exchange, std::string& unread,
                                         std::size_t least, std::size_t most, Instant deadline);
  bool fits_segments(std::string_view frames);
  void deliver(Attempt& attempt, std::string_view response);
  std::optional<std::size_t> draw_cut(Attempt& attempt, const std::vector<wire::FrameView>& frames);
  void write(Attempt& attempt, std::string_view frames);
  Duration draw_latency(Attempt& attempt);

  void note_start(Attempt& attempt);
  void note_input(Attempt& attempt, std::string_view frames);
  void note_frame(Attempt& attempt, const wire::FrameView& frame, bool delivered);
  void note_step(Attempt& attempt, const wire::FrameView& command);
  void handle_mismatch(Attempt& attempt, const std::optional<wire::ErrorMessage>& error);
  std::string handle_error(Attempt& attempt, const wire::ErrorMessage& error);
  static std::string frames_of_kill(std::string_view journal, const wire::Failure& failure);
  void see_failed_attempt(const TraceEvent& event);

  const Parts parts_;
  const ProxyOptions options_;
  std::map<std::uint32_t, Progress> progress_;  // by the invocation's number
  std::uint64_t attempts_ = 0, counted_attempts_ = 0, requests_ = 0, writes_ = 0;
  std::uint32_t open_ = 0, busy_ = 0, waiting_ = 0;  // attempts
  std::map<std::uint32_t, Attempt*> slow_;           // by the invocation's number
  std::set<std::string> stalling_;  // handlers that did not suspend when their request ended late
  DisturbedSteps disturbed_;
  std::set<wire::InvocationId> sent_;
  std::uint64_t segment_bytes_ = 0, segment_bytes_needed_ = 0;
  bool faults_ = false, counts_ = false, upgraded_ = false, restarted_ = false;
  const Invocation* over_limit_ = nullptr;
  std::vector<const Invocation*> unreplayable_;
  std::string first_unreplayable_;  // its journal beside its replay
};

}  // namespace perdure::sim::service_test
