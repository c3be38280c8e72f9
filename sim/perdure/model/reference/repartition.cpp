// What a partition must have after an import. The import is free to choose tickets, Kafka marks and
// the start of a time to live, so the model takes those from the rows, within limits.
#include <algorithm>
#include <ranges>

#include "engine/tables/all_rows.h"
#include "engine/tables/rows.h"
#include "engine/tables/state_ttl.h"
#include "engine/tables/topic_marks.h"
#include "engine/wire/scope.h"
#include "sim/perdure/model/reference/model.h"

namespace perdure::sim::reference {
namespace {

std::uint64_t partition_key_of_rate(const std::string& counter) {
  if (counter.starts_with("cluster:")) return 0;
  const std::string pattern = counter.substr(counter.find(':') + 1);
  return wire::keyed_partition_key(pattern.substr(0, pattern.find('/')));
}

// Only a clock that was ahead sweeps a result before its id.
std::optional<Retained> without_swept(Retained retained) {
  retained.invocation.request.submitted_at = {};
  if (std::exchange(retained.is_journal_swept, false)) retained.journal_until.reset();
  if (!retained.is_result_swept) return retained;
  const Invocation& old = retained.invocation;
  if (old.target().handler_type != wire::HandlerType::workflow) return std::nullopt;
  return Retained{.invocation = {.request = {.id = old.id(), .target = old.target()},
                                 .output = wire::Failure{.code = 404, .message = "not found"}},
                  .until = tables::end_of(0)};
}

}  // namespace

void Model::inherit(const std::vector<const Model*>& exported, const tables::AllRows& rows) {
  const auto own = decoded<tables::PartitionRow>(rows.at(tables::partition_row_key().str()));
  lsn_ = own.applied;
  feature_level_ = own.features;
  last_ticket_ = own.last_ticket;
  effects_ = {.is_applied = true};
  for (const auto& [key, value] : tables::rows_of_kind(rows, tables::topic_mark_kind)) {
    const auto partition = get_be<std::uint32_t>(key.substr(key.size() - sizeof(std::uint32_t)));
    state_.topic_marks[{std::string(tables::subscription_in_topic_mark(key)), partition}] =
        decoded<wire::TopicMark>(value);
  }
  for (const auto& [key, value] : tables::rows_of_kind(rows, tables::state_ttl_kind)) {
    if (key >= tables::state_ttl_range().to) break;
    const auto row = decoded<tables::StateTtlRow>(value);
    state_.times_to_live[std::string(tables::service_in_state_ttl(key))] = {row.ttl, row.enabled_at,
                                                                            !row.search_at.empty()};
  }
  for (const Model* old : exported) {
    require(old->lsn_ < lsn_, "the new log", "begins within an old one");
    last_admission_ = std::max(last_admission_, old->last_admission_);
    inherit_invocations(old->state_, rows);
    inherit_objects(old->state_);
    for (const auto& [id, schedule] : old->state_.schedules) {
      if (owns(id.partition_key)) state_.schedules[id] = schedule;
    }
    for (const auto& [counter, full_at] : old->state_.rates) {
      if (owns(partition_key_of_rate(counter))) state_.rates[counter] = full_at;
    }
    if (owns(0)) inherit_permits(old->state_, rows);
  }
  require(state_.rates.empty() || last_ticket_ > 0, "a partition",
          "has rates that its leader would not read");
}

void Model::inherit_invocations(const State& old, const tables::AllRows& rows) {
  std::map<std::string, std::map<std::uint64_t, std::uint64_t>> lanes;  // old tickets to new ones
  for (const auto& [id, before] : old.live) {
    if (!owns(id.partition_key)) continue;
    effects_.invocations.insert(id);
    Invocation& invocation = state_.live[id] = before;
    invocation.resumed = {};
    invocation.request.submitted_at = {};
    const auto stored = rows.find(tables::live_key(id).str());
    const auto row = decoded<tables::InvocationRow>(stored != rows.end() ? stored->second : "");
    if (!row.flow || before.ticket == 0) continue;
    invocation.ticket = row.flow->ticket;
    if (before.slot == Slot::waiting)
      lanes[tables::lane_prefix(tables::lane_of(row.target, *row.flow))][before.ticket] =
          invocation.ticket;
  }
  for (const auto& [lane, tickets] : lanes)
    require(std::ranges::is_sorted(std::views::values(tickets)), "a lane", "has changed its order");
  for (const auto& [id, before] : old.retained) {
    if (!owns(id.partition_key)) continue;
    effects_.invocations.insert(id);
    if (const std::optional<Retained> kept = without_swept(before)) state_.retained[id] = *kept;
  }
  for (const auto& [timer, promise] : old.timers) {
    if (owns(timer.id.partition_key)) add_timer(timer, promise);
  }
}

void Model::inherit_objects(const State& old) {
  for (const auto& [name, before] : old.objects) {
    if (!owns(wire::partition_key_of(name.scope, name.key))) continue;
    effects_.objects.insert(name);
    Object& object = state_.objects[name] = before;
    const auto was = old.times_to_live.find(name.service);
    const auto is = state_.times_to_live.find(name.service);
    if (was == old.times_to_live.end() || is == state_.times_to_live.end() ||
        was->second.setting.enabled_in != is->second.setting.enabled_in) {
      object.last_used.reset();
    } else {
      require(is->second.enabled_at >= was->second.enabled_at, name.service,
              "would lose its state early");
    }
  }
}

void Model::inherit_permits(const State& old, const tables::AllRows& rows) {
  for (const auto& [name, before] : old.permits) {
    Permit permit{.request = {.id = name.first, .group = before.request.group},
                  .is_granted = before.is_granted};
    for (const auto& [key, value] : tables::rows_of_kind(rows, tables::permit_kind)) {
      if (tables::id_in_slot_or_permit(key) != name.first) continue;
      const wire::RequestPermit stored = decoded<tables::PermitRow>(value).request;
      permit.request.ticket = stored.ticket;
      permit.request.waiting_since = stored.waiting_since;
      if (permit.is_granted) permit.request.group.is_start = false;  // Its rate is paid.
    }
    state_.permits[{name.first, permit.request.ticket}] = permit;
  }
}

}  // namespace perdure::sim::reference
