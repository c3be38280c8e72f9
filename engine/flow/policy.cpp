#include "engine/flow/policy.h"

#include <algorithm>

#include "engine/wire/queue_id.h"
#include "engine/wire/traffic_split.h"

namespace perdure::flow {
namespace {

template <class Item>
const Item* find_sorted(const std::vector<Item>& items, std::string Item::* name,
                        std::string_view wanted) {
  const auto found = std::ranges::lower_bound(items, wanted, std::less<>(), name);
  return found != items.end() && (*found).*name == wanted ? &*found : nullptr;
}

std::vector<std::string_view> parts_of(std::string_view counter) {
  std::vector<std::string_view> parts;
  while (true) {
    const std::size_t slash = counter.find('/');
    parts.push_back(counter.substr(0, slash));
    if (slash == std::string_view::npos) return parts;
    counter.remove_prefix(slash + 1);
  }
}

void lower_to(std::optional<std::uint32_t>& lowest, std::uint32_t value) {
  lowest = std::min(lowest.value_or(value), value);
}

bool serves(const wire::Schema& schema, std::string_view subject, const std::string& service) {
  const auto id = wire::DeploymentId::from_text(subject.substr(1));
  const wire::Deployment* deployment = id ? schema.find_deployment(*id) : nullptr;
  return deployment != nullptr &&
         std::ranges::find(deployment->services, service, &wire::Service::name) !=
             deployment->services.end();
}

bool shares_concurrency_limit(const wire::Schema& schema, const tables::InvocationRow& caller,
                              const wire::Target& callee) {
  const std::vector<std::string> own = counters_of(caller.target.scope, caller.target.limit_key);
  const std::vector<std::string> other = counters_of(callee.scope, callee.limit_key);
  for (std::size_t i = 0; i < std::min(own.size(), other.size()) && own[i] == other[i]; ++i) {
    const wire::LimitRule* rule = rule_for(schema.flow, own[i]);
    if (rule != nullptr && rule->limits.concurrency) return true;
  }
  if (!caller.flow || !caller.flow->has_permit || !caller.flow->deployment) return false;
  const auto is_limited = [&schema](const std::string& subject) {
    const wire::ClusterLimit* limit = cluster_limit_for(schema.flow, subject);
    return limit != nullptr && limit->limits.concurrency.has_value();
  };
  const std::string deployment = subject_of(*caller.flow->deployment);
  if (is_limited(deployment) && serves(schema, deployment, callee.service)) return true;
  if (callee.service != caller.target.service) return false;
  return is_limited(callee.service) || (callee.handler == caller.target.handler &&
                                        is_limited(callee.service + '/' + callee.handler));
}

}  // namespace

std::vector<std::string> counters_of(std::string_view scope, std::string_view limit_key) {
  std::vector<std::string> counters;
  if (scope.empty()) return counters;
  counters.emplace_back(scope);
  if (limit_key.empty()) return counters;
  for (const std::string_view part : parts_of(limit_key)) {
    counters.push_back(counters.back() + '/' + std::string(part));
  }
  return counters;
}

const wire::LimitRule* rule_for(const wire::FlowRules& rules, std::string_view counter) {
  if (rules.rules.empty()) return nullptr;
  const std::vector<std::string_view> parts = parts_of(counter);
  constexpr std::size_t parts_max = 3;
  if (parts.size() > parts_max) return nullptr;
  // Each bit of `wildcards` stands for a part, the highest for the scope.
  for (std::size_t wildcards = 0; wildcards < (std::size_t{1} << parts.size()); ++wildcards) {
    std::string pattern;
    for (std::size_t i = 0; i < parts.size(); ++i) {
      if (i > 0) pattern += '/';
      const bool is_wildcard = ((wildcards >> (parts.size() - 1 - i)) & 1U) != 0;
      pattern += is_wildcard ? std::string_view("*") : parts[i];
    }
    const wire::LimitRule* rule = find_sorted(rules.rules, &wire::LimitRule::pattern, pattern);
    if (rule != nullptr && !rule->is_disabled) return rule;
  }
  return nullptr;
}

std::string subject_of(wire::DeploymentId deployment) { return '/' + deployment.text(); }

std::array<std::string, 3> subjects_of(const wire::PermitGroup& group) {
  return {group.service, group.service + '/' + group.handler, subject_of(group.deployment)};
}

const wire::ClusterLimit* cluster_limit_for(const wire::FlowRules& rules,
                                            std::string_view subject) {
  return find_sorted(rules.cluster_limits, &wire::ClusterLimit::subject, subject);
}

GroupLimits limits_of(const wire::FlowRules& rules, const wire::PermitGroup& group) {
  GroupLimits result;
  if (rules.cluster_limits.empty()) return result;
  for (const std::string& subject : subjects_of(group)) {
    const wire::ClusterLimit* limit = cluster_limit_for(rules, subject);
    if (limit == nullptr) continue;
    result.is_paused |= limit->is_paused;
    if (limit->limits.concurrency) lower_to(result.concurrency, *limit->limits.concurrency);
    if (limit->limits.rate && group.is_start) lower_to(result.burst, limit->limits.rate->burst);
  }
  return result;
}

bool is_queue_paused(const wire::FlowRules& rules, std::string_view queue_id) {
  return std::ranges::binary_search(rules.paused_queues, queue_id, std::less<>());
}

bool is_queue_paused(const wire::FlowRules& rules, const wire::InvocationId& id,
                     const wire::Target& target) {
  return !rules.paused_queues.empty() && is_queue_paused(rules, wire::queue_id(id, target));
}

wire::PermitGroup group_of(const wire::Schema& schema, const wire::InvocationId& id,
                           const wire::Target& target,
                           const std::optional<wire::DeploymentId>& pinned, bool is_start) {
  wire::PermitGroup group{.service = target.service,
                          .handler = target.handler,
                          .deployment = pinned.value_or(wire::DeploymentId()),
                          .is_start = is_start};
  const wire::Service* service = pinned ? nullptr : schema.find_service(target.service);
  if (service != nullptr) group.deployment = wire::choose_deployment(schema, *service, id, target);
  return group;
}

bool may_hold_back(const wire::Schema& schema, const wire::Target& target) {
  const wire::FlowRules& rules = schema.flow;
  if (!target.scope.empty() || !rules.paused_queues.empty()) return true;
  if (rules.cluster_limits.empty()) return false;
  if (cluster_limit_for(rules, target.service) != nullptr) return true;
  if (cluster_limit_for(rules, target.service + '/' + target.handler) != nullptr) return true;
  auto limit = std::ranges::lower_bound(rules.cluster_limits, std::string_view("/"), std::less<>(),
                                        &wire::ClusterLimit::subject);
  for (; limit != rules.cluster_limits.end() && limit->subject.starts_with('/'); ++limit) {
    if (serves(schema, limit->subject, target.service)) return true;
  }
  return false;
}

bool may_attempt(const wire::Schema& schema, const wire::InvocationId& id,
                 const tables::InvocationRow& row) {
  if (!row.flow && !row.target.scope.empty()) return false;
  const wire::FlowRules& rules = schema.flow;
  if (is_queue_paused(rules, id, row.target)) return false;
  if (rules.cluster_limits.empty()) return true;
  const bool is_start = !row.flow && !tables::has_run(row);
  const wire::PermitGroup group = group_of(schema, id, row.target, row.deployment, is_start);
  const GroupLimits limits = limits_of(rules, group);
  if (limits.is_paused) return false;
  if (!limits.needs_permit()) return true;
  return row.flow && row.flow->has_permit && row.flow->deployment == group.deployment;
}

bool may_block_callee(const wire::Schema& schema, const tables::InvocationRow& row) {
  if (!row.flow || tables::waits_in_flow(row)) return false;
  const auto is_shared = [&](const wire::Target& callee) {
    return shares_concurrency_limit(schema, row, callee);
  };
  // The unknown callee may be another invocation like this one. A retry in place reopens calls
  // before the invocation has a slot, and so before they can be noted.
  const bool was_retried = row.repair && row.repair->retries > 0;
  if ((row.flow->has_unknown_callee || was_retried) && is_shared(row.target)) return true;
  return !row.open_calls.empty() && std::ranges::any_of(row.flow->callees, is_shared);
}

}  // namespace perdure::flow
