// Decides which waiting invocations of a partition get a slot. It mirrors the partition's slot rows
// and the head of each lane, and does no I/O. docs/design/flow_control.md gives the reasons.
//
//                   ┌──────────── dispatched one ────────────┐
//     new lane ─► ready ─► its head is looked at ─► blocked on a resource ─► the resource opens
//                   ▲          │ only on disk
//                   └─ refill ◄┘
//
// Invariants:
//   - A lane waits in one place: among the ready lanes, for one resource, or for a refill.
//   - A slot counts from the moment it is decided until its row is erased, or until its Dispatch
//     was applied without effect.
//   - A decision takes time in proportion to the lanes that it dispatches or blocks. Blocked lanes
//     are looked at again only when their resource opens or the schema changes.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/base/usage.h"
#include "engine/flow/policy.h"
#include "engine/flow/rates.h"
#include "engine/flow/turns.h"
#include "engine/tables/all_rows.h"
#include "engine/tables/flow.h"
#include "engine/wire/features.h"
#include "engine/wire/schema.h"

namespace perdure::flow {

// The attempts of the shard, over all its partitions.
struct Capacity {
  std::size_t limit = SIZE_MAX;
  std::size_t used = 0;        // that run or wait in the invoker
  std::size_t dispatched = 0;  // that came from a lane and wait in the invoker
};

// With this many in Capacity::dispatched, nothing more is dispatched.
inline constexpr std::size_t dispatched_waiting_max = 256;

class Scheduler {
 public:
  struct Bounds {
    std::size_t lane_entries = 256;  // in memory, of one lane
    std::size_t all_entries = 8192;  // beyond that, a lane keeps only a few
  };
  struct Entry {
    std::uint64_t ticket = 0;
    tables::WaitingRow row;
  };
  // Asks for up to `entries_max` rows of a lane, from a ticket on.
  struct Refill {
    std::string lane;
    std::uint64_t from_ticket = 0;
    std::size_t entries_max = 0;
    std::uint64_t last_added = 0;  // when it was asked for
  };

  Scheduler(Rates& rates, const Bounds& bounds, std::uint32_t feature_level = wire::release_6)
      : rates_(rates), bounds_(bounds), feature_level_(feature_level) {}

  // Asked last, before a lane's head is dispatched. It returns zero to allow that, and otherwise
  // when to ask again. The answer may depend on the service, on whether there is a scope, and on
  // `has_started`.
  using Gate = std::function<Duration(const tables::Lane&)>;
  void set_gate(Gate gate) { gate_ = std::move(gate); }
  std::optional<Duration> gate_pause() const;  // the shortest, if the gate holds a lane

  // --- rows; a lane is named by tables::lane_prefix() ---
  void found(std::string_view lane);  // It has rows from before this leader.
  void added(std::string_view lane, Entry entry);
  void removed(std::string_view lane, std::uint64_t ticket);
  void put_slot(const wire::InvocationId& id, tables::SlotRow row);
  void erase_slot(const wire::InvocationId& id);

  // Each refill must be answered by refilled(). `is_all`: the lane had no further rows.
  std::optional<Refill> next_refill();
  void refilled(const Refill& refill, std::vector<Entry> entries, bool is_all);

  // Appends up to `commands_max` commands. The caller proposes them all, and calls applied() once
  // it has reported the rows that they changed.
  void decide(const wire::Schema& schema, WallTime now, Capacity capacity, std::size_t commands_max,
              std::vector<wire::Command>& commands);
  void applied();

  // Whether a new scoped invocation may skip its lane, even if `undecided` others do so before it.
  // Nothing is reserved: the answer holds only if no invocation waits when it is applied. A
  // decision between now and then is about one that does wait, because its Dispatch comes later in
  // the log.
  std::optional<wire::FreeSlot> free_slot_for(const wire::Schema& schema,
                                              const wire::InvocationId& id,
                                              const wire::Target& target, Capacity capacity,
                                              std::size_t undecided) const;

  // Whether decide() or next_refill() has something to look at although nothing has changed.
  bool has_work() const { return !ready_.empty() || !opened_.empty() || !refills_.empty(); }
  // When a rate allows a blocked lane to go on.
  std::optional<WallTime> next_opening() const;
  bool waits_for_capacity() const { return !short_of_capacity_.empty(); }
  bool waits_for_capacity(const std::string& scope) const {
    return short_of_capacity_.contains(scope);
  }

