// The host is away for 0.8 to 3 s at a time, and runs for 3 to 6 s in between.
#pragma once

#include "faults/drawer.h"

namespace perdure::faults {

struct FlappingHost {
  static constexpr Kind kind = Kind::flapping_host;
  static constexpr std::string_view name = "flapping_host";
  static constexpr std::string_view story =
      "The machine keeps crashing or freezing, and returning.";
  static constexpr double per_minute = 1;  // of one node, in a rough run
  static constexpr bool is_opt_in = true;

  std::string host;
  Duration lasts = {};

  template <class Self, class Visit>
  static void fields(Self& self, Visit visit) {
    visit("host", self.host);
    visit("lasts", self.lasts);
  }
  static FlappingHost draw(Drawer& draw, const Victims& victims) {
    return {.host = draw.one_of(victims.nodes),
            .lasts = draw.span(std::chrono::seconds(1), std::chrono::minutes(2))};
  }
};

}  // namespace perdure::faults
