// The simulator's side of engine/base/knob.h.
#pragma once

#include <cstdint>

namespace perdure::sim {

class Choices;

// From now on, about `percent` of the knobs on this thread have a value that the seed draws. The
// end of a Universe resets that to none.
void draw_knobs(std::uint64_t seed, std::uint64_t percent, Choices* choices = nullptr);

}  // namespace perdure::sim
