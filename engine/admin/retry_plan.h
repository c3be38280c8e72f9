// Decides what a retry in place keeps of a failed invocation, or why it would be wrong. It has no
// I/O. docs/user/repair.md states the rules for users, and docs/design/processor.md their reasons.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "engine/admin/admin.h"

namespace perdure::admin {

enum class CalleeStatus : std::uint8_t {
  gone,  // What it has done is unknown.
  failed,
  unfinished_or_succeeded,
  retried,  // It has failed, and is retried in place with its caller.
};

// Refused::code, if the same request may succeed once the object is idle. It is not for clients.
inline constexpr std::string_view object_is_busy = "busy";

struct RetryRequest {
  wire::InvocationId id;
  // The index of the first journal entry that is discarded. Absent: from the step that failed.
  std::optional<std::uint32_t> from;
  bool is_forced = false;  // The operator accepts compensations, changed state and unknown callees.
  // Is called at most once for each callee whose call would otherwise be made again. It has a
  // fixed id if that call would find it again.
  std::function<CalleeStatus(const wire::InvocationId&, bool has_fixed_id)> status_of;
};

// Whether a failed callee is retried with its caller, instead of being called again. That is so if
// it has had an effect, or has a fixed id.
bool is_retried_with_caller(const Past& callee, bool has_fixed_id);

// Precondition: `past` has a failure. The caller of this function sets the token, the deployment,
// the retries of callees, and for each call that is made again, its callee. Until then that has the
// old callee's id.
OrRefused<wire::Retry> plan_retry(const RetryRequest& request, const Past& past);

}  // namespace perdure::admin
