// The error ranges from a millisecond to three years, in either direction. It outlasts restarts.
#pragma once

#include "faults/drawer.h"

namespace perdure::faults {

struct WrongClock {
  static constexpr Kind kind = Kind::wrong_clock;
  static constexpr std::string_view name = "wrong_clock";
  static constexpr std::string_view story =
      "A wall clock is wrong by up to years, and is then corrected.";
  static constexpr double per_minute = 1;  // of one node, in a rough run
  static constexpr bool is_opt_in = true;

  std::string host;
  Duration by = {};
  Duration lasts = {};

  template <class Self, class Visit>
  static void fields(Self& self, Visit visit) {
    visit("host", self.host);
    visit("by", self.by);
    visit("lasts", self.lasts);
  }
  static WrongClock draw(Drawer& draw, const Victims& victims) {
    const Duration size = draw.span(std::chrono::milliseconds(1), std::chrono::years(3));
    return {.host = draw.one_of(victims.nodes),
            .by = draw.coin() ? size : -size,
            .lasts = draw.span(std::chrono::seconds(1), std::chrono::minutes(2))};
  }
};

}  // namespace perdure::faults
