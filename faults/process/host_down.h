// Unlike after a power loss, no restart that another fault has scheduled brings the host back
// early.
#pragma once

#include "faults/drawer.h"

namespace perdure::faults {

struct HostDown {
  static constexpr Kind kind = Kind::host_down;
  static constexpr std::string_view name = "host_down";
  static constexpr std::string_view story = "The machine loses power and stays down.";
  static constexpr double per_minute = 1;  // of one node, in a rough run
  static constexpr bool is_opt_in = true;

  std::string host;
  Duration lasts = {};

  template <class Self, class Visit>
  static void fields(Self& self, Visit visit) {
    visit("host", self.host);
    visit("lasts", self.lasts);
  }
  static HostDown draw(Drawer& draw, const Victims& victims) {
    return {.host = draw.one_of(victims.nodes),
            .lasts = draw.span(std::chrono::seconds(1), std::chrono::minutes(2))};
  }
};

}  // namespace perdure::faults
