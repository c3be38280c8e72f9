#include "sim/tools/service_test/responses.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <thread>
#include <utility>

#include "engine/base/bytes.h"
#include "sim/tools/service_test/journal.h"
#include "sim/tools/service_test/live_attempt.h"
#include "sim/tools/service_test/service_clock.h"

namespace perdure::sim::service_test {
namespace {

Result<std::string> whole_response(Result<Turn> result) {
  TRY(turn, std::move(result));
  if (turn.end == TurnEnd::busy || turn.end == TurnEnd::slow) {
    return fail(Code::failed, "the handler is still working");
  }
  return std::move(turn.frames);
}

}  // namespace

bool is_whole_response(std::string_view frames) {
  while (const auto frame = wire::next_frame(frames)) {
    if (frames.empty()) return ends_attempt(frame->header.type);
  }
  return false;
}

Result<Turn> Responses::take_turn(const AttemptRequest& request) {
  TRY(frames, respond(request));
  const TurnEnd end = frames.empty() ? TurnEnd::no_handler : TurnEnd::ended;
  return Turn{.frames = std::move(frames), .end = end};
}

struct LiveResponses::Attempts {
  LiveRun run;
  std::vector<LiveDeployment> deployments;
  std::map<std::uint64_t, LiveAttempt> open;
  std::chrono::milliseconds all_responsive_for{0};

  std::chrono::milliseconds measure_closures() {
    auto least = std::chrono::milliseconds::max();
    for (LiveDeployment& deployment : deployments) {
      const auto counted = deployment.responsive.measure(*run.network, *deployment.address);
      for (auto& [number, attempt] : open) {
        if (attempt.is_at(deployment)) attempt.count_closure_time(counted);
      }
      deployment.responsive_for += counted;
      least = std::min(least, deployment.responsive_for);
    }
    return least - std::exchange(all_responsive_for, least);
  }

  Instant soon() { return run.network->fibers().now() + std::chrono::seconds(1); }
  // A closure that went on could change outside state during the next run.
  void close_connections() {
    run.network->run([this] {
      const Instant deadline = soon();
      for (auto& [number, attempt] : open) attempt.abandon(deadline);
      open.clear();
      for (LiveDeployment& deployment : deployments) deployment.responsive = {};
    });
    run.network.reset();
  }
};

LiveResponses::LiveResponses(const Endpoint& endpoint, LiveHooks hooks)
    : hooks_(std::move(hooks)),
      addresses_(endpoint.addresses()),
      clock_(endpoint.clock()),
      attempts_(std::make_unique<Attempts>()) {
  attempts_->run.timeout = endpoint.timeout();
  attempts_->run.clock = clock_;
  attempts_->run.outside_requests = hooks_.outside_requests;
  attempts_->run.measure_closures = [this] { return attempts_->measure_closures(); };
  attempts_->run.has_closures = [this] {
    return std::ranges::any_of(attempts_->open,
                               [](const auto& each) { return each.second.is_in_closure(); });
  };
  for (std::size_t i = 0; i < endpoint.services().deployments().size(); ++i) {
    attempts_->deployments.push_back(
        {.address = &addresses_[i], .announces_waits = !addresses_[i].sdk.starts_with("perdure")});
  }
}

LiveResponses::~LiveResponses() {
  attempts_->close_connections();
  if (clock_ != nullptr) clock_->release();
}

// An endpoint may close a kept connection just as it is used. Sending again is safe, because a
// handler must tolerate a repeated attempt.
Result<Turn> LiveResponses::turn_on_network(const EndpointAddress& address,
                                            const AttemptRequest& request) {
  constexpr int tries = 3;
  io::Fibers& fibers = attempts_->run.network->fibers();
  if (request.aborts) {
    attempts_->open.erase(request.attempt);
    return Turn{.end = TurnEnd::broken};
  }
  for (int tried = 1;; ++tried) {
    const auto [entry, opens] = attempts_->open.try_emplace(
        request.attempt, attempts_->run, attempts_->deployments.at(request.deployment), address);
    Result<Turn> turn = entry->second.take_turn(request);
    if (turn && stays_open(turn->end)) return turn;
    if (turn && turn->end != TurnEnd::broken) entry->second.abandon(attempts_->soon());
    attempts_->open.erase(entry);
    if (turn || turn.error().code != Code::retry_later || tried == tries) return turn;
    if (!opens) return Turn{.end = TurnEnd::broken};
    TRY_VOID(fibers.sleep_until(fibers.now() + std::chrono::milliseconds(20 * tried)));
  }
}

Result<Turn> LiveResponses::take_turn(const AttemptRequest& request) {
  const EndpointAddress& address =
      request.upgraded ? addresses_.back() : addresses_.at(request.deployment);
  attempts_->deployments.at(request.deployment).address = &address;
  const std::chrono::milliseconds pause = std::min(request.real_pause, pause_left_);
  pause_left_ -= pause;
  std::this_thread::sleep_for(pause);
  follow(request.time.now);
  if (clock_ != nullptr && request.ticks_clock) clock_->tick();
  Result<Turn> turn;
  attempts_->run.network->run([&] { turn = turn_on_network(address, request); });
  if (!turn) {
    return fail(Code::failed,
                fmt::format("the endpoint {} {}", address.url(), turn.error().detail));
  }
  recorded_.push_back({.request_hash = hash64(request.body),
                       .frames = turn->frames,
                       .end = turn->end,
                       .closure = turn->closure});
  return turn;
}

WallTime LiveResponses::follow(WallTime simulated) {
  if (clock_ == nullptr) return real_now();
  clock_->follow(simulated);
  return clock_->now();
}

// A process that does not respond may itself be blocked on the cluster, so this gives up on it.
std::chrono::milliseconds LiveResponses::let_service_run(std::chrono::milliseconds span) {
  LiveRun& run = attempts_->run;
  std::chrono::milliseconds counted{0};
  run.network->run([&] {
    io::Fibers& fibers = run.network->fibers();
    const Instant deadline = fibers.now() + span + blocked_after;
    while (counted < span && fibers.now() < deadline) {
      (void)fibers.sleep_until(fibers.now() + slow_poll);
      counted += run.measure_closures();
    }
  });
  return counted;
}

Result<std::string> LiveResponses::respond(const AttemptRequest& request) {
  return whole_response(take_turn(request));
}

Result<void> LiveResponses::restart_service() {
  if (!hooks_.restart)
    return fail(Code::failed, "this schedule restarts the service, so it needs --run");
  attempts_->close_connections();
  if (clock_ != nullptr) clock_->release();
  const auto authorities = hooks_.restart();
  attempts_->run.network.emplace();
  if (!authorities) {
    return fail(Code::failed,
                "cannot restart the service (see --restarts): " + authorities.error().detail);
  }
  for (std::size_t i = 0; i < addresses_.size(); ++i)
    addresses_[i].target.authority = authorities->at(i);
  return {};
}

Result<Turn> ReplayedResponses::take_turn(const AttemptRequest& request) {
  if (next_ == recorded_.size() ||
      (exact_ && recorded_[next_].request_hash != hash64(request.body))) {
    return fail(Code::failed, fmt::format("request {} is not the recorded one", next_ + 1));
  }
  const RecordedResponse& response = recorded_[next_++];
  return Turn{.frames = response.frames, .end = response.end, .closure = response.closure};
}

Result<std::string> ReplayedResponses::respond(const AttemptRequest& request) {
  return whole_response(take_turn(request));
}

}  // namespace perdure::sim::service_test
