// It hits a snapshot, and at rest also the log and the tables. Only a scrubber may find it in time.
#pragma once

#include "faults/drawer.h"

namespace perdure::faults {

struct LatentCorruption {
  static constexpr Kind kind = Kind::latent_corruption;
  static constexpr std::string_view name = "latent_corruption";
  static constexpr std::string_view story = "Stored data that nothing reads is corrupted.";
  static constexpr double per_minute = 0.5;  // of one node, in a rough run
  static constexpr bool loses_data = true;
  static constexpr bool is_opt_in = true;
  static constexpr bool needs_injector = true;

  std::string host;

  template <class Self, class Visit>
  static void fields(Self& self, Visit visit) {
    visit("host", self.host);
  }
  static LatentCorruption draw(Drawer& draw, const Victims& victims) {
    return {.host = draw.one_of(victims.nodes)};
  }
};

}  // namespace perdure::faults
