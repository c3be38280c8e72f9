// Scopes and limit keys: their syntax, and how a scope changes the id of an invocation.
//
// All invocations and objects of a scope have the same partition key. An empty scope is no scope.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/wire/ids.h"
#include "engine/wire/invocation.h"

namespace perdure::wire {

// These return what is wrong, or an empty text. An empty scope is wrong; an empty limit key is not.
std::string wrong_scope(std::string_view scope);
std::string wrong_limit_key(std::string_view limit_key);
// "a/" becomes "a". Precondition: the limit key is not wrong.
std::string canonical_limit_key(std::string_view limit_key);

// Why a scope is refused while the cluster does not use `release_6`.
inline constexpr std::string_view scopes_need_upgrade =
    "scopes are available once every node of the cluster has been upgraded";

// Of an object, a workflow, or anything in a scope.
inline std::uint64_t partition_key_of(std::string_view scope, std::string_view key) {
  return keyed_partition_key(scope.empty() ? key : scope);
}

struct IdempotentCall {
  std::string_view service;
  std::optional<std::string_view> key;  // absent for plain services
  std::string_view handler;
  std::string_view idempotency_key;
  std::string_view scope = {};
  // By Schema::has_older_ids: the idempotency key alone chooses the partition.
  bool has_older_id = false;
};
InvocationId idempotent_id(const IdempotentCall& call);
InvocationId workflow_id(std::string_view service, std::string_view key,
                         std::string_view scope = {});

// The invocations that the targets of an AttachCommand name.
InvocationId attached_id(const IdempotentRequestTarget& target, bool has_older_id = false);
InvocationId attached_id(const WorkflowTarget& target);

}  // namespace perdure::wire
