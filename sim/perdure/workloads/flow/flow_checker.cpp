#include "sim/perdure/workloads/flow/flow_checker.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "engine/tables/flow.h"

namespace perdure::sim {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;

bool holds_slot(const tables::FlowState& flow) {
  return flow.stage == tables::FlowStage::requesting || flow.stage == tables::FlowStage::running;
}

bool runs_on_permit(const tables::FlowState& flow) {
  return flow.stage == tables::FlowStage::running && flow.has_permit;
}

std::string lane_name(const FlowChecker::Invocation& invocation) {
  return tables::lane_prefix(tables::lane_of(invocation.target, invocation.flow));
}

// Under a traffic split, or after a release, it need not run on its service's stable deployment.
std::vector<FlowCounter> counters_on(const FlowChecker::Invocation& invocation,
                                     wire::DeploymentId deployment) {
  std::vector<FlowCounter> counters = invocation.counters;
  std::erase_if(counters, [](const FlowCounter& each) { return each.name.starts_with('/'); });
  counters.push_back({true, "/" + deployment.text()});
  return counters;
}

bool is_flow_decision(const wire::Command& command) {
  return std::holds_alternative<wire::Dispatch>(command.body) ||
         std::holds_alternative<wire::GrantPermit>(command.body) ||
         std::holds_alternative<wire::MarkRate>(command.body);
}

bool has_any_clock_stepped(const Universe& universe) {
  return std::ranges::any_of(universe.hosts(),
                             [](const auto& host) { return host->clocks().stepped(); });
}

}  // namespace

FlowChecker::FlowChecker(Universe& universe, LimitHistory& limits, std::set<std::string> services)
    : universe_(universe), limits_(limits), services_(std::move(services)) {
  universe.recorder.observe_debug("log.appended", [this](const TraceEvent& event) {
    settled_at_append_.try_emplace({event.number("partition"), event.number("lsn")},
                                   limits_.settled());
  });
}

const FlowChecker::Invocation* FlowChecker::find(const Id& id) const {
  const auto found = invocations_.find(id);
  return found == invocations_.end() ? nullptr : &found->second;
}

// The same invocations wait and run as before, with new tickets.
void FlowChecker::follow_import(const CommittedRecord& committed) {
  if (committed.replaces_partitions()) {
    partitions_.clear();
    for (auto& [permit, counters] : std::exchange(granted_, {})) {
      const auto row = committed.rows.lower_bound(tables::permit_key(permit.first, 0).str());
      granted_[{permit.first, tables::ticket_in(row->first)}] = std::move(counters);
    }
  }
  Partition& partition = partitions_[committed.partition] = {.rows = &committed.rows};
  for (auto& [id, invocation] : invocations_) {
    const auto row = committed.rows.find(tables::live_key(id).str());
    if (row == committed.rows.end()) continue;
    invocation.flow.ticket = wire::decode<tables::InvocationRow>(row->second)
                                 .value()
                                 .flow.value_or(tables::FlowState())
                                 .ticket;
    if (invocation.flow.stage == tables::FlowStage::waiting)
      partition.lanes[lane_name(invocation)].insert(invocation.flow.ticket);
  }
}

void FlowChecker::follow(const CommittedRecord& committed) {
  limits_.sample();
  if (committed.is_import) return follow_import(committed);
  if (committed.changes.verdict != processor::Verdict::applied) return;
  Partition& partition = partitions_[committed.partition];
  partition.rows = &committed.rows;
  const bool decides = std::ranges::any_of(committed.record.commands, is_flow_decision);
  if (decides) {
    follow_leader(partition, committed.record);
    follow_agreed_time(partition, committed.record.at);
  }

  std::vector<std::pair<const wire::Dispatch*, Invocation>> dispatched;
  for (const wire::Command& command : committed.record.commands) {
    const auto* dispatch = std::get_if<wire::Dispatch>(&command.body);
    const Invocation* before = dispatch != nullptr ? find(dispatch->id) : nullptr;
    if (before != nullptr && before->flow.stage == tables::FlowStage::waiting &&
        before->flow.ticket == dispatch->ticket) {
      dispatched.emplace_back(dispatch, *before);
    }
  }
  std::vector<std::string> permits;
  for (const std::string& key : committed.written) {
    if (tables::kind_of(key) == tables::permit_kind) permits.push_back(key);
    if (tables::kind_of(key) == tables::Kind::live) {
      follow_invocation(committed, tables::id_in_live(key));
    }
  }
  // Releases come first, because a record may use what it frees.
  std::ranges::stable_partition(
      permits, [&](const std::string& key) { return !committed.rows.contains(key); });
  for (const std::string& key : permits) follow_permit(committed, key);
  for (const auto& [dispatch, before] : dispatched) check_dispatch(committed, *dispatch, before);
  if (!decides) return;
  const Duration lost_before = std::exchange(partition.lost_before_record, lost_time(partition));
  partition.last_decision = committed.record.at + floor<milliseconds>(lost_before);
}

