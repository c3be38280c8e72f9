// Restores to a time. The catalog lists only a few points, so the coordinator also stores every
// point as an object, and the catalog keeps what the recent ones need (Catalog::window).
//
//     time ──►   at ├── cut ──┤ until            at ├── cut ──┤ until
//                       one point      ▲ T              the next
//
// A point has all that was acknowledged before `at`, and nothing that happened after `until`. A
// restore to T takes the last point whose `until` is no later. Needs `restore_window`.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/backup/histories.h"

namespace perdure::backup {

struct TimedPoint {
  Point point;
  std::uint64_t catalog_id = 0;
  WallTime until;
  // The coordinator saw that the preceding point still had everything at this time.
  WallTime previous_covered_until;
  std::chrono::milliseconds interval{0};  // between two points
  static constexpr auto fields =
      wire::list(wire::field(1, "point", &TimedPoint::point),
                 wire::field(2, "catalog_id", &TimedPoint::catalog_id),
                 wire::field(3, "until", &TimedPoint::until),
                 wire::field(4, "previous_covered_until", &TimedPoint::previous_covered_until),
                 wire::field(5, "interval", &TimedPoint::interval));
};

Result<void> put_timed_point(Repository& repository, const Keys& keys, const TimedPoint& timed);
// `name` is a key without Keys::window().
bool is_garbage_timed_point(const Catalog& catalog, std::string_view name);

// Checks only the spelling. Error: invalid.
Result<void> check_point_or_time(std::string_view wanted);
// Parks. `wanted` is a time or CLUSTER@TIME, or else as for choose_point(). Errors: those of
// choose_point() and of the repository.
Result<Choice> choose_point_or_time(Repository& repository, const std::vector<History>& histories,
                                    std::string_view wanted, WallTime now);
// Parks. The earliest time that can be restored to, if there is any.
Result<std::optional<WallTime>> window_start(Repository& repository, const Catalog& catalog);

}  // namespace perdure::backup
