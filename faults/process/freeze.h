// Unlike a pause, this also holds each process that starts on the host meanwhile.
#pragma once

#include "faults/drawer.h"

namespace perdure::faults {

struct Freeze {
  static constexpr Kind kind = Kind::freeze;
  static constexpr std::string_view name = "freeze";
  static constexpr std::string_view story = "The machine stays frozen.";
  static constexpr double per_minute = 1;  // of one node, in a rough run
  static constexpr bool is_opt_in = true;

  std::string host;
  Duration lasts = {};

  template <class Self, class Visit>
  static void fields(Self& self, Visit visit) {
    visit("host", self.host);
    visit("lasts", self.lasts);
  }
  static Freeze draw(Drawer& draw, const Victims& victims) {
    return {.host = draw.one_of(victims.nodes),
            .lasts = draw.span(std::chrono::seconds(1), std::chrono::minutes(2))};
  }
};

}  // namespace perdure::faults
