// An orchestrator takes the cluster at its word.
#pragma once

#include "faults/drawer.h"

namespace perdure::faults {

struct DiskRotation {
  static constexpr Kind kind = Kind::disk_rotation;
  static constexpr std::string_view name = "disk_rotation";
  static constexpr std::string_view story =
      "Disks are replaced in turn, each as soon as the cluster calls that safe.";
  static constexpr double per_minute = 1;  // of one node, in a rough run
  static constexpr bool loses_data = true;
  static constexpr bool is_opt_in = true;
  static constexpr bool needs_injector = true;

  std::string host;  // the first one
  std::uint32_t disks = 3;

  template <class Self, class Visit>
  static void fields(Self& self, Visit visit) {
    visit("host", self.host);
    visit("disks", self.disks);
  }
  static DiskRotation draw(Drawer& draw, const Victims& victims) {
    return {.host = draw.one_of(victims.nodes), .disks = draw.times(2, 6)};
  }
};

}  // namespace perdure::faults
