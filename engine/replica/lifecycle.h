// engine/replica/lifecycle.h
//
// When a replica follows, leads, reopens its tables and retries.  A state machine without I/O;
// replica.cpp carries out its decisions.
//
//              begin()                         succeeded(): the role ended in order
//     idle ─────────────► in a role ───────────────────────────────────────────────► idle
//       ▲                     │ failed()
//       └─── after a pause ◄──┘            the pause doubles, from 20 ms to 2 s
//
// A role ends when placement assigns another one, or when the tables are suspected of damage.
// Suspected tables are closed and read in full before the next role begins.  Tables are suspected
// once only: if they are kept because nothing better exists (table_recovery.h), later errors from
// the same tables do not interrupt the replica again.
//
// Fixtures: tests/engine/replica/lifecycle.
#pragma once

#include <chrono>
#include <optional>

#include "engine/base/ids.h"
#include "engine/base/result.h"
#include "engine/base/time.h"
#include "engine/cluster/placement.h"

namespace perdure::replica {

enum class Role { none, follower, leader };

// The role that placement assigns to a node.  `line` is null if it does not list the partition.
Role role_in(const cluster::PlanLine* line, NodeId node);

class Lifecycle {
 public:
  static constexpr Duration pause_min = std::chrono::milliseconds(20);
  static constexpr Duration pause_max = std::chrono::seconds(2);

  struct Retry {
    bool report = false;  // the failure is the outcome for callers that wait for the start
    bool close = false;   // the processor is broken: close the tables and open them again
    Duration pause = {};
  };
  struct Leadership {
    Role assigned = Role::leader;
    bool log_ended = false;
    bool features_behind = false;  // the cluster uses features that this leader did not announce
  };

  // The replica starts to open its tables and take its role.
  void begin(Instant now);
  void succeeded();
  // `broken` is the error that stopped the processor, if one did.
  Retry failed(Instant now, const std::optional<Error>& broken);

  bool keeps_following(Role assigned) const;
  bool keeps_leading(const Leadership&) const;

  // A read of the tables returned `corrupt`.  Returns whether the current role must end.
  bool damage_seen();
  void tables_replaced() { damage_handled_ = false; }
  void tables_accepted() { suspects_damage_ = false; }
  bool suspects_damage() const { return suspects_damage_; }

 private:
  std::optional<Instant> begun_;  // absent while idle
  Duration pause_ = pause_min;
  bool suspects_damage_ = false;
  bool damage_handled_ = false;    // the current tables have been suspected before
  bool broken_by_damage_ = false;  // ever, since the replica was created
};

}  // namespace perdure::replica
