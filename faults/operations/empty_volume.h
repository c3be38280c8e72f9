// The node gets its own volume back, unless the cluster has admitted the empty one in its place.
#pragma once

#include "faults/drawer.h"

namespace perdure::faults {

struct EmptyVolume {
  static constexpr Kind kind = Kind::empty_volume;
  static constexpr std::string_view name = "empty_volume";
  static constexpr std::string_view story = "A node starts without its volume.";
  static constexpr double per_minute = 1;  // of one node, in a rough run
  static constexpr bool risks_data = true;
  static constexpr bool is_opt_in = true;
  static constexpr bool needs_injector = true;

  std::string host;
  Duration lasts = {};

  template <class Self, class Visit>
  static void fields(Self& self, Visit visit) {
    visit("host", self.host);
    visit("lasts", self.lasts);
  }
  static EmptyVolume draw(Drawer& draw, const Victims& victims) {
    return {.host = draw.one_of(victims.nodes),
            .lasts = draw.span(std::chrono::seconds(1), std::chrono::seconds(12))};
  }
};

}  // namespace perdure::faults
