#include "engine/flow/scheduler.h"

#include <algorithm>
#include <ranges>

#include "engine/base/check.h"
#include "engine/base/knob.h"
#include "engine/base/probe.h"
#include "engine/flow/policy.h"
#include "engine/wire/queue_id.h"

namespace perdure::flow {
namespace {

constexpr std::size_t few_entries = 4;
constexpr std::size_t open_requests_max = 256;  // of one group, from one partition
constexpr std::size_t slots_per_reserved_attempt = 8;
constexpr std::size_t guaranteed_part = 16;  // of a shard's attempts, for each scope
constexpr std::size_t looks_per_command = 16;

// The resources that a lane can wait for.
constexpr const char* until_resumed = "pause";
std::string slots_of(const std::string& counter) { return "slots:" + counter; }
std::string rate_of(const std::string& counter) { return "rule:" + counter; }
std::string share_of(const std::string& scope) { return "share:" + scope; }
std::string requesting_in(const std::string& scope) { return "requesting:" + scope; }
std::string requests_of(const wire::PermitGroup& group) {
  return "requests:" + wire::encode(group);
}

std::string turn_of(const tables::Lane& lane) {
  return std::string("turn:") + (lane.scope.empty() ? '-' : 's') + (lane.has_started ? 'r' : '-') +
         lane.service;
}

// No scope contains a slash.
std::string owner_of(const tables::Lane& lane) {
  return lane.scope.empty() ? '/' + lane.service : lane.scope;
}

// Otherwise a lane holds invocations of several queues, of which only some may be paused.
bool is_one_queue(const wire::Target& target) {
  return !target.scope.empty() && target.service_type == wire::ServiceType::service;
}

// Only an object in a scope has other queues, which could use the lock meanwhile.
bool has_unused_lock(const tables::Lane& lane, const tables::WaitingRow& row) {
  return row.handler_type == wire::HandlerType::exclusive && !lane.scope.empty() &&
         !lane.has_started && !lane.lacks_lock;
}

// What the whole scope lacks, the object's other queues lack too.
bool is_of_limit_key(const std::string& resource, const std::string& scope) {
  return resource.starts_with(slots_of(scope + '/')) || resource.starts_with(rate_of(scope + '/'));
}

// Under a traffic split, the limit of one deployment must not hold up the other's share.
bool needs_lane_of_deployment(const wire::Schema& schema, const tables::Lane& lane,
                              const wire::PermitGroup& group) {
  if (lane.deployment || !lane.paused_queue.empty() || schema.flow.cluster_limits.empty())
    return false;
  const wire::Service* const service = schema.find_service(lane.service);
  return service != nullptr && service->split &&
         cluster_limit_for(schema.flow, subject_of(group.deployment)) != nullptr;
}

}  // namespace

struct Scheduler::Round {
  const wire::Schema& schema;
  WallTime now;
  Capacity capacity;
  std::vector<wire::Command>& commands;
  std::size_t commands_end = 0;
  std::size_t looks_left = 0;  // Many lanes may be blocked one after the other.

