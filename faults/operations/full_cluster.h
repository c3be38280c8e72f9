// The disks first shrink, so that this takes only seconds.
#pragma once

#include "faults/drawer.h"

namespace perdure::faults {

struct FullCluster {
  static constexpr Kind kind = Kind::full_cluster;
  static constexpr std::string_view name = "full_cluster";
  static constexpr std::string_view story = "Clients fill the disks of all nodes.";
  static constexpr double per_minute = 0.5;  // of one node, in a rough run
  static constexpr bool is_opt_in = true;
  static constexpr bool needs_injector = true;

  Duration lasts = {};

  template <class Self, class Visit>
  static void fields(Self& self, Visit visit) {
    visit("lasts", self.lasts);
  }
  static FullCluster draw(Drawer& draw, const Victims& /*victims*/) {
    return {.lasts = draw.span(std::chrono::seconds(5), std::chrono::seconds(30))};
  }
};

}  // namespace perdure::faults
