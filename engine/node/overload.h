// Decides when a leader refuses new invocations for lack of memory, and names the service whose
// backlog has taken it.
#pragma once

#include <vector>

#include "engine/base/result.h"
#include "engine/node/shard.h"
#include "engine/ops/cluster_view.h"
#include "engine/wire/command.h"

namespace perdure::node {

// For a record that starts invocations. Error: ingress::overloaded().
Result<void> admit_invocations(Shard::Rooms& r, const wire::Record& record, bool is_send);

// The services that have a large part of the shard's memory for backlogs, the largest first.
std::vector<ops::BacklogView> large_backlogs(const Shard::Rooms& r);

}  // namespace perdure::node
