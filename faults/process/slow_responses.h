// An overloaded HTTP service. Each request waits for its own time, whichever host has sent it.
#pragma once

#include "faults/drawer.h"

namespace perdure::faults {

struct SlowResponses {
  static constexpr Kind kind = Kind::slow_responses;
  static constexpr std::string_view name = "slow_responses";
  static constexpr std::string_view story =
      "The HTTP servers of a host respond after a random delay.";
  static constexpr double per_minute = 1;  // of one node, in a rough run
  static constexpr bool is_opt_in = true;

  std::string host;
  Duration up_to = {};
  Duration lasts = {};

  template <class Self, class Visit>
  static void fields(Self& self, Visit visit) {
    visit("host", self.host);
    visit("up_to", self.up_to);
    visit("lasts", self.lasts);
  }
  static SlowResponses draw(Drawer& draw, const Victims& victims) {
    return {.host = draw.one_of(victims.helpers.empty() ? victims.nodes : victims.helpers),
            .up_to = draw.span(std::chrono::milliseconds(100), std::chrono::seconds(30)),
            .lasts = draw.span(std::chrono::seconds(1), std::chrono::minutes(2))};
  }
};

}  // namespace perdure::faults
