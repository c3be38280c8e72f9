#include "sim/tools/service_test/retries.h"

#include <algorithm>
#include <variant>

namespace perdure::sim::service_test {

invoker::RetryDecision Retries::failed(const wire::ErrorMessage& error,
                                       const wire::EffectiveOptions& policy) {
  constexpr std::uint64_t longest_ms = std::uint64_t{1} << 41;
  invoker::AttemptFailure failure{.code = error.code, .behavior = error.behavior};
  if (error.next_retry_delay) {
    failure.next_retry_delay =
        std::chrono::milliseconds(std::min(*error.next_retry_delay, longest_ms));
  }
  ++errors_;
  const invoker::RetryDecision decision = state_.failed(failure, policy);
  const auto* retry = std::get_if<invoker::RetryAfter>(&decision);
  if (retry == nullptr) return decision;
  waited_ += retry->delay;
  if (errors_ < errors_max) return decision;
  const bool kills =
      !failure.next_retry_delay && policy.retry_on_max_attempts == wire::OnMaxAttempts::kill;
  return kills ? invoker::RetryDecision(invoker::FailNow()) : invoker::PauseNow();
}

// The last attempt is told of so many retries that a ctx.run with any finite policy gives up.
void Retries::describe_in(wire::StartMessage& start) const {
  constexpr std::uint32_t countless = 1'000'000'000;
  constexpr std::chrono::milliseconds ages = std::chrono::days(36'500);
  const bool last = errors_ + 1 >= errors_max;
  start.retry_count_since_last_stored_entry = last ? countless : errors_;
  start.duration_since_last_stored_entry =
      static_cast<std::uint64_t>((last ? ages : waited_).count());
}

std::chrono::milliseconds Retries::real_pause() const {
  return std::chrono::milliseconds(errors_ >= 30 && errors_ < 70 ? 50 : 0);
}

}  // namespace perdure::sim::service_test
