// As on a network file system whose server is gone: requests outlast their deadlines.
#pragma once

#include "faults/drawer.h"

namespace perdure::faults {

struct BucketHang {
  static constexpr Kind kind = Kind::bucket_hang;
  static constexpr std::string_view name = "bucket_hang";
  static constexpr std::string_view story = "Requests to the object store hang.";
  static constexpr double per_minute = 1;  // of one node, in a rough run
  static constexpr bool is_opt_in = true;

  Duration lasts = {};

  template <class Self, class Visit>
  static void fields(Self& self, Visit visit) {
    visit("lasts", self.lasts);
  }
  static BucketHang draw(Drawer& draw, const Victims& /*victims*/) {
    return {.lasts = draw.span(std::chrono::seconds(1), std::chrono::minutes(2))};
  }
};

}  // namespace perdure::faults
