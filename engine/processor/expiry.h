// engine/processor/expiry.h
//
// A leader's sweep of what is kept of completed invocations, an hour at a time: when an
// hour of expiry is over, it names those of it whose small rows go one by one, and then
// has the hour dropped whole (on_purge.cpp, docs/design/storage.md). The hour's large payloads
// go last, as ranges of their numbers (payloads.h). sweep_pace.h sets the speed.
//
// A full disk cannot wait for the end of the hour, so what has expired is then purged one by one,
// and without pauses.
#pragma once

#include <set>
#include <span>

#include "engine/io/fibers.h"
#include "engine/io/world.h"
#include "engine/processor/bounds.h"
#include "engine/processor/proposer.h"
#include "engine/tables/keys.h"
#include "engine/tables/store.h"

namespace perdure::processor {

class SweepPace;

class Expiry {
 public:
  Expiry(io::World&, tables::Store&, Proposer&, const Bounds&);

  void will_expire(tables::Bucket);
  // Until cancelled.  Error: the store's.
  Result<void> run();

 private:
  Result<void> find_first();
  Result<void> sweep(tables::Bucket);
  Result<void> sweep_early(tables::Bucket);
  Result<std::uint64_t> estimate_rows(tables::Bucket);
  Result<void> purge_all(tables::Kind, tables::Bucket, SweepPace* pace);  // null: an early sweep
  Result<std::size_t> purge_expired(std::span<const wire::InvocationId>, bool journal_only);
  Result<void> purge_payloads(tables::Bucket);
  Result<void> purge(wire::Purge);
  Instant next_wake() const;

  io::World& world_;
  tables::Store& store_;
  Proposer& proposer_;
  const Bounds bounds_;
  io::Event changed_;
  std::set<tables::Bucket> buckets_;
  Instant next_early_sweep_;
};

}  // namespace perdure::processor
