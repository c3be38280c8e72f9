// The leader's part of state expiry (state_expiry.h). One fiber proposes one record at a time:
//
//     the schema differs from the partition's settings ──► SetStateTtl
//     the search for a service's older objects is open ──► TrackObjects
//     the front of a service's queue is due            ──► ExpireState
//
// The schema of this node may be out of date. So the sweeper reads the cluster's schema before it
// changes a setting and before each deletion, and it deletes only what was due before that read.
// While the metadata store is unreachable, no state expires.
//
// Without any setting, the fiber wakes only when the schema changes.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "engine/io/world.h"
#include "engine/processor/bounds.h"
#include "engine/processor/needs.h"
#include "engine/processor/proposer.h"
#include "engine/tables/state_ttl.h"
#include "engine/tables/store.h"

namespace perdure::processor {

class StateSweeper {
 public:
  // `has_settings` says whether the partition has any `state_ttl` row.
  StateSweeper(io::World& world, tables::Store& store, Proposer& proposer, Handlers& handlers,
               const Bounds& bounds, bool has_settings);

  // Needs `release_6`. Runs until it is cancelled. Errors: the store's, fenced.
  Result<void> run();

 private:
  // These return how long the sweeper may rest. After retry_later, it starts over.
  Result<Duration> step();
  Result<Duration> expire_due(const std::string& service, const tables::StateTtlRow& row);

  Result<void> load_settings();
  std::optional<wire::StateTtl> wanted_for(const std::string& service);
  std::optional<wire::SetStateTtl> first_difference();
  Result<void> confirm_schema();
  Result<void> track_older_objects(const std::string& service, const tables::StateTtlRow& row);
  // Parks until the command is applied, and reads the service's setting again.
  Result<void> propose_for(const std::string& service, wire::Command command);

  io::World& world_;
  tables::Store& store_;
  Proposer& proposer_;
  Handlers& handlers_;
  const Bounds bounds_;
  bool is_loaded_;
  std::map<std::string, tables::StateTtlRow> settings_;  // as stored, by service
  // Where the next scan of a service's queue begins, so that it need not step over deleted rows.
  // These are forgotten now and then, because a clock that steps back queues objects before them.
  std::map<std::string, std::string> queue_fronts_;
  Instant fronts_forgotten_;
};

}  // namespace perdure::processor
