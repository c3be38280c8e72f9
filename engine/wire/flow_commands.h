// The commands of flow control (docs/design/flow_control.md). All need `release_6`.
//
//     the invocation's partition                            partition 0
//
//     Enqueue ─► waiting ── Dispatch(run) ─────► running
//                   └────── Dispatch(request) ─► requesting ── RequestPermit ──► requested
//                                                    │                               │ GrantPermit
//                                                 running ◄─── PermitGranted ──── granted
//                                                    └──────── ReleasePermit ──► (no row)
//
// A ticket names one passage of an invocation through these stages. It is unique in its partition,
// so a command that is late finds another ticket and has no effect.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "engine/wire/codec.h"
#include "engine/wire/ids.h"
#include "engine/wire/invocation.h"

namespace perdure::wire {

// Proposed by the leader instead of an attempt. The invocation gives up its slot, if it has one.
struct Enqueue {
  InvocationId id;
  std::optional<WallTime> retry_at;  // An attempt has failed: it joins its lane only then.
  static constexpr auto fields =
      list(field(1, "id", &Enqueue::id), field(2, "retry_at", &Enqueue::retry_at));
};

enum class DispatchAction : std::uint8_t {
  run = 0,
  request_permit = 1,
  // It moves to another lane. From `release_8` on, this also withdraws a request for a permit.
  set_aside = 2,
};

// The leader takes an invocation out of its lane.
struct Dispatch {
  InvocationId id;
  std::uint64_t ticket = 0;
  DispatchAction action = DispatchAction::run;
  DeploymentId deployment;           // that it will run on, by the leader's schema
  std::uint64_t schema_version = 0;  // of that schema
  std::string paused_queue;          // for `set_aside`: as in tables::Lane
  bool releases_lock = false;        // for `set_aside`; needs `release_8`
  static constexpr auto fields =
      list(field(1, "id", &Dispatch::id), field(2, "ticket", &Dispatch::ticket),
           field(3, "action", &Dispatch::action), field(4, "deployment", &Dispatch::deployment),
           field(5, "schema_version", &Dispatch::schema_version),
           field(6, "paused_queue", &Dispatch::paused_queue),
           field(7, "releases_lock", &Dispatch::releases_lock));
};

// Accompanies a record whose only command is a scoped Invoke that no limit holds back. If all lanes
// are empty when it is applied, the invocation takes its slot without a Dispatch.
struct FreeSlot {
  DeploymentId deployment;  // as in Dispatch
  std::uint64_t schema_version = 0;
  static constexpr auto fields = list(field(1, "deployment", &FreeSlot::deployment),
                                      field(2, "schema_version", &FreeSlot::schema_version));
};

// What decides which cluster limits apply to an invocation.
struct PermitGroup {
  std::string service, handler;
  DeploymentId deployment;
  bool is_start = false;  // It has not run before, so it counts against rates.
  friend auto operator<=>(const PermitGroup&, const PermitGroup&) = default;
  static constexpr auto fields =
      list(field(1, "service", &PermitGroup::service), field(2, "handler", &PermitGroup::handler),
           field(3, "deployment", &PermitGroup::deployment),
           field(4, "is_start", &PermitGroup::is_start));
};

struct RequestPermit {
  InvocationId id;
  std::uint64_t ticket = 0;
  PermitGroup group;
  std::uint64_t schema_version = 0;  // A leader with an older schema may not know the limit yet.
  WallTime waiting_since = {};       // only without a scope; needs `release_8`
  static constexpr auto fields =
      list(field(1, "id", &RequestPermit::id), field(2, "ticket", &RequestPermit::ticket),
           field(3, "group", &RequestPermit::group),
           field(4, "schema_version", &RequestPermit::schema_version),
           field(5, "waiting_since", &RequestPermit::waiting_since));
};

struct GrantPermit {
  InvocationId id;
  std::uint64_t ticket = 0;
  static constexpr auto fields =
      list(field(1, "id", &GrantPermit::id), field(2, "ticket", &GrantPermit::ticket));
};

struct PermitGranted {
  InvocationId id;
  std::uint64_t ticket = 0;
  static constexpr auto fields =
      list(field(1, "id", &PermitGranted::id), field(2, "ticket", &PermitGranted::ticket));
};

// Also withdraws a request.
struct ReleasePermit {
  InvocationId id;
  std::uint64_t ticket = 0;
  static constexpr auto fields =
      list(field(1, "id", &ReleasePermit::id), field(2, "ticket", &ReleasePermit::ticket));
};

// An invocation has joined a lane, and `id` waits for it through a chain of calls.
struct CalleeQueued {
  InvocationId id;
  Target callee;
  static constexpr auto fields =
      list(field(1, "id", &CalleeQueued::id), field(2, "callee", &CalleeQueued::callee));
};

// Stores how much of a rate is used, in the record whose decisions used it.
struct MarkRate {
  std::string counter;
  std::uint64_t full_at_us = 0;  // since 1970: when the whole burst is available again; 0: it is
  static constexpr auto fields =
      list(field(1, "counter", &MarkRate::counter), field(2, "full_at_us", &MarkRate::full_at_us));
};

}  // namespace perdure::wire
