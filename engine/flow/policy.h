// Which limits and pauses of the schema apply to an invocation. Results point into the schema.
//
// A scope and a limit key name up to three counters: "tenant", "tenant/a" and "tenant/a/b". An
// invocation counts against all of them, and each has at most one rule.
#pragma once

#include <array>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/tables/rows.h"
#include "engine/wire/flow_commands.h"
#include "engine/wire/schema.h"

namespace perdure::flow {

// From the scope down. Empty without a scope.
std::vector<std::string> counters_of(std::string_view scope, std::string_view limit_key);

// The enabled rule with as many parts as `counter` that matches it best: an exact scope outranks
// an exact first level, which outranks an exact second level. Null if none matches.
const wire::LimitRule* rule_for(const wire::FlowRules& rules, std::string_view counter);

// The ClusterLimit::subject of a deployment. Those of services and handlers are their names.
std::string subject_of(wire::DeploymentId deployment);
std::array<std::string, 3> subjects_of(const wire::PermitGroup& group);
const wire::ClusterLimit* cluster_limit_for(const wire::FlowRules& rules, std::string_view subject);

// What the cluster limits of a group's service, handler and deployment amount to.
struct GroupLimits {
  bool is_paused = false;
  std::optional<std::uint32_t> concurrency;  // the lowest
  std::optional<std::uint32_t> burst;  // the lowest of the rates that the group counts against

  bool needs_permit() const { return concurrency || burst; }
};
GroupLimits limits_of(const wire::FlowRules& rules, const wire::PermitGroup& group);

bool is_queue_paused(const wire::FlowRules& rules, std::string_view queue_id);
bool is_queue_paused(const wire::FlowRules& rules, const wire::InvocationId& id,
                     const wire::Target& target);

// The deployment is zero if the invocation is not pinned and its service is unknown.
wire::PermitGroup group_of(const wire::Schema& schema, const wire::InvocationId& id,
                           const wire::Target& target,
                           const std::optional<wire::DeploymentId>& pinned, bool is_start);

// False if no invocation of this target can be held back, whichever its id is.
bool may_hold_back(const wire::Schema& schema, const wire::Target& target);

// Whether an attempt may begin with the slot and the permit that the invocation has, if any.
// Otherwise it must join its lane. Precondition: it does not wait in a lane or for a permit.
bool may_attempt(const wire::Schema& schema, const wire::InvocationId& id,
                 const tables::InvocationRow& row);

// Whether the invocation runs in a slot that one of the invocations it waits for may need.
bool may_block_callee(const wire::Schema& schema, const tables::InvocationRow& row);

}  // namespace perdure::flow