  std::size_t lanes() const { return lanes_.size(); }
  const std::map<std::string, std::size_t>& lanes_by_service() const { return lanes_by_service_; }
  std::size_t slots() const { return slots_.size(); }
  // With their owners, for waits_for_capacity().
  std::vector<std::pair<wire::InvocationId, std::string>> running() const;
  std::vector<wire::InvocationId> requesting() const;

  // For the simulator. Precondition: every decision is applied.
  void check_against(const tables::AllRows& rows, const wire::Schema& schema) const;

 private:
  struct LaneState {
    tables::Lane lane;
    std::vector<Entry> entries;     // its first rows, the head last
    std::uint64_t next_ticket = 0;  // Rows before it are in `entries`, or gone.
    std::uint64_t last_added = 0;
    bool has_more = false;      // on disk
    Turns* waits_in = nullptr;  // null while it is looked at, or waits for a refill
    Turns::Place place = 0;
    std::uint64_t last_turn = 0;  // when it was made, or last dispatched one
    std::string resource;         // if it is blocked
  };
  using Lanes = std::map<std::string, LaneState, std::less<>>;
  struct Round;
  // The owner of a slot is its scope, or without one its service. A row does not name the service,
  // so the unscoped slots of an earlier leader share the owner "".
  struct Slot {
    tables::SlotRow row;
    std::string owner;
  };

  Lanes::iterator lane_named(std::string_view lane);
  void make_ready(Lanes::iterator lane);
  void block(Lanes::iterator lane, const std::string& resource);
  void open(const std::string& resource);
  void open_by_time(const Round& round);
  void serve_opened(Round& round);
  // Returns the resource on which it has blocked the lane, or nothing.
  std::string serve(const std::string& lane, Round& round);
  std::string try_dispatch(LaneState& state, Round& round);
  std::string missing_for(const tables::Lane& lane, const wire::PermitGroup& group,
                          const GroupLimits& limits, const Round& round);
  void take_slot(const tables::Lane& lane, const Entry& head,
                 std::optional<wire::PermitGroup> requesting, Round& round);
  bool is_available(const std::string& resource, const Round& round);
  bool has_slot(const std::string& counter, const Round& round) const;
  bool has_rate(const std::string& counter, const Round& round);
  bool may_request(const wire::PermitGroup& group, const GroupLimits& limits) const;
  bool has_share(const std::string& scope, const Capacity& capacity, std::size_t more = 0) const;
  void count(const Slot& slot, bool is_taken);
  std::size_t usage(const std::string& resource) const;

  Rates& rates_;
  const Bounds bounds_;
  const std::uint32_t feature_level_;
  Lanes lanes_;
  std::size_t entries_ = 0;
  Turns ready_;
  Usage<"flow.blocked", std::map<std::string, Turns>> blocked_;  // by resource; none is empty
  // Resources that may have become available, by the last turn of the lane that is next for each.
  std::set<std::pair<std::uint64_t, std::string>> opened_;
  std::set<std::string> is_opened_;
  std::set<std::pair<WallTime, std::string>> openings_;
  std::set<std::string> short_of_capacity_;  // owners
  Gate gate_;
  std::map<std::string, Duration> held_by_gate_;  // resources
  std::map<std::string, std::size_t> lanes_by_service_;
  std::deque<std::string> refills_;
  Usage<"flow.slots", std::map<wire::InvocationId, Slot>> slots_;
  // The decisions that are not applied yet, by ticket.
  Usage<"flow.decided", std::map<std::uint64_t, Slot>> decided_;
  Usage<"flow.counters", std::map<std::string, std::size_t>> usage_;  // by resource
  // What the decided heads of held queues have taken. It is returned if the lock is not free.
  Usage<"flow.refundable", std::multimap<std::uint64_t, std::pair<std::string, wire::Rate>>>
      refundable_;
  std::uint64_t turns_ = 0;
  std::uint64_t schema_version_ = 0;
  WallTime last_now_;
};

}  // namespace perdure::flow
