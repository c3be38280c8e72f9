// Carries out a leader's flow control: it mirrors the flow rows into the decisions of engine/flow,
// and proposes what they decide, one record at a time. Without flow rows it does nothing.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "engine/flow/permits.h"
#include "engine/flow/rates.h"
#include "engine/flow/scheduler.h"
#include "engine/io/fibers.h"
#include "engine/io/world.h"
#include "engine/processor/bounds.h"
#include "engine/processor/changes.h"
#include "engine/processor/idle_callers.h"
#include "engine/processor/needs.h"
#include "engine/processor/proposer.h"
#include "engine/tables/all_rows.h"
#include "engine/tables/rows.h"
#include "engine/tables/store.h"

namespace perdure::processor {

class Dispatcher {
 public:
  struct Parts {
    io::World& world;
    PartitionId partition;
    tables::Store& store;
    Handlers& handlers;
    Proposer& proposer;
    const Bounds& bounds;
  };
  Dispatcher(const Parts& parts, const tables::PartitionRow& row);

  // Ignores rows of other kinds.
  void changed(const RowChanged& change);
  void called(const Called& change);
  // False for at most a second after the leadership began. A node that was cut off may not know a
  // limit yet.
  bool has_current_schema() const { return has_current_schema_; }
  bool may_attempt(const wire::InvocationId& id, const tables::InvocationRow& row) const;
  // For a submitted record that is appended now, behind `pending` that are not applied yet.
  std::optional<wire::FreeSlot> free_slot_for(const wire::Record& record,
                                              std::size_t pending) const;
  // Until cancelled. Errors: fenced; the store's, when rows cannot be read.
  Result<void> run();
  Result<void> watch_schema();  // beside run(), until cancelled

  void check_against(const tables::AllRows& rows) const;  // leader_invariants.cpp

 private:
  const wire::Schema& schema() const;
  void mirror(std::string_view key, const std::optional<std::string>& value);
  Result<void> load();
  Result<void> load_lanes();
  Result<void> refill();
  Result<void> withdraw_outdated_requests();
  Result<bool> decide();
  Result<void> carry_out(std::vector<wire::Command> commands);
  Instant next_look() const;

  const Parts parts_;
  const wire::Schema no_schema_;
  const bool may_have_rows_;  // from earlier leaders
  const std::uint32_t feature_level_;
  std::optional<std::uint64_t> requests_checked_by_;  // a version of the schema
  io::Event changed_;
  bool has_news_ = false;
  bool has_unapplied_decision_ = false;
  bool has_current_schema_ = false;
  std::uint64_t waiting_;  // as in PartitionRow
  std::optional<std::vector<RowChanged>> while_loading_ = std::vector<RowChanged>();
  flow::Rates rates_;
  flow::Scheduler scheduler_;
  flow::Permits permits_;
  IdleCallers callers_;
};

}  // namespace perdure::processor
