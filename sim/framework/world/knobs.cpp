#include "sim/framework/world/knobs.h"

#include "engine/base/bytes.h"
#include "engine/base/knob.h"
#include "sim/framework/world/draw.h"

namespace perdure {
namespace {

thread_local std::uint64_t knob_seed = 0, knob_percent = 0;

}  // namespace

void sim::draw_knobs(std::uint64_t seed, std::uint64_t percent) {
  knob_seed = seed;
  knob_percent = percent;
}

std::uint64_t simulated_knob(std::string_view name, std::uint64_t usual, std::uint64_t least) {
  if (knob_percent == 0 || usual <= least) return usual;
  sim::Dice dice(knob_seed, "knob", hash64(name));
  return dice.below(100) < knob_percent ? dice.log_between(least, usual) : usual;
}

}  // namespace perdure