void FlowChecker::follow_leader(Partition& partition, const wire::Record& decision) const {
  const auto* leader = std::get_if<wire::SelfProducer>(&decision.producer);
  if (leader == nullptr || std::exchange(partition.epoch, leader->epoch) == leader->epoch) return;
  const auto [behind, ahead] =
      std::ranges::minmax(universe_.hosts() | std::views::transform([this](const auto& host) {
                            return host->clocks().wall(universe_.loop.now());
                          }));
  partition.lost_in_failovers += ahead - behind;
}

// A node follows a step of the hosts' clocks only once a majority confirms it, so its time can go
// back after the step was counted. It also follows its own wrong clock, if that is within the
// tolerated offset, and so goes back when that fault ends.
void FlowChecker::follow_agreed_time(Partition& partition, WallTime stamp) const {
  const WallTime before = std::exchange(partition.last_stamp, stamp);
  const bool had_wrong_clock = universe_.recorder.counters().contains("fault.wrong_clock");
  if (stamp < before && (had_wrong_clock || has_any_clock_stepped(universe_)))
    partition.lost_in_corrections += before - stamp;
}

Duration FlowChecker::lost_time(const Partition& partition) const {
  Duration lost = partition.lost_in_failovers + partition.lost_in_corrections;
  for (const auto& host : universe_.hosts()) lost += host->clocks().total_steps();
  return lost;
}

void FlowChecker::follow_invocation(const CommittedRecord& committed, const Id& id) {
  std::optional<tables::InvocationRow> row;
  if (const auto bytes = committed.rows.find(std::string_view(tables::live_key(id)));
      bytes != committed.rows.end()) {
    if (auto decoded = wire::decode<tables::InvocationRow>(bytes->second))
      row = std::move(*decoded);
  }
  if (!invocations_.contains(id)) {
    if (!row || !services_.contains(row->target.service)) return;
    // A leader grants a free slot when it appends the record, however late that commits.
    const auto appended = settled_at_append_.find({committed.partition.raw(), committed.lsn.raw()});
    const bool is_decided = committed.record.free_slot && appended != settled_at_append_.end();
    invocations_[id] = {.target = row->target,
                        .counters = limits_.counters_of(row->target),
                        .oldest_version = limits_.settled(),
                        .oldest_slot_version = is_decided ? appended->second : limits_.settled()};
  }
  Invocation& invocation = invocations_.at(id);
  Partition& partition = partitions_[committed.partition];
  if (live_.contains(id) && !invocation.has_run && row && row->deployment && !row->flow) {
    check_unlimited_start(committed, id, invocation, *row->deployment);
  }
  count_in(partition, id, invocation, false);
  const tables::FlowState before =
      std::exchange(invocation.flow, row && row->flow ? *row->flow : tables::FlowState());
  if (!row) {
    invocation.has_run = invocation.is_paused = false;
    return;
  }
  if (row->target.limit_key != invocation.target.limit_key) {  // a new generation of the id
    invocation.target = row->target;
    invocation.counters = limits_.counters_of(row->target);
  }
  count_in(partition, id, invocation, true);
  const tables::FlowState& flow = invocation.flow;
  invocation.is_paused = std::holds_alternative<tables::Paused>(row->status);
  const bool skipped_lane = holds_slot(flow) && flow.ticket != before.ticket;
  if (skipped_lane) check_free_slot(committed, id, invocation);
  invocation.has_run |= flow.stage == tables::FlowStage::running || row->deployment.has_value();
  if (flow.stage == tables::FlowStage::backing_off && before.stage != flow.stage) {
    universe_.recorder.count("check.flow.backed_off", 1);
  }
  if (runs_on_permit(flow) && !granted_.contains({id, flow.ticket})) {
    report("flow-limit", committed, id.text() + " runs on a permit that is not granted");
  }
}

