// Derives from a journal what Restate's tables do not show: which results it has, and what it still
// waits for. It does no I/O.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "engine/migration/items.h"

namespace perdure::migration {

struct JournalSummary {
  tables::JournalRow journal;
  wire::Outcome output;
  std::vector<tables::OpenCall> open_calls;
  std::vector<tables::OpenSleep> open_sleeps;
  std::vector<std::pair<wire::InvocationId, wire::Waiter>> awaited_invocations;
  std::vector<std::pair<std::string, wire::Waiter>> awaited_promises;
};

// Error: corrupt, with the reason why the journal cannot be continued.
Result<JournalSummary> summarize(const Invocation& invocation, bool has_older_ids);

}  // namespace perdure::migration
