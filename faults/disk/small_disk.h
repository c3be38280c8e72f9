// Unlike on a full disk, deleting files frees space.
#pragma once

#include "faults/drawer.h"

namespace perdure::faults {

struct SmallDisk {
  static constexpr Kind kind = Kind::small_disk;
  static constexpr std::string_view name = "small_disk";
  static constexpr std::string_view story = "A disk has little free space, or a quota.";
  static constexpr double per_minute = 1;  // of one node, in a rough run
  static constexpr bool is_opt_in = true;

  std::string host;
  std::uint64_t free_bytes = 0;
  bool is_quota = false;  // The file system does not show the limit.
  Duration lasts = {};

  template <class Self, class Visit>
  static void fields(Self& self, Visit visit) {
    visit("host", self.host);
    visit("free_bytes", self.free_bytes);
    visit("is_quota", self.is_quota);
    visit("lasts", self.lasts);
  }
  static SmallDisk draw(Drawer& draw, const Victims& victims) {
    return {.host = draw.one_of(victims.nodes),
            .free_bytes = draw.times(1, 16 << 20),
            .is_quota = draw.coin(),
            .lasts = draw.span(std::chrono::seconds(1), std::chrono::minutes(2))};
  }
};

}  // namespace perdure::faults
