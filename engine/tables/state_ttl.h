// The rows of state expiry (engine/processor/state_expiry.h). They need `release_6`.
//
//   kind   name       key after the kind                   value
//   18 00  state_ttl  service                              StateTtlRow
//   18 01  due        service, queued_at ms, object        empty
//   19     idle       service, object                      IdleRow
//
// An object is named by the key of its lock row. The `due` rows order the objects of a service by a
// time that is not later than their last use, so a change of the time to live rewrites no row.
//
// Invariants:
//   - An object has an `idle` row if and only if it has one `due` row, at the row's `queued_at`.
//   - A service has such rows only if it has a `state_ttl` row.
//   - Once the search for older objects is finished, an object that has state has an `idle` row or
//     a lock row.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "engine/tables/keys.h"
#include "engine/wire/state_ttl.h"

namespace perdure::tables {

struct StateTtlRow {
  wire::StateTtl ttl;
  WallTime enabled_at;        // The time of older objects runs from here.
  std::string search_at;      // The search for them goes on at this state key. Empty: finished.
  std::uint64_t expired = 0;  // objects, since `enabled_at`
  static constexpr auto fields = wire::list(wire::field(1, "ttl", &StateTtlRow::ttl),
                                            wire::field(2, "enabled_at", &StateTtlRow::enabled_at),
                                            wire::field(3, "search_at", &StateTtlRow::search_at),
                                            wire::field(4, "expired", &StateTtlRow::expired));
};

struct IdleRow {
  WallTime last_used;
  WallTime queued_at;
  static constexpr auto fields = wire::list(wire::field(1, "last_used", &IdleRow::last_used),
                                            wire::field(2, "queued_at", &IdleRow::queued_at));
};

Key state_ttl_key(std::string_view service);
Key due_key(std::string_view service, WallTime queued_at, std::string_view object);
Key idle_key(std::string_view service, std::string_view object);

KeyRange state_ttl_range();
KeyRange due_range(std::string_view service);
KeyRange idle_range(std::string_view service);

// Back from keys that these functions made. The results borrow the key.
std::string_view service_in_state_ttl(std::string_view key);
struct QueuedObject {
  std::string_view service;
  WallTime queued_at;
  std::string_view object;
};
QueuedObject due_in(std::string_view key);
std::string_view object_in_idle(std::string_view key);

}  // namespace perdure::tables