  bool is_over() const { return commands.size() >= commands_end || looks_left == 0; }
};

// --- rows ---------------------------------------------------------------------------------------

Scheduler::Lanes::iterator Scheduler::lane_named(std::string_view lane) {
  const auto known = lanes_.find(lane);
  if (known != lanes_.end()) return known;
  Result<tables::Lane> decoded = tables::lane_in(lane);
  CHECK(decoded.has_value());
  const auto made =
      lanes_.emplace(lane, LaneState{.lane = std::move(*decoded), .last_turn = ++turns_}).first;
  ++lanes_by_service_[made->second.lane.service];
  make_ready(made);
  return made;
}

void Scheduler::found(std::string_view lane) { lane_named(lane)->second.has_more = true; }

void Scheduler::added(std::string_view lane, Entry entry) {
  LaneState& state = lane_named(lane)->second;
  CHECK(entry.ticket > state.last_added);
  state.last_added = entry.ticket;
  const std::size_t entries_max = entries_ < bounds_.all_entries ? bounds_.lane_entries : 1;
  state.has_more |= state.entries.size() >= entries_max;
  if (state.has_more) return;
  state.next_ticket = entry.ticket + 1;
  state.entries.insert(state.entries.begin(), std::move(entry));
  ++entries_;
}

void Scheduler::removed(std::string_view lane, std::uint64_t ticket) {
  const auto found = lanes_.find(lane);
  if (found == lanes_.end()) return;
  LaneState& state = found->second;
  const auto entry =
      std::ranges::lower_bound(state.entries, ticket, std::greater<>(), &Entry::ticket);
  if (entry == state.entries.end() || entry->ticket != ticket) return;
  state.entries.erase(entry);
  --entries_;
  if (state.waits_in == nullptr) return;
  // A lane with a new head may be blocked no longer, and an empty one is erased when it is served.
  const bool was_head = state.entries.empty() || state.entries.back().ticket > ticket;
  if (!was_head || state.waits_in == &ready_) return;
  state.waits_in->remove(state.lane.scope, state.place);
  if (state.waits_in->empty()) blocked_.erase(state.resource);
  make_ready(found);
}

void Scheduler::put_slot(const wire::InvocationId& id, tables::SlotRow row) {
  const auto decided = decided_.extract(row.ticket);
  const auto earlier = slots_.find(id);
  std::string owner = decided                   ? decided.mapped().owner
                      : earlier != slots_.end() ? earlier->second.owner
                                                : row.scope;
  Slot slot{.row = std::move(row), .owner = std::move(owner)};
  count(slot, true);
  erase_slot(id);
  if (decided) count(decided.mapped(), false);
  slots_.emplace(id, std::move(slot));
}

void Scheduler::erase_slot(const wire::InvocationId& id) {
  const auto slot = slots_.find(id);
  if (slot == slots_.end()) return;
  count(slot->second, false);
  slots_.erase(slot);
}

void Scheduler::applied() {
  for (const auto& [ticket, taken] : std::exchange(refundable_, {})) {
    if (!decided_.contains(ticket)) continue;
    rates_.give_back(taken.first, taken.second);
    open(taken.first);
  }
  for (const auto& [ticket, slot] : std::exchange(decided_, {})) count(slot, false);
}

void Scheduler::count(const Slot& slot, bool is_taken) {
  const auto change = [&](const std::string& resource) {
    if (is_taken) {
      ++usage_[resource];
      return;
    }
    if (--usage_.at(resource) == 0) usage_.erase(resource);
    open(resource);
  };
  change(share_of(slot.owner));
  for (const std::string& counter : counters_of(slot.row.scope, slot.row.limit_key)) {
    change(slots_of(counter));
  }
  if (!slot.row.requesting) return;
  change(requests_of(*slot.row.requesting));
  change(requesting_in(slot.owner));
}

std::size_t Scheduler::usage(const std::string& resource) const {
  const auto found = usage_.find(resource);
  return found == usage_.end() ? 0 : found->second;
}

std::vector<std::pair<wire::InvocationId, std::string>> Scheduler::running() const {
  std::vector<std::pair<wire::InvocationId, std::string>> result;
  for (const auto& [id, slot] : slots_) {
    if (!slot.row.requesting) result.emplace_back(id, slot.owner);
  }
  return result;
}

std::vector<wire::InvocationId> Scheduler::requesting() const {
  std::vector<wire::InvocationId> result;
  for (const auto& [id, slot] : slots_) {
    if (slot.row.requesting) result.push_back(id);
  }
  return result;
}

// --- refills ------------------------------------------------------------------------------------

std::optional<Scheduler::Refill> Scheduler::next_refill() {
  if (refills_.empty()) return std::nullopt;
  Refill refill{.lane = std::move(refills_.front())};
  refills_.pop_front();
  const LaneState& state = lanes_.at(refill.lane);
  refill.from_ticket = state.next_ticket;
  refill.entries_max = entries_ < bounds_.all_entries ? bounds_.lane_entries
                                                      : std::min(few_entries, bounds_.lane_entries);
  refill.last_added = state.last_added;
  return refill;
}

void Scheduler::refilled(const Refill& refill, std::vector<Entry> entries, bool is_all) {
  const auto lane = lanes_.find(refill.lane);
  CHECK(lane != lanes_.end());
  LaneState& state = lane->second;
  CHECK(state.entries.empty());
  CHECK(state.waits_in == nullptr);
  if (!entries.empty()) state.next_ticket = entries.back().ticket + 1;
  const bool grew_meanwhile =
      state.last_added > refill.last_added && state.last_added >= state.next_ticket;
  state.has_more = !is_all || grew_meanwhile;
  entries_ += entries.size();
  std::ranges::reverse(entries);
  state.entries = std::move(entries);
  make_ready(lane);
}

// --- where a lane waits -------------------------------------------------------------------------

void Scheduler::make_ready(Lanes::iterator lane) {
  LaneState& state = lane->second;
  state.waits_in = &ready_;
  state.place = ready_.push(state.lane.scope, lane->first);
}

void Scheduler::block(Lanes::iterator lane, const std::string& resource) {
  LaneState& state = lane->second;
  state.resource = resource;
  state.waits_in = &blocked_[resource];
  state.place = state.waits_in->push(state.lane.scope, lane->first);
}

void Scheduler::open(const std::string& resource) {
  const auto waiting = blocked_.find(resource);
  if (waiting == blocked_.end() || !is_opened_.insert(resource).second) return;
  opened_.emplace(lanes_.at(waiting->second.front()).last_turn, resource);
}

std::optional<WallTime> Scheduler::next_opening() const {
  if (openings_.empty()) return std::nullopt;
  return openings_.begin()->first;
}

std::optional<Duration> Scheduler::gate_pause() const {
  if (held_by_gate_.empty()) return std::nullopt;
  return std::ranges::min(std::views::values(held_by_gate_));
}

void Scheduler::open_by_time(const Round& round) {
  for (const auto& [resource, pause] : std::exchange(held_by_gate_, {})) open(resource);
  const bool stepped_back = round.now < std::exchange(last_now_, round.now);
  while (!openings_.empty() && (stepped_back || openings_.begin()->first <= round.now)) {
    open(openings_.begin()->second);
    openings_.erase(openings_.begin());
  }
  // Other partitions and invocations without a slot free attempts too, and report nothing.
  std::erase_if(short_of_capacity_, [&](const std::string& scope) {
    if (!blocked_.contains(share_of(scope))) return true;
    if (!has_share(scope, round.capacity)) return false;
    open(share_of(scope));
    return true;
  });
}

// --- decisions ----------------------------------------------------------------------------------

void Scheduler::decide(const wire::Schema& schema, WallTime now, Capacity capacity,
                       std::size_t commands_max, std::vector<wire::Command>& commands) {
  CHECK(decided_.empty());
  if (std::exchange(schema_version_, schema.version) != schema.version) {
    for (auto& [resource, turns] : std::exchange(blocked_, {})) {
      while (!turns.empty()) make_ready(lanes_.find(turns.pop()));
    }
  }
  const std::size_t accepted =
      dispatched_waiting_max - std::min(capacity.dispatched, dispatched_waiting_max);
  Round round{.schema = schema,
              .now = now,
              .capacity = capacity,
              .commands = commands,
              .commands_end = commands.size() + std::min(commands_max, accepted),
              .looks_left = commands_max * looks_per_command};
  open_by_time(round);
  while (!round.is_over() && (!opened_.empty() || !ready_.empty())) {
    // Lanes that were blocked have waited longer, so they come first.
    if (!opened_.empty()) serve_opened(round);
    if (!round.is_over() && !ready_.empty()) serve(ready_.pop(), round);
  }
}

std::optional<wire::FreeSlot> Scheduler::free_slot_for(const wire::Schema& schema,
                                                       const wire::InvocationId& id,
                                                       const wire::Target& target,
                                                       Capacity capacity,
                                                       std::size_t undecided) const {
  if (capacity.dispatched + undecided >= dispatched_waiting_max ||
      !has_share(target.scope, capacity, undecided))
    return std::nullopt;
  const wire::PermitGroup group = group_of(schema, id, target, std::nullopt, /*is_start=*/true);
  const GroupLimits limits = limits_of(schema.flow, group);
  if (limits.is_paused || limits.needs_permit() || is_queue_paused(schema.flow, id, target))
    return std::nullopt;
  for (const std::string& counter : counters_of(target.scope, target.limit_key)) {
    const wire::LimitRule* rule = rule_for(schema.flow, counter);
    if (rule == nullptr) continue;
    if (rule->limits.rate ||
        usage(slots_of(counter)) + undecided >= rule->limits.concurrency.value_or(UINT32_MAX))
      return std::nullopt;
  }
  return wire::FreeSlot{.deployment = group.deployment, .schema_version = schema.version};
}

void Scheduler::serve_opened(Round& round) {
  const std::string resource = std::move(opened_.extract(opened_.begin()).value().second);
  is_opened_.erase(resource);
  const auto waiting = blocked_.find(resource);
  if (waiting == blocked_.end() || !is_available(resource, round)) return;
  const std::string& lane = waiting->second.pop();
  if (waiting->second.empty()) blocked_.erase(waiting);
  if (serve(lane, round) != resource) open(resource);
}

std::string Scheduler::serve(const std::string& name, Round& round) {
  --round.looks_left;
  const auto lane = lanes_.find(name);
  LaneState& state = lane->second;
  state.waits_in = nullptr;
  std::string missing = state.entries.empty() ? std::string() : try_dispatch(state, round);
  if (!missing.empty()) {
    block(lane, missing);
  } else if (!state.entries.empty()) {
    make_ready(lane);
  } else if (state.has_more) {
    refills_.push_back(lane->first);
  } else {
    if (--lanes_by_service_.at(state.lane.service) == 0)
      lanes_by_service_.erase(state.lane.service);
    lanes_.erase(lane);
  }
  return missing;
}

std::string Scheduler::try_dispatch(LaneState& state, Round& round) {
  const tables::Lane& lane = state.lane;
  const wire::FlowRules& rules = round.schema.flow;
  const Entry& head = state.entries.back();
  const wire::Target target = tables::target_of(lane, head.row);
  const wire::PermitGroup group =
      group_of(round.schema, head.row.id, target, lane.deployment, !lane.has_started);
  const GroupLimits limits = limits_of(rules, group);
  const bool may_release_lock =
      feature_level_ >= wire::release_8 && has_unused_lock(lane, head.row);
  wire::Dispatch dispatch{.id = head.row.id, .ticket = head.ticket};
  const auto set_aside = [&dispatch](std::string name, bool releases_lock) {
    dispatch.action = wire::DispatchAction::set_aside;
    dispatch.paused_queue = std::move(name);
    dispatch.releases_lock = releases_lock;
  };
  if (needs_lane_of_deployment(round.schema, lane, group)) {
    set_aside(group.deployment.text(), /*releases_lock=*/false);
  } else if (limits.is_paused) {
    return until_resumed;
  } else if (is_queue_paused(rules, head.row.id, target)) {
    PROBE("flow.head_of_lane_is_paused");
    std::string queue = wire::queue_id(head.row.id, target);
    if (is_one_queue(target) || (lane.paused_queue == queue && !may_release_lock))
      return until_resumed;
    set_aside(std::move(queue), may_release_lock);
  } else if (std::string missing = missing_for(lane, group, limits, round); !missing.empty()) {
    if (!may_release_lock || !is_of_limit_key(missing, lane.scope)) return missing;
    set_aside(lane.paused_queue, /*releases_lock=*/true);
  } else {
    take_slot(lane, head, limits.needs_permit() ? std::optional(group) : std::nullopt, round);
    if (limits.needs_permit()) dispatch.action = wire::DispatchAction::request_permit;
    // A scope never has more requests ahead of the others than can be granted at once.
    if (limits.concurrency) CHECK(usage(requests_of(group)) <= *limits.concurrency);
    dispatch.deployment = group.deployment;
    dispatch.schema_version = round.schema.version;
  }
  round.commands.push_back({.body = std::move(dispatch)});
  state.last_turn = ++turns_;
  state.entries.pop_back();
  --entries_;
  return {};
}

std::string Scheduler::missing_for(const tables::Lane& lane, const wire::PermitGroup& group,
                                   const GroupLimits& limits, const Round& round) {
  for (const std::string& counter : counters_of(lane.scope, lane.limit_key)) {
    if (!has_slot(counter, round)) return slots_of(counter);
    if (!lane.has_started && !has_rate(counter, round)) return rate_of(counter);
  }
  if (limits.needs_permit() && !may_request(group, limits)) return requests_of(group);
  if (const std::string owner = owner_of(lane); !has_share(owner, round.capacity)) {
    short_of_capacity_.insert(owner);
    return share_of(owner);
  }
  const Duration pause = gate_ ? gate_(lane) : Duration();
  if (pause == Duration()) return {};
  return held_by_gate_.insert_or_assign(turn_of(lane), pause).first->first;
}

void Scheduler::take_slot(const tables::Lane& lane, const Entry& head,
                          std::optional<wire::PermitGroup> requesting, Round& round) {
  for (const std::string& counter : counters_of(lane.scope, lane.limit_key)) {
    const wire::LimitRule* rule = rule_for(round.schema.flow, counter);
    if (rule == nullptr || !rule->limits.rate || lane.has_started) continue;
    rates_.take(rate_of(counter), *rule->limits.rate, round.now);
    if (lane.lacks_lock)
      refundable_.emplace(head.ticket, std::pair(rate_of(counter), *rule->limits.rate));
  }
  Slot slot{.row = {.ticket = head.ticket,
                    .scope = lane.scope,
                    .limit_key = lane.limit_key,
                    .requesting = std::move(requesting)},
            .owner = owner_of(lane)};
  count(slot, true);
  if (!slot.row.requesting) ++round.capacity.used;
  decided_.emplace(head.ticket, std::move(slot));
}

// --- resources ----------------------------------------------------------------------------------

// A lane that was taken from its place for nothing would lose its turn.
bool Scheduler::is_available(const std::string& resource, const Round& round) {
  if (resource.starts_with("turn:")) return true;  // Asking the gate would use the turn.
  const std::string name = resource.substr(resource.find(':') + 1);
  if (resource == slots_of(name)) return has_slot(name, round);
  if (resource == rate_of(name)) return has_rate(name, round);
  if (resource == share_of(name)) {
    if (has_share(name, round.capacity)) return true;
    short_of_capacity_.insert(name);
    return false;
  }
  const Result<wire::PermitGroup> group = wire::decode<wire::PermitGroup>(name);
  CHECK(group.has_value());
  return may_request(*group, limits_of(round.schema.flow, *group));
}

bool Scheduler::has_slot(const std::string& counter, const Round& round) const {
  const wire::LimitRule* rule = rule_for(round.schema.flow, counter);
  if (rule == nullptr || !rule->limits.concurrency) return true;
  return usage(slots_of(counter)) < *rule->limits.concurrency;
}

bool Scheduler::has_rate(const std::string& counter, const Round& round) {
  const wire::LimitRule* rule = rule_for(round.schema.flow, counter);
  if (rule == nullptr || !rule->limits.rate) return true;
  const auto until = rates_.blocked_until(rate_of(counter), *rule->limits.rate, round.now);
  if (until) openings_.emplace(*until, rate_of(counter));
  return !until;
}

// More open requests than can be granted at once would only lengthen the wait of other scopes.
bool Scheduler::may_request(const wire::PermitGroup& group, const GroupLimits& limits) const {
  const std::size_t useful =
      std::min(limits.concurrency.value_or(UINT32_MAX), limits.burst.value_or(UINT32_MAX));
  return usage(requests_of(group)) <
         std::min(useful, knob("flow.open_requests_max", open_requests_max));
}

// Beyond its guaranteed part, an owner leaves one attempt free for every eight slots that it has.
bool Scheduler::has_share(const std::string& scope, const Capacity& capacity,
                          std::size_t more) const {
  const std::size_t own = usage(share_of(scope)) + more;
  if (own < std::max<std::size_t>(capacity.limit / guaranteed_part, 1)) return true;
  // The invoker does not know of its slots that still wait for a permit.
  const std::size_t used = capacity.used + usage(requesting_in(scope)) + more;
  return capacity.limit - std::min(used, capacity.limit) > own / slots_per_reserved_attempt + 1;
}

// --- invariants ---------------------------------------------------------------------------------

void Scheduler::check_against(const tables::AllRows& rows, const wire::Schema& schema) const {
  Scheduler reloaded(rates_, bounds_);
  for (const auto& [key, value] : tables::rows_of_kind(rows, tables::slot_kind)) {
    const wire::InvocationId id = tables::id_in_slot_or_permit(key);
    CHECK(slots_.contains(id));
    const Slot slot{.row = wire::decode<tables::SlotRow>(value).value(),
                    .owner = slots_.at(id).owner};
    IMPLIES(!slot.row.scope.empty(), slot.owner == slot.row.scope);
    reloaded.count(slot, true);
  }
  CHECK(usage_ == reloaded.usage_);

  for (const auto& [key, value] : tables::rows_of_kind(rows, tables::waiting_kind)) {
    const auto known = lanes_.find(tables::lane_prefix_in(key));
    CHECK(known != lanes_.end());
    const LaneState& lane = known->second;
    const std::uint64_t ticket = tables::ticket_in(key);
    const bool awaits_refill = lane.has_more && ticket >= lane.next_ticket;
    CHECK(awaits_refill || std::ranges::count(lane.entries, ticket, &Entry::ticket) == 1);
  }
  std::size_t entries = 0;
  for (const auto& [name, lane] : lanes_) {
    entries += lane.entries.size();
    IMPLIES(!lane.entries.empty(), lane.waits_in != nullptr);
    if (feature_level_ < wire::release_8 || lane.entries.empty() || lane.waits_in == &ready_)
      continue;
    IMPLIES(is_of_limit_key(lane.resource, lane.lane.scope),
            !has_unused_lock(lane.lane, lane.entries.back().row));
  }
  CHECK(entries == entries_);

  // No lane stays blocked on a free slot. The next decision unblocks all if the schema is new.
  if (schema.version != schema_version_) return;
  for (const auto& [resource, turns] : blocked_) {
    const std::string counter = resource.substr(resource.find(':') + 1);
    if (resource != slots_of(counter) || is_opened_.contains(resource)) continue;
    const wire::LimitRule* limiting = rule_for(schema.flow, counter);
    CHECK(limiting != nullptr);
    CHECK(usage(resource) >= limiting->limits.concurrency.value_or(UINT32_MAX));
  }
}

}  // namespace perdure::flow
