// The part of Proxy that attends to slow closures. As on a real server, timers fire while one
// executes, and their results and cancellations reach its handler.
#include <algorithm>
#include <utility>

#include "engine/io/fibers.h"
#include "sim/tools/service_test/journal.h"
#include "sim/tools/service_test/proxy.h"

namespace perdure::sim::service_test {
namespace {

using std::chrono::milliseconds;

bool has_notification(std::string_view frames) {
  return std::ranges::any_of(frames_in(frames), [](const wire::FrameView& frame) {
    return wire::is_notification(frame.header.type);
  });
}

}  // namespace

// Prepares the next turn, which polls the handler, passes on the cluster's messages, or aborts.
void Proxy::await_closure(Attempt& attempt, bool reads_input) {
  AttemptRequest& request = attempt.request;
  Progress& progress = attempt.progress;
  const Instant deadline = attempt.world.fibers.now() + slow_poll;
  slow_[attempt.invocation.number] = &attempt;
  if (attempt.is_cut || attempt.input_ended) {
    attempt.world.fibers.park(deadline, io::Heed::deadline_only);
  } else if (auto frames = read_frames(attempt.exchange, attempt.unread, 1, SIZE_MAX, deadline)) {
    (reads_input ? attempt.was_woken : attempt.missed_input) |= has_notification(*frames);
    if (reads_input) {
      request.body = std::move(*frames);
      progress.entries = attempt.invocation.entries;
    }
  } else if (frames.error().code != Code::timed_out) {
    (frames.error().code == Code::not_found ? attempt.input_ended : attempt.is_cut) = true;
  }
  slow_.erase(attempt.invocation.number);
  const bool is_left = attempt.is_cut || attempt.input_ended;  // by the cluster
  if (is_left) {
    request.ends_request = true;
    request.ends_late = false;
  }
  // The next attempt has the missed input in its journal. It may still need the closure's result,
  // so it is not aborted in turn.
  const bool lacks_input = attempt.missed_input && !progress.was_aborted &&
                           can_stream(attempt.invocation) && parts_.workload.streaming;
  request.aborts =
      attempt.invocation.ended || ((is_left || lacks_input) && attempt.slow_for >= hangs_after);
  if (request.aborts && lacks_input) progress.was_aborted = true;
}

// The simulation may lag behind a closure. Its outcome then waits for the timers that it outlasted.
void Proxy::hold_back_result(Attempt& attempt, std::string_view frames) {
  constexpr std::chrono::seconds hold_max{30};  // in case that the cluster is never idle
  const auto is_outcome = [](const wire::FrameView& frame) {
    return frame.header.type == wire::MessageType::propose_run_completion ||
           frame.header.type == wire::MessageType::error;
  };
  if (attempt.is_cut || std::ranges::none_of(frames_in(frames), is_outcome)) return;
  io::Fibers& fibers = attempt.world.fibers;
  const Instant deadline = fibers.now() + hold_max;
  attempt.has_returned = true;
  slow_[attempt.invocation.number] = &attempt;
  // A retry cancels this fiber. The execution is then wasted and must take no time, because the
  // timer that it has outlasted may have been lost with it.
  while (attempt.slow_for > attempt.progress.closure_time && fibers.now() < deadline &&
         !attempt.is_cut) {
    attempt.is_cut = !fibers.sleep_until(fibers.now() + slow_poll);
  }
  slow_.erase(attempt.invocation.number);
  attempt.has_returned = false;
}

bool Proxy::all_closures_hang() const {
  return std::ranges::all_of(slow_, [](const auto& each) {
    return each.second->slow_for >= hangs_after && !each.second->has_returned;
  });
}

milliseconds Proxy::closure_time_due() const {
  CHECK(has_slow_closures());
  milliseconds due = milliseconds::max();
  for (const auto& [number, attempt] : slow_) {
    if (attempt->is_cut) return milliseconds(0);
    due = std::min(due, attempt->slow_for - attempt->progress.closure_time);
  }
  return std::max(due, milliseconds(0));
}

void Proxy::count_closure_time(milliseconds passed) {
  for (const auto& [number, attempt] : slow_) {
    milliseconds& counted = attempt->progress.closure_time;
    if (!attempt->is_cut)
      counted = std::max(counted, std::min(counted + passed, attempt->slow_for));
  }
}

void Proxy::waive_closure_time() { count_closure_time(std::chrono::years(1)); }

void Proxy::wait_for_closures(bool time_passes) {
  constexpr std::chrono::seconds long_wait{5};
  const auto timer = parts_.invocations.next_timer();
  const bool needs_skip = time_passes && timer && timer->due > parts_.timeline.now() + long_wait;
  std::optional<milliseconds> shortest;
  for (const auto& [number, attempt] : slow_) {
    if (attempt->has_returned) continue;
    shortest = std::min(shortest.value_or(attempt->slow_for), attempt->slow_for);
    // After a timeout, a handler goes on beside its closure, and its SDK announces no waits. It
    // suspends at the end of its request unless it still needs that closure.
    if (needs_skip && attempt->was_woken && attempt->request.replays) {
      attempt->request.ends_request = true;
      attempt->request.ends_late = false;
    }
  }
  // Each call costs a tick. Growing waits keep their sum below the server's inactivity timeout.
  if (shortest) parts_.responses.wait_for_closures(slow_poll + *shortest / 100);
}

}  // namespace perdure::sim::service_test
