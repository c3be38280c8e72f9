// The part of IndexReader that reads the spans of dormant invocations.
#include <algorithm>
#include <utility>

#include "engine/base/probe.h"
#include "engine/query/index_reader.h"

namespace perdure::query {

// The time that the plan orders by, or else the one that it tests.
tables::Axis IndexReader::axis_of(std::string_view group) const {
  const auto tests = [this](Role role) {
    return std::ranges::count(plan_.tested, role, &PlannedColumn::role) > 0;
  };
  const bool is_by_change = plan_.order ? plan_.order->role == Role::modified_at
                                        : tests(Role::modified_at) && !tests(Role::created_at);
  return is_by_change && tables::has_series_on(group, tables::Axis::modified)
             ? tables::Axis::modified
             : tables::Axis::created;
}

IndexReader::Group& IndexReader::dormant_group(std::string_view encoded) {
  const auto known = dormant_groups_.find(encoded);
  if (known != dormant_groups_.end()) return known->second;
  Group group{.number = groups_.size() + dormant_groups_.size(),
              .example = example_of_dormant(encoded)};
  group.values = filter_.group_values(group.example);
  group.can_match =
      admit(reading_, group.example) && evaluate(plan_.condition, group.values).can_be_true;
  return dormant_groups_.emplace(encoded, std::move(group)).first->second;
}

// False if its row has changed since the summary. Then its entry goes on standing for it.
bool IndexReader::take_from_spans(Partition& partition, const Invocation& holder) const {
  const std::optional<tables::Dormant> dormant = tables::dormant_of(holder.row);
  if (!dormant || !tables::may_be_lock_holder(holder.row)) return false;
  const tables::Axis axis = axis_of(dormant->group);
  auto& all = partition.summary.value().series;
  const auto series = all.find(tables::series_of(dormant->group, axis));
  if (series == all.end()) return false;
  const WallTime time = dormant->time_on(axis);
  const auto span =
      std::ranges::lower_bound(series->second.spans, time, {}, &tables::DormantSpan::last);
  if (span == series->second.spans.end() || time < span->first || span->count == 0) return false;
  --span->count;
  partition.holders.insert(holder.id);
  return true;
}

// One that has completed since the summary is not among the completed ones of that moment.
Result<void> IndexReader::read_running(Partition& partition, const SeeRow& see) {
  PROBE("query.live_rows_summarized");
  const LiveSummary& summary = partition.summary.value();
  reading_.known.has_summarized_live = true;
  size_ += summary.dormant;
  partition.live.select(summary, {});
  for (Invocation invocation;;) {
    TRY(has_more, partition.live.next(invocation));
    if (!has_more) break;
    if (summary.running.at(invocation.id) && !take_from_spans(partition, invocation)) continue;
    if (is_wanted(invocation)) see(invocation);
  }
  std::vector<wire::InvocationId> gone;
  for (const auto& [id, is_dormant] : summary.running) {
    if (!is_dormant && !partition.live.has_returned(id)) gone.push_back(id);
  }
  TRY(completed, find_invocations(reading_, gone, with_));
  for (std::optional<Invocation>& invocation : completed) {
    if (invocation && is_wanted(*invocation)) see(*invocation);
  }
  return {};
}

void IndexReader::add_spans(PartitionId id, Found& found) {
  const auto& all = partitions_.at(id).summary.value().series;
  for (const auto& [number, series] : all) {
    if (series.axis != axis_of(series.group)) continue;
    Group& group = dormant_group(series.group);
    if (!group.can_match) continue;
    const auto other = all.find(tables::series_of(series.group, tables::other_than(series.axis)));
    for (const tables::DormantSpan& span : series.spans) {
      Part part{.group = &group, .count = span.count, .created = {span.first, span.last}};
      part.completed = other == all.end() ? part.created
                                          : tables::TimeSpan{other->second.spans.front().first,
                                                             other->second.spans.back().last};
      if (series.axis == tables::Axis::modified) std::swap(part.created, part.completed);
      const InvocationFilter::Match match =
          filter_.match_live(group.values, part.created, part.completed);
      if (span.count == 0 || match == InvocationFilter::Match::none) continue;
      part.is_whole = match == InvocationFilter::Match::all;
      found.nodes.push_back({.partition = id, .parts = {part}, .span = span});
    }
  }
}

Result<void> IndexReader::expand_span(const Node& node, Found& found) {
  const Partition& partition = partitions_.at(node.partition);
  const LiveSummary& summary = partition.summary.value();
  const tables::DormantSpan& span = node.span.value();
  TRY(entries,
      read_span(reading_, node.partition, span, summary.partition.applied, partition.holders));
  if (!entries) return scan_instead(reading_);
  const LiveSummary::Series& series = summary.series.at(span.series);
  Group& group = dormant_group(series.group);
  for (const tables::DormantEntry& entry : *entries) {
    WallTime created = entry.time, modified = entry.other_time;
    if (series.axis == tables::Axis::modified) std::swap(created, modified);
    if (filter_.match_live(group.values, {created, created}, {modified, modified}) !=
        InvocationFilter::Match::none) {
      found.entries.push_back(
          {.group = &group, .place = {.id = entry.id}, .created = created, .completed = modified});
    }
  }
  return {};
}

}  // namespace perdure::query