void FlowChecker::check_free_slot(const CommittedRecord& committed, const Id& id,
                                  Invocation started) {
  const std::optional<wire::FreeSlot>& slot = committed.record.free_slot;
  if (!slot)
    return report("flow-limit", committed, id.text() + " has a slot for which it has not waited");
  for (const FlowCounter& counter : started.counters) {
    if (!counter.is_cluster_wide &&
        limits_.constant_rate(counter, {slot->schema_version, slot->schema_version}))
      return report("flow-limit", committed,
                    id.text() + " has bypassed the rate of " + counter.name);
  }
  const std::uint64_t ticket = std::exchange(started.flow, {}).ticket;
  check_dispatch(committed,
                 {.id = id,
                  .ticket = ticket,
                  .deployment = slot->deployment,
                  .schema_version = slot->schema_version},
                 started);
}

void FlowChecker::check_unlimited_start(const CommittedRecord& committed, const Id& id,
                                        const Invocation& started, wire::DeploymentId deployment) {
  const LimitHistory::Versions versions = limits_.since(started.oldest_version);
  if (limits_.is_always_paused(id, started.target, versions)) {
    return report("flow-paused", committed, id.text() + " has started during a pause");
  }
  for (const FlowCounter& counter : counters_on(started, deployment)) {
    if (!limits_.highest_concurrency(counter, versions) &&
        !limits_.constant_rate(counter, versions))
      continue;
    report("flow-limit", committed, id.text() + " has bypassed the limits of " + counter.name);
  }
}

void FlowChecker::count_in(Partition& partition, const Id& id, const Invocation& invocation,
                           bool is_added) {
  const auto change = [is_added](auto& set, const auto& element) {
    is_added ? static_cast<void>(set.insert(element)) : static_cast<void>(set.erase(element));
  };
  change(live_, id);
  if (invocation.flow.stage == tables::FlowStage::waiting) {
    change(partition.lanes[lane_name(invocation)], invocation.flow.ticket);
  }
  for (const FlowCounter& counter : invocation.counters) {
    if (counter.is_cluster_wide || !holds_slot(invocation.flow)) continue;
    is_added ? ++used_[counter] : --used_[counter];
  }
}

void FlowChecker::check_dispatch(const CommittedRecord& committed, const wire::Dispatch& dispatch,
                                 const Invocation& before) {
  const std::string id = dispatch.id.text();
  const std::set<std::uint64_t>& lane = partitions_[committed.partition].lanes[lane_name(before)];
  if (!lane.empty() && *lane.begin() < dispatch.ticket) {
    return report("flow-order", committed,
                  fmt::format("{} left its lane with ticket {}, but ticket {} still waits", id,
                              dispatch.ticket, *lane.begin()));
  }
  if (dispatch.action == wire::DispatchAction::set_aside) {
    return universe_.recorder.count("check.flow.set_aside", 1);
  }
  if (before.flow.lacks_lock && !holds_slot(find(dispatch.id)->flow))
    return;  // The lock was taken.
  const LimitHistory::Versions version = {dispatch.schema_version, dispatch.schema_version};
  if (limits_.is_always_paused(dispatch.id, before.target, version)) {
    return report("flow-paused", committed, id + " was dispatched during a pause");
  }
  for (const FlowCounter& counter : counters_on(before, dispatch.deployment)) {
    const std::optional<std::uint32_t> limit = limits_.highest_concurrency(counter, version);
    if (counter.is_cluster_wide) {
      const bool is_new = !before.has_run && !before.flow.has_started;
      const bool needs_permit = limit || (is_new && limits_.constant_rate(counter, version));
      if (!needs_permit || dispatch.action == wire::DispatchAction::request_permit) continue;
      return report("flow-limit", committed,
                    fmt::format("{} runs without a permit of {}", id, counter.name));
    }
    if (limit && used_[counter] > *limit) {
      return report("flow-limit", committed,
                    fmt::format("{} has {} slots after the dispatch of {}, but its limit is {}",
                                counter.name, used_[counter], id, *limit));
    }
    if (limit == used_[counter]) universe_.recorder.count("check.flow.rule_reached", 1);
    check_rate(committed, counter, before, version);
  }
}

