#include "sim/framework/world/knobs.h"

#include <string>
#include <unordered_map>

#include "engine/base/bytes.h"
#include "engine/base/knob.h"
#include "sim/framework/world/choices.h"
#include "sim/framework/world/draw.h"

namespace perdure {
namespace {

thread_local std::uint64_t knob_seed = 0, knob_percent = 0;
thread_local sim::Choices* knob_choices = nullptr;
thread_local std::unordered_map<std::uint64_t, sim::ChoiceStream*> knob_streams;  // by hashed name

}  // namespace

void sim::draw_knobs(std::uint64_t seed, std::uint64_t percent, Choices* choices) {
  knob_choices = choices;
  knob_streams.clear();
  knob_seed = seed;
  knob_percent = percent;
}

std::uint64_t simulated_knob(std::string_view name, std::uint64_t usual, std::uint64_t least) {
  if (knob_percent == 0 || usual <= least) return usual;
  const std::uint64_t hash = hash64(name);
  sim::Dice dice(knob_seed, "knob", hash);
  if (knob_choices != nullptr) {
    sim::ChoiceStream*& stream = knob_streams[hash];
    if (stream == nullptr) stream = &knob_choices->stream("knob." + std::string(name));
    dice.chosen_by(*stream, 2);
  }
  return dice.below(100) < knob_percent ? dice.log_between(least, usual) : usual;
}

}  // namespace perdure
