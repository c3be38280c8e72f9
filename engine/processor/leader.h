// engine/processor/leader.h
//
// What a replica does while it leads.  Everything here is derived: from the rows when it
// begins, from Changes afterwards; so when it dies nothing is lost but time.
//
//     live rows      ─► Handlers::start      (and stored, stop, as they change), or Overflow
//     timer rows     ─► Timers
//     outbox rows    ─► Outbox
//     hours of expiry─► Expiry
//     idle objects   ─► StateSweeper
//     index tail     ─► Indexer
//     flow rows      ─► Dispatcher
//     schedule rows  ─► Schedules
//     the schema     ─► HookCopier
//     who waits for an outcome waits here, by invocation, in memory
//
// A service that fails for good (its rows cannot be read) ends the leadership: broken()
// of the partition says why.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "engine/base/usage.h"
#include "engine/processor/bounds.h"
#include "engine/processor/changes.h"
#include "engine/processor/dispatcher.h"
#include "engine/processor/expiry.h"
#include "engine/processor/hook_copier.h"
#include "engine/processor/indexer.h"
#include "engine/processor/outbox.h"
#include "engine/processor/overflow.h"
#include "engine/processor/reading.h"
#include "engine/processor/schedules.h"
#include "engine/processor/state_sweeper.h"
#include "engine/processor/ticket.h"
#include "engine/processor/timers.h"
#include "engine/tables/all_rows.h"
#include "engine/tables/scan.h"

namespace perdure::processor {

class Leader {
 public:
  struct Parts {
    io::World& world;
    PartitionId partition;
    tables::Store& store;
    Handlers& handlers;
    Outbound& outbound;
    Proposer& proposer;
    Reader& reader;
    Bounds bounds = {};
    // Started before the scan of `live`, which is long if many invocations are scheduled or
    // suspended. It is only a hint: each is checked against its row, and the scan finds the others.
    std::set<wire::InvocationId> likely_running = {};
  };
  using Failed = std::function<void(const Error&)>;
  Leader(const Parts& parts, const tables::PartitionRow& row, Failed failed);
  ~Leader();  // end() came before

  void start();  // its fibers
  void follow(const Changes& changes);
  void hold_outbox_truncation(Instant until) { outbox_.hold_truncation(until); }
  // Null until the partition uses `release_6`.
  const Dispatcher* dispatcher() const { return has_flow_control_ ? &dispatcher_ : nullptr; }
  Result<InvocationStatus> await_completion(const wire::InvocationId&, Instant deadline);
  // Parks: whoever waits is told to go elsewhere, all fibers end.
  void end(const Error& why);

  void check_against(const tables::AllRows& rows, bool is_settled) const;  // leader_invariants.cpp

 private:
  using Waiting = Ticket<InvocationStatus>;

  void tell(const Change& change);
  void start_attempt(const wire::InvocationId& id, bool is_awaited = false);
  void completed(const Completed& change);
  Result<void> derive();  // starts what the rows say is running
  Result<void> start_likely_running();
  Result<void> start_running(const tables::Scan::Rows& rows);
  void start_indexed(const tables::Scan::Rows& rows);
  void guard(std::string_view name, std::function<Result<void>()> service);

  io::World& world_;
  const PartitionId partition_;
  tables::Store& store_;
  Handlers& handlers_;
  Proposer& proposer_;
  Reader& reader_;
  const Bounds bounds_;
  const Failed failed_;
  io::Group fibers_;
  Timers timers_;
  Outbox outbox_;
  Expiry expiry_;
  StateSweeper state_sweeper_;
  Indexer indexer_;
  Dispatcher dispatcher_;
  Schedules schedules_;
  Overflow overflow_;
  std::optional<HookCopier> hook_copier_;
  const bool has_flow_control_;
  const bool has_live_index_;
  Usage<"processor.attached_clients", std::multimap<wire::InvocationId, Waiting*>> waiting_;
  std::set<wire::InvocationId> likely_running_;
  std::optional<std::set<wire::InvocationId>> touched_;  // while deriving: rows not as scanned
};

}  // namespace perdure::processor
