#include "sim/perdure/workloads/flow/limit_history.h"

#include <algorithm>
#include <ranges>

#include "engine/wire/queue_id.h"
#include "sim/perdure/cluster/shard_view.h"

namespace perdure::sim {
namespace {

std::vector<std::string> levels_of(std::string_view path) {
  std::vector<std::string> levels;
  for (const auto level : std::views::split(path, '/')) {
    levels.emplace_back(level.begin(), level.end());
  }
  return levels;
}

// An exact scope adds 4, an exact first level 2 and an exact second level 1.
std::optional<unsigned> rank_of(std::string_view pattern, std::string_view counter) {
  const std::vector<std::string> wanted = levels_of(pattern), levels = levels_of(counter);
  if (wanted.size() != levels.size()) return std::nullopt;
  unsigned rank = 0;
  for (std::size_t i = 0; i < levels.size(); ++i) {
    if (wanted[i] == "*") continue;
    if (wanted[i] != levels[i]) return std::nullopt;
    rank += 4U >> i;
  }
  return rank;
}

const wire::ClusterLimit* cluster_limit_in(const wire::FlowRules& rules,
                                           const FlowCounter& counter) {
  const auto found =
      std::ranges::find(rules.cluster_limits, counter.name, &wire::ClusterLimit::subject);
  return counter.is_cluster_wide && found != rules.cluster_limits.end() ? &*found : nullptr;
}

wire::Limits limits_in(const wire::FlowRules& rules, const FlowCounter& counter) {
  if (counter.is_cluster_wide) {
    const wire::ClusterLimit* limit = cluster_limit_in(rules, counter);
    return limit != nullptr ? limit->limits : wire::Limits();
  }
  wire::Limits limits;
  std::optional<unsigned> best;
  for (const wire::LimitRule& rule : rules.rules) {
    const std::optional<unsigned> rank = rank_of(rule.pattern, counter.name);
    if (rule.is_disabled || rank <= best) continue;
    best = rank;
    limits = rule.limits;
  }
  return limits;
}

}  // namespace

void LimitHistory::sample() {
  std::optional<std::uint64_t> oldest;
  for (Host* const node : nodes_) {
    if (node->dying()) continue;
    for (const ShardView& shard : shards_on(*node)) {
      const wire::Schema* schema = shard.schema();
      const std::uint64_t version = schema != nullptr ? schema->version : 0;
      oldest = std::min(oldest.value_or(version), version);
      if (schema == nullptr || rules_.contains(version)) continue;
      rules_.emplace(version, schema->flow);
      if (see_) see_(*schema);
      if (version > latest_.version) latest_ = *schema;
    }
  }
  settled_ = std::max(settled_, oldest.value_or(0));
}

std::vector<FlowCounter> LimitHistory::counters_of(const wire::Target& target) const {
  std::vector<FlowCounter> counters = {{true, target.service},
                                       {true, target.service + "/" + target.handler}};
  if (const wire::Service* service = latest_.find_service(target.service)) {
    counters.push_back({true, "/" + service->deployment.text()});
  }
  if (target.scope.empty()) return counters;
  counters.push_back({false, target.scope});
  for (const std::string& level : levels_of(target.limit_key)) {
    counters.push_back({false, counters.back().name + "/" + level});
  }
  return counters;
}

std::vector<const wire::FlowRules*> LimitHistory::rules_in(Versions versions) const {
  const auto last = rules_.lower_bound(std::max(versions.first, versions.last));
  if (last == rules_.end()) return {};
  std::vector<const wire::FlowRules*> rules;
  for (auto at = std::prev(rules_.upper_bound(versions.first)); at != std::next(last); ++at) {
    rules.push_back(&at->second);
  }
  return rules;
}

std::optional<std::uint32_t> LimitHistory::highest_concurrency(const FlowCounter& counter,
                                                               Versions versions) const {
  std::optional<std::uint32_t> highest;
  for (const wire::FlowRules* rules : rules_in(versions)) {
    const std::optional<std::uint32_t> limit = limits_in(*rules, counter).concurrency;
    if (!limit) return std::nullopt;
    highest = std::max(highest, limit);
  }
  return highest;
}

std::optional<wire::Rate> LimitHistory::constant_rate(const FlowCounter& counter,
                                                      Versions versions) const {
  std::optional<wire::Rate> constant;
  for (const wire::FlowRules* rules : rules_in(versions)) {
    const std::optional<wire::Rate> rate = limits_in(*rules, counter).rate;
    if (!rate || *rate != constant.value_or(*rate)) return std::nullopt;
    constant = rate;
  }
  return constant;
}

bool LimitHistory::is_always_paused(const wire::InvocationId& id, const wire::Target& target,
                                    Versions versions) const {
  const std::vector<FlowCounter> counters = counters_of(target);
  const auto pauses_it = [&](const wire::FlowRules* rules) {
    const auto is_paused = [rules](const FlowCounter& counter) {
      const wire::ClusterLimit* limit = cluster_limit_in(*rules, counter);
      return limit != nullptr && limit->is_paused;
    };
    return std::ranges::any_of(counters, is_paused) ||
           std::ranges::count(rules->paused_queues, wire::queue_id(id, target)) > 0;
  };
  const std::vector<const wire::FlowRules*> rules = rules_in(versions);
  return !rules.empty() && std::ranges::all_of(rules, pauses_it);
}

}  // namespace perdure::sim
