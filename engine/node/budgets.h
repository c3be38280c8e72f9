// Turns a shard's Budgets into the options of the modules that hold the memory.
#pragma once

#include <cstddef>

#include "engine/base/time.h"
#include "engine/node/options.h"
#include "engine/processor/bounds.h"
#include "engine/query/queries.h"
#include "engine/wal/wal.h"

namespace perdure::node {

// For one of the shard's `streams` streams.
wal::Options within_budget(wal::Options, const Budgets&, std::size_t streams);
// For one of the shard's `partitions` partitions.
processor::Bounds within_budget(processor::Bounds, const Budgets&, std::size_t partitions);
query::Options query_options(const Budgets&);

// The time between two decisions of the checkpointer. Rows gather unchecked for so long.
Duration checkpointer_pause(const Options&);

// Whether a leader refuses a new invocation when `backlog` invocations run or wait for an attempt.
// Sends are refused first, so that calls still reach the deployments that keep up.
bool is_backlog_full(const Budgets&, std::size_t backlog, bool is_send);

}  // namespace perdure::node
