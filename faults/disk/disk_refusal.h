// As under a quota, without free inodes, or with wrong permissions. The disk still shows free
// space.
#pragma once

#include <array>

#include "faults/drawer.h"

namespace perdure::faults {

struct DiskRefusal {
  static constexpr Kind kind = Kind::disk_refusal;
  static constexpr std::string_view name = "disk_refusal";
  static constexpr std::string_view story = "A disk refuses every operation of one kind.";
  static constexpr double per_minute = 1;  // of one node, in a rough run
  static constexpr bool is_opt_in = true;
  static constexpr std::array<std::string_view, 8> operations = {
      "create", "allocate", "write", "sync", "read", "rename", "remove", "list"};

  std::string host;
  std::string operation;  // one of `operations`
  Duration lasts = {};

  template <class Self, class Visit>
  static void fields(Self& self, Visit visit) {
    visit("host", self.host);
    visit("operation", self.operation);
    visit("lasts", self.lasts);
  }
  static DiskRefusal draw(Drawer& draw, const Victims& victims) {
    return {.host = draw.one_of(victims.nodes),
            .operation = std::string(operations.at(draw.below(operations.size()))),
            .lasts = draw.span(std::chrono::seconds(1), std::chrono::minutes(2))};
  }
};

}  // namespace perdure::faults
