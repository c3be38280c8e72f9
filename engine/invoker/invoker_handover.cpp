// How the Invoker lets running steps finish before a planned change of leader, or a stop.
#include <algorithm>
#include <vector>

#include "engine/base/probe.h"
#include "engine/invoker/invoker.h"
#include "engine/io/trace.h"

namespace perdure::invoker {
namespace {

constexpr Duration attempts_poll_interval = std::chrono::milliseconds(5);

}  // namespace

bool Invoker::prepare_handover(PartitionId partition, Duration limit) {
  io::Fibers& fibers = world_.fibers;
  const auto [found, is_new] = shared_.handovers.try_emplace(partition, fibers.now());
  Handover& handover = found->second;
  handover.renew(fibers.now());
  if (is_new && !std::exchange(expires_handovers_, true))
    fibers_.start("invoker.handovers", [this] { expire_handovers(); });
  const bool runs_slow_attempt = std::ranges::any_of(running_, [&](const Live* live) {
    const wire::Target* const target = live->attempt ? live->attempt->target() : nullptr;
    return live->partition == partition && target != nullptr && handover.is_slow(*target);
  });
  if (fibers.now() - handover.began() >= limit) {
    if (runs_slow_attempt)
      world_.trace.event(io::Level::warn, "invoker.drain.expired",
                         {{"partition", partition.raw()}});
    return true;
  }
  if (runs_slow_attempt) return false;
  handover.hold_all(true);
  if (wind_down(partition, fibers.now() + Handover::grace)) return true;

  const auto remaining = shared_.handovers.find(partition);  // The wait may have ended it.
  if (remaining == shared_.handovers.end()) return false;
  PROBE("invoker.handover_waits_for_step");
  for (const Live* live : running_) {
    if (live->partition == partition && live->attempt && live->attempt->target())
      remaining->second.add_slow(*live->attempt->target());
  }
  remaining->second.hold_all(false);
  release_held(partition);
  return false;
}

void Invoker::wait_for_steps(Instant deadline) {
  io::Fibers& fibers = world_.fibers;
  const std::uint64_t last_token = tokens_;
  bool is_any_running = false;
  do {
    is_any_running = false;
    for (const Live* live : running_) {
      if (live->token > last_token || live->attempt == nullptr) continue;
      is_any_running = true;
      live->attempt->end_request();
    }
  } while (is_any_running && fibers.now() < deadline &&
           fibers.sleep_until(fibers.now() + attempts_poll_interval));
}

void Invoker::finish_attempts(Instant deadline) {
  shared_.is_stopping = true;
  if (!wind_down(std::nullopt, deadline))
    world_.trace.event(io::Level::warn, "invoker.drain.expired", {{"attempts", in_flight()}});
}

// Returns whether, by the deadline, no attempt has reached a handler and all results are applied.
bool Invoker::wind_down(std::optional<PartitionId> partition, Instant deadline) {
  const auto is_affected = [partition](const Live& live) {
    return partition.value_or(live.partition) == live.partition;
  };
  const auto awaits_log = [&](const auto& entry) {
    return entry.second.outstanding > 0 && is_affected(entry.second);
  };
  io::Fibers& fibers = world_.fibers;
  while (true) {
    bool is_any_running = false;
    for (const Live* live : running_) {
      if (!is_affected(*live) || live->attempt == nullptr || !live->attempt->target()) continue;
      is_any_running = true;
      live->attempt->end_request();
    }
    if (!is_any_running && std::ranges::none_of(live_, awaits_log)) return true;
    if (fibers.now() >= deadline || !fibers.sleep_until(fibers.now() + attempts_poll_interval))
      return false;
  }
}

// Those that are still held find that out again, once they have read their journals.
void Invoker::release_held(PartitionId partition) {
  std::vector<wire::InvocationId> held;
  for (const auto& [id, live] : live_) {
    if (live.partition == partition && live.is_held) held.push_back(id);
  }
  for (const wire::InvocationId& id : held) retry_now(id);
}

void Invoker::expire_handovers() {
  io::Fibers& fibers = world_.fibers;
  while (!shared_.handovers.empty() && fibers.sleep_until(fibers.now() + Handover::grace)) {
    for (auto at = shared_.handovers.begin(); at != shared_.handovers.end();) {
      const auto handover = at++;
      const PartitionId partition = handover->first;
      if (fibers.now() < handover->second.next_expiry()) continue;
      PROBE("invoker.handover_expired");
      if (handover->second.holds_all()) {
        handover->second.hold_all(false);
      } else {
        shared_.handovers.erase(handover);
      }
      release_held(partition);
    }
  }
  expires_handovers_ = false;
}

}  // namespace perdure::invoker
