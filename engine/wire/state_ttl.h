// State expiry: a service's setting in the schema, and the commands by which the leader of a
// partition carries it out (engine/processor/state_expiry.h). All need `release_6`.
//
// Each command takes effect only as the single command of a leader's record. A command names an
// object by the key of its lock row.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "engine/wire/codec.h"

namespace perdure::wire {

inline constexpr std::chrono::milliseconds state_ttl_min = std::chrono::seconds(1);
inline constexpr std::chrono::milliseconds state_ttl_max = std::chrono::days(36'500);

struct StateTtl {
  std::chrono::milliseconds duration{0};
  // The version of the schema that switched expiry on. A change of the duration keeps it, so a
  // partition can tell such a change from a removal that was followed by a new setting.
  std::uint64_t enabled_in = 0;
  friend bool operator==(const StateTtl&, const StateTtl&) = default;
  static constexpr auto fields = list(field(1, "duration", &StateTtl::duration),
                                      field(2, "enabled_in", &StateTtl::enabled_in));
};

// Copies a service's setting into the partition.
struct SetStateTtl {
  std::string service;
  std::optional<StateTtl> ttl;  // absent: the state of the service no longer expires
  static constexpr auto fields =
      list(field(1, "service", &SetStateTtl::service), field(2, "ttl", &SetStateTtl::ttl));
};

// Starts the time of objects that had state before expiry was switched on.
struct TrackObjects {
  std::string service;
  std::vector<std::string> objects;
  std::string resume_at;  // The search goes on at this state key. Empty: it is finished.
  static constexpr auto fields =
      list(field(1, "service", &TrackObjects::service), field(2, "objects", &TrackObjects::objects),
           field(3, "resume_at", &TrackObjects::resume_at));
};

// Deletes the state of those of the objects that are unlocked, and had been idle for `ttl` at
// `as_of`.
struct ExpireState {
  std::string service;
  StateTtl ttl;
  WallTime as_of;  // After this time, the leader confirmed that `ttl` was the cluster's setting.
  std::vector<std::string> objects;
  static constexpr auto fields =
      list(field(1, "service", &ExpireState::service), field(2, "ttl", &ExpireState::ttl),
           field(3, "as_of", &ExpireState::as_of), field(4, "objects", &ExpireState::objects));
};

}  // namespace perdure::wire
