// Replays a stored journal at an endpoint, and never lets the handler get beyond it.
//
//     input, steps and their results │ sentinel │ malformed run
//
// An SDK executes closures and issues new steps only after it has replayed all stored steps. The
// sentinel is a step that no handler can take, so the SDK reports a mismatch there at the latest.
// A handler that ignores its journal is stopped before it starts, when its SDK scans the malformed
// run.
#pragma once

#include <cstdint>
#include <string>

#include "sim/tools/service_test/endpoint.h"
#include "sim/tools/service_test/http_client.h"
#include "sim/tools/upgrade_check/stored_journal.h"

namespace perdure::sim::upgrade_check {

enum class Fit { compatible, breaks, inconclusive, skipped };

struct ReplayResult {
  Fit fit = Fit::compatible;
  std::string cause;     // one line without the invocation's data, by which results are grouped
  std::string detail;    // lines, each indented and preceded by a newline
  std::size_t step = 0;  // at which it breaks
  bool holds_for_handler = false;  // Its other journals need no replay.
};

// Error: failed, if the endpoint does not work.
Result<ReplayResult> replay_journal(service_test::HttpClient& client,
                                    const service_test::Endpoint& endpoint,
                                    const StoredJournal& journal);

}  // namespace perdure::sim::upgrade_check
