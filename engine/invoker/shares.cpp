#include "engine/invoker/shares.h"

#include <algorithm>
#include <utility>

#include "engine/base/check.h"

namespace perdure::invoker {
namespace {

constexpr std::size_t attempts_per_reserved_slot = 8;

}  // namespace

bool Shares::open_to_all(Load load) const {
  return has_slot(load, load.attempts, 1) && has_bytes(load);
}

bool Shares::has_bytes(Load load) const {
  return load.bytes + options_.attempt_bytes <= options_.bytes_max || load.attempts == 0;
}

// For a deployment with `own` attempts, which is one of `active` that run or wait.
bool Shares::has_slot(Load load, std::size_t own, std::size_t active) const {
  if (load.attempts >= options_.attempts_max) return false;
  if (own == 0 || load.deployments < 2) return true;
  const std::size_t idle = load.deployments - std::min(active, load.deployments);
  const std::size_t reserve =
      std::max(own / attempts_per_reserved_slot + 1, std::min(idle, options_.attempts_max / 4));
  return options_.attempts_max - load.attempts > reserve;
}

void Shares::wait(wire::DeploymentId deployment, const wire::InvocationId& invocation) {
  wait(deployment, invocation, SIZE_MAX);
}

void Shares::wait(wire::DeploymentId deployment, const wire::InvocationId& invocation,
                  std::size_t ahead_max) {
  wait(deployment, {}, invocation, ahead_max);
}

void Shares::wait(wire::DeploymentId deployment, std::string_view service,
                  const wire::InvocationId& invocation, std::size_t ahead_max) {
  std::deque<wire::InvocationId>& queue = shares_[deployment].queues[std::string(service)];
  queue.insert(queue.begin() + static_cast<std::ptrdiff_t>(std::min(ahead_max, queue.size())),
               invocation);
  ++waiting_;
}

std::optional<Shares::Admitted> Shares::admit(Load load) {
  if (waiting_ == 0) return std::nullopt;
  CHECK(assigned_ <= load.attempts);
  const std::size_t active = active_deployments();
  const auto rank = [this](const Share& share) {
    return std::pair(fraction_used(share), share.last_turn);
  };
  auto best = shares_.end();
  for (auto at = shares_.begin(); at != shares_.end(); ++at) {
    if (at->second.queues.empty() || !may_begin(at->second, load, active)) continue;
    if (best == shares_.end() || rank(at->second) < rank(best->second)) best = at;
  }
  if (best == shares_.end()) return std::nullopt;
  Share& share = best->second;
  auto next = share.queues.upper_bound(share.last_service);
  if (next == share.queues.end()) next = share.queues.begin();
  const Admitted admitted{.deployment = best->first, .invocation = next->second.front()};
  share.last_service = next->first;
  next->second.pop_front();
  if (next->second.empty()) share.queues.erase(next);
  share.last_turn = ++turns_;
  --waiting_;
  return admitted;
}

bool Shares::may_begin(const Share& share, Load load, std::size_t active) const {
  // Attempts that still read their journals may turn out to be this deployment's.
  if (!has_slot(load, share.attempts + load.attempts - assigned_, active)) return false;
  if (has_bytes(load)) return true;
  return active > 1 && (share.attempts == 0 ||
                        bytes_of(share) + options_.attempt_bytes <= options_.bytes_max / active);
}

void Shares::dissolve_into(std::deque<wire::InvocationId>& queue) {
  for (auto& [deployment, share] : shares_) {
    for (const auto& [service, own] : std::exchange(share.queues, {}))
      queue.insert(queue.begin(), own.begin(), own.end());
  }
  waiting_.clear();
  std::erase_if(shares_, [](const auto& entry) { return !entry.second.active(); });
}

void Shares::assign(Slot& slot, wire::DeploymentId deployment) {
  release(slot);
  slot = deployment;
  ++shares_[deployment].attempts;
  ++assigned_;
}

void Shares::release(Slot& slot) {
  if (!slot) return;
  Share& share = shares_.at(*slot);
  CHECK(share.attempts > 0);
  --share.attempts;
  --assigned_;
  slot.reset();
}

void Shares::change_bytes(wire::DeploymentId deployment, std::uint64_t before,
                          std::uint64_t after) {
  Share& share = shares_[deployment];
  CHECK(share.bytes >= before);
  share.bytes = share.bytes - before + after;
}

bool Shares::is_modest(wire::DeploymentId deployment) const {
  const Share& share = shares_.at(deployment);
  if (!share.queues.empty()) return false;
  const std::size_t active = active_deployments();
  return active > 1 && fraction_used(share) * static_cast<double>(active) < 1;
}

void Shares::check_invariants(std::size_t slots, std::uint64_t bytes) const {
  std::size_t attempts = 0, waiting = 0;
  std::uint64_t charged = 0;
  for (const auto& [deployment, share] : shares_) {
    attempts += share.attempts;
    for (const auto& [service, queue] : share.queues) waiting += queue.size();
    charged += share.bytes;
  }
  CHECK(attempts == slots);
  CHECK(assigned_ == slots);
  CHECK(waiting == waiting_);
  CHECK(charged <= bytes);
}

std::size_t Shares::active_deployments() const {
  return static_cast<std::size_t>(
      std::ranges::count_if(shares_, [](const auto& entry) { return entry.second.active(); }));
}

// Attempts that still read their journals have not reported their bytes yet.
std::uint64_t Shares::bytes_of(const Share& share) const {
  return std::max<std::uint64_t>(share.bytes, share.attempts * options_.attempt_bytes);
}

// Of the limit that the deployment is closest to.
double Shares::fraction_used(const Share& share) const {
  return std::max(static_cast<double>(share.attempts) / static_cast<double>(options_.attempts_max),
                  static_cast<double>(bytes_of(share)) / static_cast<double>(options_.bytes_max));
}

}  // namespace perdure::invoker
