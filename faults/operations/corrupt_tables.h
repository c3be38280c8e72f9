// The node must drop them and rebuild them from a snapshot and the log. RocksDB is not affected.
#pragma once

#include "faults/drawer.h"

namespace perdure::faults {

struct CorruptTables {
  static constexpr Kind kind = Kind::corrupt_tables;
  static constexpr std::string_view name = "corrupt_tables";
  static constexpr std::string_view story = "The reads of a node's tables begin to fail.";
  static constexpr double per_minute = 0.5;  // of one node, in a rough run
  static constexpr bool risks_data = true;
  static constexpr bool is_opt_in = true;
  static constexpr bool needs_injector = true;

  std::string host;

  template <class Self, class Visit>
  static void fields(Self& self, Visit visit) {
    visit("host", self.host);
  }
  static CorruptTables draw(Drawer& draw, const Victims& victims) {
    return {.host = draw.one_of(victims.nodes)};
  }
};

}  // namespace perdure::faults
