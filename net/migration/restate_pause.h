// Brings a Restate cluster to rest while its services keep running, and undoes that.
//
// Every queue that has work is paused, which holds delayed calls and timers without using an
// attempt. Running invocations are paused between two steps. Restate 1.7 has no such queues, and
// ignores the pause of a suspended invocation, so its timers and delayed calls cannot be held.
//
// All calls park, and throw as restate_values.h says.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "net/migration/server_client.h"

namespace perdure::migration {

// What has been paused for an export, and was not paused before.
struct OwnPauses {
  std::set<std::string> ids;  // of queues and invocations
  // Makes more ids durable, before they are paused. Empty: the source is not to be paused.
  std::function<Result<void>(const std::vector<std::string>&)> record;
};

// Error: conflict, if new work keeps arriving.
Result<void> pause_restate(const ServerClient& admin, bool has_queues, OwnPauses& pauses);
Result<void> resume_restate(const ServerClient& admin, const std::set<std::string>& ids);

}  // namespace perdure::migration
