// An old file is from the time of the fault.
#pragma once

#include "faults/drawer.h"

namespace perdure::faults {

struct SpoiledFile {
  static constexpr Kind kind = Kind::spoiled_file;
  static constexpr std::string_view name = "spoiled_file";
  static constexpr std::string_view story = "One file of a node is old, missing or cut short.";
  static constexpr double per_minute = 0.5;  // of one node, in a rough run
  static constexpr bool loses_data = true;
  static constexpr bool is_opt_in = true;
  static constexpr bool needs_injector = true;

  std::string host;
  Duration age = {};  // at least

  template <class Self, class Visit>
  static void fields(Self& self, Visit visit) {
    visit("host", self.host);
    visit("age", self.age);
  }
  static SpoiledFile draw(Drawer& draw, const Victims& victims) {
    return {.host = draw.one_of(victims.nodes),
            .age = draw.span(std::chrono::milliseconds(100), std::chrono::seconds(15))};
  }
};

}  // namespace perdure::faults
