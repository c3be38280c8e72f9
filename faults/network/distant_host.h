// The delay is added in each direction, to the links with all hosts other than clients and
// handlers.
#pragma once

#include "faults/drawer.h"

namespace perdure::faults {

struct DistantHost {
  static constexpr Kind kind = Kind::distant_host;
  static constexpr std::string_view name = "distant_host";
  static constexpr std::string_view story = "A host is as far from its peers as another region.";
  static constexpr double per_minute = 1;  // of one node, in a rough run
  static constexpr bool is_opt_in = true;

  std::string host;
  Duration delay = {};
  Duration lasts = {};

  template <class Self, class Visit>
  static void fields(Self& self, Visit visit) {
    visit("host", self.host);
    visit("delay", self.delay);
    visit("lasts", self.lasts);
  }
  static DistantHost draw(Drawer& draw, const Victims& victims) {
    return {.host = draw.one_of(victims.nodes),
            .delay = draw.span(std::chrono::milliseconds(1), std::chrono::milliseconds(100)),
            .lasts = draw.span(std::chrono::seconds(1), std::chrono::minutes(2))};
  }
};

}  // namespace perdure::faults
