#include "engine/replica/lifecycle.h"

#include <algorithm>
#include <utility>

#include "engine/base/check.h"

namespace perdure::replica {

Role role_in(const cluster::PlanLine* line, NodeId node) {
  if (line == nullptr || std::ranges::find(line->replicas, node) == line->replicas.end()) {
    return Role::none;
  }
  return line->leader == node ? Role::leader : Role::follower;
}

void Lifecycle::begin(Instant now) {
  CHECK(!begun_);
  begun_ = now;
}

void Lifecycle::succeeded() {
  CHECK(begun_);
  begun_.reset();
  pause_ = pause_min;
}

Lifecycle::Retry Lifecycle::failed(Instant now, const std::optional<Error>& broken) {
  CHECK(begun_);
  CHECK(now >= *begun_);
  const bool ran_for_a_while = now - *begun_ > pause_max;
  begun_.reset();
  if (ran_for_a_while) pause_ = pause_min;

  // Rebuilding the tables cures damage, so the first failure of that kind is not reported.
  const bool by_damage = broken && broken->code == Code::corrupt;
  const Retry retry{
      .report = !by_damage || broken_by_damage_, .close = broken.has_value(), .pause = pause_};
  broken_by_damage_ |= by_damage;
  suspects_damage_ |= by_damage;
  pause_ = std::min(pause_ * 2, pause_max);

  CHECK(retry.pause >= pause_min);
  CHECK(retry.pause <= pause_max);
  IMPLIES(!retry.report, retry.close);
  return retry;
}

bool Lifecycle::keeps_following(Role assigned) const {
  CHECK(begun_);
  return assigned == Role::follower && !suspects_damage_;
}

bool Lifecycle::keeps_leading(const Leadership& now) const {
  CHECK(begun_);
  if (now.log_ended || now.features_behind) return false;
  return now.assigned == Role::leader && !suspects_damage_;
}

bool Lifecycle::damage_seen() {
  if (std::exchange(damage_handled_, true)) return false;
  suspects_damage_ = true;
  return true;
}

}  // namespace perdure::replica
