// knob() marks the size of a batch, page or buffer that the simulator may make smaller:
//
//     TRY(rows, scan->next(knob("tables.range_piece_bytes", range_piece_bytes)));
//
// A server always gets `usual`. A seed draws one value for each name, from `least` to `usual`, for
// all nodes and the whole run (sim/framework/world/knobs.h). The code must be correct with each of
// them.
#pragma once

#include <cstdint>
#include <string_view>

namespace perdure {

// Only the simulator defines it.
[[gnu::weak]] std::uint64_t simulated_knob(std::string_view name, std::uint64_t usual,
                                           std::uint64_t least);

template <class Int>
Int knob(std::string_view name, Int usual, std::uint64_t least = 1) {
  return simulated_knob == nullptr ? usual : static_cast<Int>(simulated_knob(name, usual, least));
}

}  // namespace perdure
