#include "engine/wire/scope.h"

#include <algorithm>
#include <cctype>

namespace perdure::wire {
namespace {

// In the hashed text a scope stands before the service, with a comma.
std::string scoped_service(std::string_view scope, std::string_view service) {
  if (scope.empty()) return std::string(service);
  return std::string(scope).append(",").append(service);
}

}  // namespace

std::string wrong_scope(std::string_view scope) {
  constexpr std::size_t bytes_max = 36;
  if (scope.empty()) return "value cannot be empty";
  if (scope.size() > bytes_max) {
    return "value too long: " + std::to_string(scope.size()) + " bytes (max " +
           std::to_string(bytes_max) + ")";
  }
  const bool allowed = std::ranges::all_of(scope, [](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) || c == '_' || c == '.' || c == '-';
  });
  return allowed ? "" : "value contains characters outside the allowed set [a-zA-Z0-9_.-]";
}

std::string wrong_limit_key(std::string_view limit_key) {
  for (std::size_t begin = 0, level = 1; begin < limit_key.size(); ++level) {  // "a/" is "a"
    if (level > 2) return "too many path components in the given limit-key (max 2)";
    const std::size_t slash = std::min(limit_key.find('/', begin), limit_key.size());
    const std::string wrong = wrong_scope(limit_key.substr(begin, slash - begin));
    if (!wrong.empty()) return "invalid limit-key component: " + wrong;
    begin = slash + 1;
  }
  return "";
}

std::string canonical_limit_key(std::string_view limit_key) {
  if (limit_key.ends_with('/')) limit_key.remove_suffix(1);
  return std::string(limit_key);
}

InvocationId idempotent_id(const IdempotentCall& call) {
  std::uint64_t partition_key = 0;
  if (!call.scope.empty()) {
    partition_key = keyed_partition_key(call.scope);
  } else if (call.key) {
    partition_key = keyed_partition_key(*call.key);
  } else if (call.has_older_id) {
    partition_key = keyed_partition_key(call.idempotency_key);
  } else {
    partition_key = unkeyed_partition_key(call.service, idempotent_bucket(call.idempotency_key));
  }
  return {.partition_key = partition_key,
          .uuid = idempotent_uuid(scoped_service(call.scope, call.service), call.key, call.handler,
                                  call.idempotency_key)};
}

InvocationId workflow_id(std::string_view service, std::string_view key, std::string_view scope) {
  return {.partition_key = partition_key_of(scope, key),
          .uuid = workflow_uuid(scoped_service(scope, service), key)};
}

InvocationId attached_id(const IdempotentRequestTarget& target, bool has_older_id) {
  return idempotent_id({.service = target.service_name,
                        .key = target.service_key,
                        .handler = target.handler_name,
                        .idempotency_key = target.idempotency_key,
                        .scope = target.scope.value_or(""),
                        .has_older_id = has_older_id});
}

InvocationId attached_id(const WorkflowTarget& target) {
  return workflow_id(target.workflow_name, target.workflow_key, target.scope.value_or(""));
}

}  // namespace perdure::wire
