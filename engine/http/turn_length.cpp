#include "engine/http/turn_length.h"

#include <algorithm>
#include <array>
#include <chrono>

#include "engine/base/knob.h"
#include "engine/base/probe.h"

namespace perdure::http {
namespace {

struct Stage {
  std::uint64_t short_turns;
  std::int64_t duration_max_percent;  // of a call, compared with short turns
};
// The stages between only spare several replicas the last one, so they allow for more noise.
constexpr std::array<Stage, 4> stages = {{{1, 100}, {3, 140}, {10, 140}, {32, 120}}};

constexpr std::int64_t sampled_calls_min = 64;
constexpr Duration sampled_period_min = std::chrono::milliseconds(200);
// One call that waits for something else must not outweigh all others.
constexpr Duration sampled_duration_max = std::chrono::seconds(1);
// A deployment may have gained replicas meanwhile.
constexpr Duration last_stage_period = std::chrono::seconds(10);
// A try slows several replicas down, so tries that fail become rare.
constexpr Duration rest_min = std::chrono::milliseconds(500), rest_max = std::chrono::seconds(60);

}  // namespace

std::uint64_t TurnLength::short_turns() const { return stages.at(stage_).short_turns; }

void TurnLength::call_ended(Instant began, Instant now) {
  if (began < entered_at_) return;
  ++calls_;
  total_ += std::min(now - began, sampled_duration_max);
  const Duration mean = total_ / calls_;
  // At first, only the quick calls have ended.
  if (calls_ >= knob("http.sampled_calls", sampled_calls_min) &&
      now - entered_at_ >= std::max(sampled_period_min, 3 * mean))
    evaluate(mean, now);
}

void TurnLength::evaluate(Duration mean, Instant now) {
  if (stage_ == 0) {
    usual_call_ = mean;
    enter(now >= next_try_ ? 1 : 0, now);
  } else if (mean * 100 > usual_call_ * stages.at(stage_).duration_max_percent) {
    PROBE("http.longer_turn_was_slower");
    rest_ = std::clamp(4 * rest_, rest_min, rest_max);
    next_try_ = now + rest_;
    enter(0, now);
  } else if (stage_ + 1 < stages.size()) {
    enter(stage_ + 1, now);
  } else if (now - entered_at_ >= last_stage_period) {
    rest_ = {};
    enter(0, now);
  }
}

void TurnLength::enter(std::size_t stage, Instant now) {
  stage_ = stage;
  entered_at_ = now;
  calls_ = 0;
  total_ = {};
}

}  // namespace perdure::http
