#include "engine/flow/permits.h"

#include <algorithm>

#include "engine/base/check.h"
#include "engine/base/probe.h"
#include "engine/flow/policy.h"

namespace perdure::flow {
namespace {

constexpr PartitionId all_unscoped{UINT32_MAX};

// A service and a scope may have the same name.
std::string cluster_rate_counter(const std::string& subject) { return "cluster:" + subject; }

}  // namespace

void Permits::put(const tables::PermitRow& row) {
  const wire::RequestPermit& request = row.request;
  const Name name(request.ticket, request.id);
  auto permit = permits_.find(name);
  if (permit == permits_.end()) {
    const auto [group, is_new] = groups_.try_emplace(request.group);
    if (is_new) group->second.subjects = subjects_of(request.group);
    if (group->second.waiting.empty()) group->second.last_turn = ++turns_;
    ++group->second.permits;
    const PartitionId source = request.waiting_since != WallTime()
                                   ? all_unscoped
                                   : wire::partition_of(request.id.partition_key, partitions_);
    const Place place(request.waiting_since, ++received_);
    group->second.waiting[source].emplace(
        place, Request{.name = name, .schema_version = request.schema_version});
    ++waiting_;
    permit = permits_.emplace(name, Permit{.group = group, .source = source, .place = place}).first;
  }
  if (!row.is_granted || permit->second.is_granted) return;
  stop_waiting(name);
  count_granted(permit->second);
  inherited_.push_back(name);
}

void Permits::erase(const wire::InvocationId& id, std::uint64_t ticket) {
  const auto permit = permits_.find({ticket, id});
  if (permit == permits_.end()) return;
  Group& group = permit->second.group->second;
  if (permit->second.is_granted) {
    for (const std::string& subject : group.subjects) {
      if (--granted_.at(subject) == 0) granted_.erase(subject);
    }
  } else {
    stop_waiting(permit->first);
  }
  if (--group.permits == 0) groups_.erase(permit->second.group);
  permits_.erase(permit);
}

void Permits::stop_waiting(const Name& name) {
  const Permit& permit = permits_.at(name);
  Group& group = permit.group->second;
  const auto source = group.waiting.find(permit.source);
  CHECK(source != group.waiting.end());
  const std::size_t erased = source->second.erase(permit.place);
  CHECK(erased == 1);
  if (source->second.empty()) group.waiting.erase(source);
  --waiting_;
}

void Permits::count_granted(Permit& permit) {
  CHECK(!permit.is_granted);
  permit.is_granted = true;
  for (const std::string& subject : permit.group->second.subjects) ++granted_[subject];
}

bool Permits::has_capacity(const Groups::value_type& group, const wire::FlowRules& rules,
                           WallTime now) {
  for (const std::string& subject : group.second.subjects) {
    const wire::ClusterLimit* limit = cluster_limit_for(rules, subject);
    if (limit == nullptr) continue;
    const auto used = granted_.find(subject);
    const std::optional<std::uint32_t>& concurrency = limit->limits.concurrency;
    if (concurrency && used != granted_.end() && used->second >= *concurrency) return false;
    if (!limit->limits.rate || !group.first.is_start) continue;
    const auto until =
        rates_.blocked_until(cluster_rate_counter(subject), *limit->limits.rate, now);
    if (!until) continue;
    next_grant_ = std::min(next_grant_.value_or(*until), *until);
    return false;
  }
  return true;
}

// Invocations that have run before still take turns with new ones.
Permits::Groups::value_type& Permits::longest_waiting(Groups::value_type& in_turn,
                                                      const wire::FlowRules& rules, WallTime now) {
  const auto first_place = [](const Groups::value_type& entry) {
    return entry.second.waiting.at(all_unscoped).begin()->first;
  };
  Groups::value_type* longest = &in_turn;
  for (Groups::value_type& other : groups_) {
    if (other.first.is_start == in_turn.first.is_start &&
        other.second.waiting.contains(all_unscoped) && first_place(other) < first_place(*longest) &&
        has_capacity(other, rules, now)) {
      longest = &other;
    }
  }
  return *longest;
}

std::optional<Permits::Name> Permits::grant_next(Groups::value_type& entry,
                                                 const wire::Schema& schema, WallTime now) {
  Group& group = entry.second;
  if (group.waiting.empty()) return std::nullopt;
  auto source = group.waiting.upper_bound(group.last_served);
  if (source == group.waiting.end()) source = group.waiting.begin();
  if (!has_capacity(entry, schema.flow, now)) return std::nullopt;
  const auto& [served, of_served] =
      source->first == all_unscoped ? longest_waiting(entry, schema.flow, now) : entry;
  const auto [place, request] = *of_served.waiting.at(source->first).begin();
  const Name name = request.name;
  if (request.schema_version > schema.version && place.second > confirmed_) {
    PROBE("flow.permit_requested_by_newer_schema");
    doubts_schema_ = true;
    return std::nullopt;
  }
  for (const std::string& subject : of_served.subjects) {
    const wire::ClusterLimit* limit = cluster_limit_for(schema.flow, subject);
    if (limit == nullptr || !limit->limits.rate || !served.is_start) continue;
    rates_.take(cluster_rate_counter(subject), *limit->limits.rate, now);
  }
  group.last_served = source->first;
  group.last_turn = ++turns_;
  stop_waiting(name);
  count_granted(permits_.at(name));
  return name;
}

void Permits::decide(const wire::Schema& schema, WallTime now, std::size_t commands_max,
                     std::vector<wire::Command>& commands) {
  const std::size_t end = commands.size() + commands_max;
  const auto grant = [&commands](const Name& name) {
    commands.push_back({.body = wire::GrantPermit{.id = name.second, .ticket = name.first}});
  };
  // A repeated grant makes a partition that has lost the holder's row release the permit. That
  // happens only after a recovery that lost data.
  for (; !inherited_.empty() && commands.size() < end; inherited_.pop_front()) {
    if (permits_.contains(inherited_.front())) grant(inherited_.front());
  }
  next_grant_.reset();
  doubts_schema_ = false;
  if (waiting_ == 0) return;
  std::deque<Groups::value_type*> turns;
  for (Groups::value_type& group : groups_) {
    if (!group.second.waiting.empty()) turns.push_back(&group);
  }
  std::ranges::sort(turns, {}, [](const auto* group) { return group->second.last_turn; });
  for (; !turns.empty() && commands.size() < end; turns.pop_front()) {
    const std::optional<Name> granted = grant_next(*turns.front(), schema, now);
    if (!granted) continue;
    grant(*granted);
    turns.push_back(turns.front());
  }
}

void Permits::check_against(const tables::AllRows& rows) const {
  Permits reloaded(rates_, partitions_);
  for (const auto& [key, value] : tables::rows_of_kind(rows, tables::permit_kind)) {
    reloaded.put(wire::decode<tables::PermitRow>(value).value());
  }
  CHECK(std::ranges::equal(std::views::keys(permits_), std::views::keys(reloaded.permits_)));
  CHECK(granted_ == reloaded.granted_);
  CHECK(waiting_ == reloaded.waiting_);
}

}  // namespace perdure::flow
