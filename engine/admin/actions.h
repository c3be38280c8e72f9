// An action on one invocation for a caller that may repeat it, such as a job after a failover.
#pragma once

#include <optional>
#include <string>

#include "engine/admin/admin.h"
#include "engine/admin/jobs.h"

namespace perdure::admin {

// All actions with the same id and time take effect once between them.
struct FixedRequest {
  wire::Uuid id;
  WallTime time;
  // Set by act() if the partition rejected `time`, and applied nothing of this call.
  std::optional<WallTime> partition_time;
};

struct ActionResult {
  int status = 200;  // as the action's route would answer; 503 if the fiber was cancelled
  std::string message;
};

// Parks. A restart gives the new invocation a uuid whose low half is that of the request's id.
ActionResult act(const Needs& needs, const Options& options, Action action,
                 const wire::InvocationId& id, FixedRequest& request);
// The same with the action's options. A dry run changes nothing.
ActionResult act(const Needs& needs, const Options& options, Action action,
                 const wire::InvocationId& id, FixedRequest& request, const JobOptions& job,
                 bool is_dry_run);

}  // namespace perdure::admin
