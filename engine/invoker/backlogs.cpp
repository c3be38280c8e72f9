#include "engine/invoker/backlogs.h"

#include <algorithm>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/probe.h"

namespace perdure::invoker {
namespace {

// With much memory, it is the CPU time of the retries that must be bounded.
constexpr std::size_t retrying_max = 16'384;
// The rate grows while more than a quarter of the attempts succeed.
constexpr std::size_t credit_per_success = 4, credit_max = 4'096;
constexpr Duration retry_on_disk_interval = std::chrono::milliseconds(5);
constexpr Duration retry_on_disk_delay_max = std::chrono::minutes(5);
constexpr Duration full_queue_pause = std::chrono::milliseconds(10);

}  // namespace

void Backlogs::join(Place& place, std::string_view service, Kind kind) {
  leave(place);
  auto found = services_.find(service);
  if (found == services_.end()) found = services_.emplace(service, Service()).first;
  place = {.service = &*found, .kind = kind};
  Service& own = found->second;
  ++own.waiting;
  if (kind == Kind::dispatched) {
    ++own.dispatched;
    ++dispatched_;
  } else if (kind == Kind::retrying) {
    ++retrying_;
    if (++own.retrying == failing_from()) ++failing_;
  }
}

void Backlogs::remove(Place& place) {
  auto& [name, own] = *std::exchange(place.service, nullptr);
  CHECK(own.waiting > 0);
  if (place.kind == Kind::dispatched) {
    --own.dispatched;
    --dispatched_;
  } else if (place.kind == Kind::retrying) {
    --retrying_;
    if (own.retrying-- == failing_from()) --failing_;
  }
  if (--own.waiting == 0) services_.erase(services_.find(name));
}

void Backlogs::add_credit(std::string_view service) {
  const auto found = services_.find(service);
  if (found == services_.end()) return;
  found->second.credit = std::min(found->second.credit + credit_per_success, credit_max);
}

std::size_t Backlogs::failing_from() const {
  return std::clamp<std::size_t>(places_ / 4, 1, retrying_max);
}

bool Backlogs::has_place(std::string_view service, std::size_t waiting) const {
  const auto found = services_.find(service);
  return found == services_.end() || found->second.waiting < places_ - std::min(waiting, places_);
}

bool Backlogs::has_place_for_retry(std::string_view service) const {
  const auto found = services_.find(service);
  return found == services_.end() ||
         found->second.retrying < places_ - std::min(retrying_, places_);
}

// They wait as timers, because a lane for each scope would take memory.
Duration Backlogs::delay_retry(std::string_view service, Instant now) {
  Instant& last = services_.find(service)->second.last_retry_on_disk;
  last = std::clamp(last + retry_on_disk_interval, now, now + retry_on_disk_delay_max);
  return last - now;
}

bool Backlogs::is_failing(std::string_view service) const {
  const auto found = services_.find(service);
  return found != services_.end() && found->second.retrying >= failing_from();
}

// Scopes are not paced, so that one tenant's failures do not hold back another's work.
Duration Backlogs::take_turn(const Head& head, Instant now) {
  const auto found = services_.find(head.service);
  if (found == services_.end()) return {};
  Service& own = found->second;
  if (own.dispatched >= dispatched_max) return full_queue_pause;
  if (head.has_started || head.has_scope || own.retrying < failing_from()) return {};
  if (own.credit > 0) {
    --own.credit;
    return {};
  }
  Instant& next_probe = own.next_probe[head.partition];
  PROBE_IF(now < next_probe, "invoker.failing_service_paced");
  if (now < next_probe) return next_probe - now;
  next_probe = now + probe_interval;
  return {};
}

}  // namespace perdure::invoker
