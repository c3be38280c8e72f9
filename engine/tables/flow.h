// The rows of flow control (docs/design/flow_control.md). They need `release_6`.
//
//   kind  name     key after the kind            value
//   1a    held     object, limit key             as in lock.h; needs `release_8`
//   22    waiting  lane, ticket u64              WaitingRow
//   23    slot     invocation id                 SlotRow
//   24    permit   invocation id, ticket u64     PermitRow (only in `permit_partition`)
//   25    rate     the counter's name            u64: MarkRate::full_at_us
//
// Invariant: an invocation whose FlowState is `waiting` has one waiting row, one that is
// `requesting` or `running` has one slot row, and there are no other rows of these two kinds.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/result.h"
#include "engine/tables/keys.h"
#include "engine/wire/flow_commands.h"

namespace perdure::tables {

// The partition that grants the permits of all cluster limits.
inline constexpr PartitionId permit_partition{0};

enum class FlowStage : std::uint8_t {
  idle = 0,         // suspended or paused
  waiting = 1,      // in its lane
  requesting = 2,   // has a slot, and waits for a permit
  running = 3,      // has a slot, and a permit if it needs one
  backing_off = 4,  // waits for a timer of kind `retry`
};

// In the live row of an invocation that has been in a lane.
struct FlowState {
  FlowStage stage = FlowStage::idle;
  std::uint64_t ticket = 0;
  bool has_started = false;  // It has had a slot to run in, or an attempt without one.
  bool has_permit = false;   // requested or granted
  // While `waiting`: the pinned deployment, if any. With a slot: the one it was dispatched to.
  std::optional<wire::DeploymentId> deployment;
  std::string paused_queue;  // while `waiting`: as in Lane
  WallTime since;            // when the stage began
  WallTime retry_at;         // while `backing_off`
  // What it has called, directly or not, since it last had no open call. Without their keys.
  std::vector<wire::Target> callees;
  bool has_unknown_callee = false;  // It has attached to an invocation, or `callees` is full.
  bool lacks_lock = false;          // while `waiting`: as in Lane
  static constexpr auto fields = wire::list(
      wire::field(1, "stage", &FlowState::stage), wire::field(2, "ticket", &FlowState::ticket),
      wire::field(3, "has_started", &FlowState::has_started),
      wire::field(4, "has_permit", &FlowState::has_permit),
      wire::field(5, "deployment", &FlowState::deployment),
      wire::field(6, "paused_queue", &FlowState::paused_queue),
      wire::field(7, "since", &FlowState::since), wire::field(8, "retry_at", &FlowState::retry_at),
      wire::field(9, "callees", &FlowState::callees),
      wire::field(10, "has_unknown_callee", &FlowState::has_unknown_callee),
      wire::field(11, "lacks_lock", &FlowState::lacks_lock));
};

// A first-in, first-out queue of invocations to which the same limits apply.
struct Lane {
  std::string scope, limit_key, service, handler;
  std::optional<wire::DeploymentId> deployment;  // pinned
  bool has_started = false;
  // If set, its entries were set aside, for the paused queue or the limited deployment of this id.
  std::string paused_queue;
  bool lacks_lock = false;  // Its entries are the heads of held queues (processor/held_queues.h).
  static constexpr auto fields = wire::list(
      wire::field(1, "scope", &Lane::scope), wire::field(2, "limit_key", &Lane::limit_key),
      wire::field(3, "service", &Lane::service), wire::field(4, "handler", &Lane::handler),
      wire::field(5, "deployment", &Lane::deployment),
      wire::field(6, "has_started", &Lane::has_started),
      wire::field(7, "paused_queue", &Lane::paused_queue),
      wire::field(8, "lacks_lock", &Lane::lacks_lock));
};
Lane lane_of(const wire::Target& target, const FlowState& state);

// What the lane does not say of the invocation.
struct WaitingRow {
  wire::InvocationId id;
  wire::ServiceType service_type = wire::ServiceType::service;
  wire::HandlerType handler_type = wire::HandlerType::plain;
  std::string key;
  static constexpr auto fields =
      wire::list(wire::field(1, "id", &WaitingRow::id),
                 wire::field(2, "service_type", &WaitingRow::service_type),
                 wire::field(3, "handler_type", &WaitingRow::handler_type),
                 wire::field(4, "key", &WaitingRow::key));
};
wire::Target target_of(const Lane& lane, const WaitingRow& row);

struct SlotRow {
  std::uint64_t ticket = 0;
  std::string scope, limit_key;
  std::optional<wire::PermitGroup> requesting;  // absent: it runs
  static constexpr auto fields = wire::list(wire::field(1, "ticket", &SlotRow::ticket),
                                            wire::field(2, "scope", &SlotRow::scope),
                                            wire::field(3, "limit_key", &SlotRow::limit_key),
                                            wire::field(4, "requesting", &SlotRow::requesting));
};

struct PermitRow {
  wire::RequestPermit request;
  bool is_granted = false;
  static constexpr auto fields = wire::list(wire::field(1, "request", &PermitRow::request),
                                            wire::field(2, "is_granted", &PermitRow::is_granted));
};

// The common beginning of the keys of a lane's rows. It identifies the lane.
std::string lane_prefix(const Lane& lane);
Key waiting_key(std::string_view lane_prefix, std::uint64_t ticket);
Key slot_key(const wire::InvocationId& id);
Key permit_key(const wire::InvocationId& id, std::uint64_t ticket);
Key rate_key(std::string_view counter);
Key held_queue_key(const ObjectName& object, std::string_view limit_key);
KeyRange held_queue_range(const ObjectName& object);

// Back from keys that these functions made.
Kind kind_of(std::string_view key);
std::string_view lane_prefix_in(std::string_view waiting_key);
Result<Lane> lane_in(std::string_view lane_prefix);  // Error: corrupt.
std::uint64_t ticket_in(std::string_view waiting_or_permit_key);
wire::InvocationId id_in_slot_or_permit(std::string_view key);
std::string_view counter_in(std::string_view rate_key);

}  // namespace perdure::tables
