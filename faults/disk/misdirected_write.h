// faults/disk/misdirected_write.h
//
// One sector stands where another one should, and zeros in its own place.  Unlike rot it brings
// its checksums along: only those that are bound to their place can tell.  Counts as a copy lost,
// so only where there are others.
#pragma once

#include "faults/drawer.h"

namespace perdure::faults {

struct MisdirectedWrite {
  static constexpr Kind kind = Kind::misdirected_write;
  static constexpr std::string_view name = "misdirected_write";
  static constexpr std::string_view story = "A disk writes a sector to the wrong location.";
  static constexpr double per_minute = 0.2;  // of one node, in a rough run
  static constexpr bool loses_data = true;   // only within the budget

  std::string host;
  std::uint64_t where = 0;  // names both sectors, by draw

  template <class Self, class Visit>
  static void fields(Self& self, Visit&& visit) {
    visit("host", self.host);
    visit("where", self.where);
  }
  static MisdirectedWrite draw(Drawer& draw, const Victims& victims) {
    MisdirectedWrite fault = {.host = draw.one_of(victims.nodes)};
    fault.where = draw.below(1'000'000'000);
    return fault;
  }
};

}  // namespace perdure::faults