void FlowChecker::follow_permit(const CommittedRecord& committed, const std::string& key) {
  const Permit permit = {tables::id_in_slot_or_permit(key), tables::ticket_in(key)};
  const Invocation* holder = find(permit.first);
  if (holder == nullptr) return;
  const auto bytes = committed.rows.find(key);
  const auto row = wire::decode<tables::PermitRow>(
      bytes == committed.rows.end() ? std::string_view() : bytes->second);
  const bool is_granted = row && row->is_granted;
  if (is_granted == granted_.contains(permit)) return;
  if (is_granted) granted_[permit] = counters_on(*holder, row->request.group.deployment);
  for (const FlowCounter& counter : granted_.at(permit)) {
    if (counter.is_cluster_wide) is_granted ? ++used_[counter] : --used_[counter];
  }
  if (is_granted) return check_grant(committed, row->request);
  granted_.erase(permit);
  if (runs_on_permit(holder->flow) && holder->flow.ticket == permit.second) {
    report("flow-limit", committed, permit.first.text() + " still runs, but its permit was freed");
  }
}

void FlowChecker::check_grant(const CommittedRecord& committed,
                              const wire::RequestPermit& request) {
  const Invocation& holder = invocations_.at(request.id);
  const LimitHistory::Versions versions = limits_.since(request.schema_version);
  for (const FlowCounter& counter : counters_on(holder, request.group.deployment)) {
    if (!counter.is_cluster_wide) continue;
    const std::optional<std::uint32_t> limit = limits_.highest_concurrency(counter, versions);
    if (limit && used_[counter] > *limit) {
      return report("flow-limit", committed,
                    fmt::format("{} has {} permits after the grant to {}, but its limit is {}",
                                counter.name, used_[counter], request.id.text(), *limit));
    }
    if (limit == used_[counter]) universe_.recorder.count("check.flow.cluster_limit_reached", 1);
    if (holder.flow.ticket == request.ticket) check_rate(committed, counter, holder, versions);
  }
}

// A leader decides between its last record of decisions and this one.
void FlowChecker::check_rate(const CommittedRecord& committed, const FlowCounter& counter,
                             const Invocation& started, LimitHistory::Versions versions) {
  if (started.has_run) return;
  const auto rate = limits_.constant_rate(counter, {started.oldest_version, versions.last});
  if (!rate) return;
  Partition& partition = partitions_[committed.partition];
  RateUse& use = partition.rates[counter];
  if (!limits_.constant_rate(counter, {std::min(use.version, versions.first), versions.last})) {
    use = {};
  }
  const WallTime latest = committed.record.at + ceil<milliseconds>(lost_time(partition));
  const WallTime earliest = std::min(partition.last_decision, latest);
  const microseconds step = microseconds(rate->interval) / rate->count;
  use = {.last_start = earliest,
         .owed = std::max(use.owed - (earliest - use.last_start), microseconds(0)) + step,
         .version = versions.first};
  const microseconds owed_now = use.owed - (latest - earliest);
  if (owed_now > step * (rate->burst - 1)) universe_.recorder.count("check.flow.rate_reached", 1);
  if (owed_now <= step * rate->burst) return;
  report("flow-rate", committed,
         fmt::format("{} is {} us ahead of its rate of {} per {} ms with a burst of {}",
                     counter.name, (owed_now - step * rate->burst).count(), rate->count,
                     rate->interval.count(), rate->burst));
}

std::string FlowChecker::leftover() const {
  // A rate counter that was written by a clock far ahead expires as much later.
  const tables::Kind last =
      has_any_clock_stepped(universe_) ? tables::permit_kind : tables::rate_kind;
  for (const auto& [number, partition] : partitions_) {
    const auto row = partition.rows->lower_bound(tables::all_of(tables::waiting_kind).from);
    if (row == partition.rows->end() || tables::kind_of(row->first) > last) continue;
    return fmt::format("partition {} still has a flow row of kind {:x}", number.raw(),
                       std::to_underlying(tables::kind_of(row->first)));
  }
  return "";
}

void FlowChecker::report(std::string check, const CommittedRecord& committed,
                         const std::string& what) {
  universe_.loop.report(
      {.check = std::move(check),
       .subject = "records",
       .detail = fmt::format("partition {}, LSN {}: {}", committed.partition.raw(),
                             committed.lsn.raw(), what)});
}

}  // namespace perdure::sim
