// The leader's part of hooks (hooks.h). Apply reads no schema, so the leader copies the hooks into
// its partition. It then searches for the invocations that lack a deadline because they are older.
#pragma once

#include <cstddef>
#include <cstdint>

#include "engine/io/fibers.h"
#include "engine/processor/needs.h"
#include "engine/processor/proposer.h"
#include "engine/tables/rows.h"
#include "engine/tables/store.h"

namespace perdure::processor {

struct HookCopier {
  io::Fibers& fibers;
  tables::Store& store;
  Proposer& proposer;
  Handlers& handlers;
  std::size_t scan_bytes = 0;
  std::uint64_t digest = 0, version = 0;  // as in tables::PartitionRow
  bool may_search = false;

  // Needs `invocation_hooks`. Runs until it is cancelled. Errors: the store's, fenced.
  Result<void> run();
};

}  // namespace perdure::processor
