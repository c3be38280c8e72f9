// The snapshot is taken at the time of the fault. The node later gets its current volume back.
#pragma once

#include "faults/drawer.h"

namespace perdure::faults {

struct OldVolume {
  static constexpr Kind kind = Kind::old_volume;
  static constexpr std::string_view name = "old_volume";
  static constexpr std::string_view story = "A node starts from an old snapshot of its volume.";
  static constexpr double per_minute = 1;  // of one node, in a rough run
  static constexpr bool risks_data = true;
  static constexpr bool is_opt_in = true;
  static constexpr bool needs_injector = true;

  std::string host;
  Duration age = {};  // at least
  Duration lasts = {};

  template <class Self, class Visit>
  static void fields(Self& self, Visit visit) {
    visit("host", self.host);
    visit("age", self.age);
    visit("lasts", self.lasts);
  }
  static OldVolume draw(Drawer& draw, const Victims& victims) {
    return {.host = draw.one_of(victims.nodes),
            .age = draw.span(std::chrono::milliseconds(100), std::chrono::seconds(15)),
            .lasts = draw.span(std::chrono::seconds(1), std::chrono::seconds(12))};
  }
};

}  // namespace perdure::faults
