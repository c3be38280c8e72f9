// faults/network/frame_duplicate.h
//
// Range: one frame in 1,000 to one in 5; the copy comes up to 30 s later, as long as both
// processes live, over whatever connection they have by then.
//
// Harsher than engine/io/peers.h allows.  But whoever sends again after a connection was lost makes
// duplicates, too, only far more seldom: this makes their bugs likely.
#pragma once

#include "faults/drawer.h"
#include "faults/weather.h"

namespace perdure::faults {

struct FrameDuplicate {
  static constexpr Kind kind = Kind::frame_duplicate;
  static constexpr std::string_view name = "frame_duplicate";
  static constexpr std::string_view story = "A frame between two nodes is delivered again later.";

  static void apply(Drawer& draw, Weather& weather) {
    weather.frame_duplicate = draw.magnitude(1e-3, 0.2);
  }
};

}  // namespace perdure::faults
