// The parts of the schema that send a share of a service's new invocations to a new deployment.
// They need `release_6`. traffic_split.h has the rules.
#pragma once

#include <cstdint>

#include "engine/wire/codec.h"
#include "engine/wire/ids.h"

namespace perdure::wire {

// A share is counted in hundredths of a percent.
inline constexpr std::uint32_t whole_share = 10'000;

// Marks a revision that does not receive all new invocations although it may be the highest.
struct Rollout {
  std::uint32_t share = 0;  // below whole_share
  bool is_rolled_back = false;
  static constexpr auto fields = list(field(1, "share", &Rollout::share),
                                      field(2, "is_rolled_back", &Rollout::is_rolled_back));
};

// The canary of a service: the revision that receives a share of its new invocations.
struct TrafficSplit {
  DeploymentId deployment;
  std::uint32_t revision = 0;
  std::uint32_t share = 0;
  static constexpr auto fields =
      list(field(1, "deployment", &TrafficSplit::deployment),
           field(2, "revision", &TrafficSplit::revision), field(3, "share", &TrafficSplit::share));
};

}  // namespace perdure::wire
