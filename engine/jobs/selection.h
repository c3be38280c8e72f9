// The queries that find the invocations of a job.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/admin/admin.h"
#include "engine/io/world.h"
#include "engine/jobs/job.h"

namespace perdure::jobs {

inline constexpr std::size_t filter_bytes_max = 4096;

// The condition in what a user typed, who may have begun with WHERE or ended with a semicolon.
// Error: invalid, if it is empty or too long.
Result<std::string> condition_in(std::string_view filter);

// Whether a query would fail again in the same way.
bool is_final(const Error& error);

struct Census {
  std::uint64_t matched = 0;
  WallTime newest;  // the latest creation time among them
};

struct Match {
  Position position;
  std::optional<wire::InvocationId> restarted_from;
  // Ending it may let another match of the listing start, and it is not the caller of any.
  bool holds_others_back = false;
};

// The invocations that match a condition and that an action can apply to. All functions park.
// Errors: those of admin::Queries.
class Selection {
 public:
  // `permissions` are those of admin::Job.
  Selection(io::World& world, admin::Queries& queries, admin::Action action, std::string condition,
            std::string_view permissions = {});

  // Also rejects text that is not one condition.
  Result<Census> count();
  // The first `size` matches behind `after` that were created no later than `newest`.
  Result<std::vector<Match>> list(WallTime newest, const std::optional<Position>& after,
                                  std::size_t size);

 private:
  Result<std::string> run(const std::string& sql);

  io::World& world_;
  admin::Queries& queries_;
  const std::string condition_;
  const std::string from_where_;
  const bool ends_invocations_;
  const authz::Permissions permissions_;
  const bool is_limited_;
};

}  // namespace perdure::jobs
