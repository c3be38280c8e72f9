#include "engine/query/invocations.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <ranges>

#include "engine/base/probe.h"
#include "engine/query/invocation_filter.h"
#include "engine/query/parallel.h"
#include "engine/query/scopes.h"
#include "engine/tables/lock.h"

namespace perdure::query {
namespace {

constexpr std::size_t invocations_of_a_fetch = 256;
// A row that is read by its key costs several times as much as one of a scan.
constexpr std::uint64_t selected_share = 4;
constexpr std::uint64_t selected_max = 50'000;
// For more invocations of a partition, one request reads all of its attempts.
constexpr std::size_t attempts_read_singly_max = 16;

// The row and the lock are read at different moments, so the row decides wherever it can.
bool may_be_queued(const tables::InvocationRow& row) {
  return row.target.handler_type == wire::HandlerType::exclusive &&
         row.times.running == WallTime() && std::holds_alternative<tables::Active>(row.status);
}

// What has expired is there until it is swept, and counts no more.
Result<bool> decode_completed(const Reading& reading, const wire::InvocationId& id,
                              std::string_view bytes, Invocation& found) {
  TRY(row, wire::decode<tables::CompletedRow>(bytes));
  if (row.kept_until <= reading.now) return false;
  found.id = id;
  found.partition = wire::partition_of(id.partition_key, reading.source.partitions());
  found.row = std::move(row.invocation);
  if (auto* value = std::get_if<wire::Value>(&found.row.output)) std::string().swap(value->content);
  found.queued = false;
  found.completed_at = row.completed_at;
  found.attempt.reset();
  return admit(reading, found);
}

// Calls `task` for each partition that has some of `ids`, with their positions.
Result<void> for_each_partition(
    const Reading& reading, const auto& ids,
    const std::function<Result<void>(PartitionId, const std::vector<std::size_t>&)>& task) {
  std::map<PartitionId, std::vector<std::size_t>> by_partition;
  std::size_t position = 0;
  for (const wire::InvocationId& id : ids) {
    by_partition[wire::partition_of(id.partition_key, reading.source.partitions())].push_back(
        position++);
  }
  const std::vector<std::pair<PartitionId, std::vector<std::size_t>>> tasks(by_partition.begin(),
                                                                            by_partition.end());
  return in_parallel(reading, tasks.size(),
                     [&](std::size_t i) { return task(tasks[i].first, tasks[i].second); });
}

Result<Source::Values> read_rows(const Reading& reading, PartitionId partition,
                                 std::span<const std::string> keys) {
  Source::Values all;
  while (all.size() < keys.size()) {
    TRY(values, reading.values(partition, keys.subspan(all.size())));
    std::ranges::move(values, std::back_inserter(all));
  }
  return all;
}

// Sets `queued` from the locks of their objects.
Result<void> read_queued(const Reading& reading, PartitionId partition,
                         std::span<Invocation* const> live) {
  std::map<std::string, std::vector<Invocation*>> by_lock;
  for (Invocation* each : live) {
    each->queued = false;
    if (may_be_queued(each->row))
      by_lock[tables::lock_key(tables::object_of(each->id, each->row.target)).str()].push_back(
          each);
  }
  const auto names = std::views::keys(by_lock);
  const std::vector<std::string> keys(names.begin(), names.end());
  TRY(locks, read_rows(reading, partition, keys));
  for (std::size_t i = 0; i < keys.size(); ++i) {
    const std::optional<std::string>& lock = locks[i];
    for (Invocation* each : by_lock.at(keys[i]))
      each->queued = !lock || !tables::LockView(*lock).held_by(each->id);
  }
  return {};
}

Result<void> read_attempts(const Reading& reading, PartitionId partition,
                           const std::map<wire::InvocationId, std::vector<Invocation*>>& live) {
  const auto read = [&](std::optional<wire::InvocationId> only) -> Result<void> {
    TRY(attempts, reading.source.attempts(partition, only, reading.deadline));
    for (const Attempt& attempt : attempts) {
      if (const auto found = live.find(attempt.id); found != live.end()) {
        for (Invocation* each : found->second) each->attempt = attempt;
      }
    }
    return {};
  };
  if (live.size() > attempts_read_singly_max) return read(std::nullopt);
  for (const wire::InvocationId& id : std::views::keys(live)) TRY_VOID(read(id));
  return {};
}

// Reads the unfinished ones among the invocations of a partition, which have only their ids so
// far. Returns the others.
Result<std::vector<Invocation*>> read_live(const Reading& reading, PartitionId partition,
                                           std::vector<Invocation*> unsettled, With with) {
  std::vector<Invocation*> absent;
  std::map<wire::InvocationId, std::vector<Invocation*>> may_run;
  std::map<const Invocation*, std::string> queued_rows;  // only for lookups
  while (!unsettled.empty()) {
    std::vector<std::string> keys;
    keys.reserve(unsettled.size());
    for (const Invocation* each : unsettled) keys.push_back(tables::live_key(each->id).str());
    TRY(values, read_rows(reading, partition, keys));
    std::vector<Invocation*> changed;
    for (std::size_t i = 0; i < keys.size(); ++i) {
      std::optional<std::string>& value = values[i];
      if (!value) {
        absent.push_back(unsettled[i]);
      } else if (*value != queued_rows[unsettled[i]]) {
        TRY(row, wire::decode<tables::InvocationRow>(*value));
        unsettled[i]->row = std::move(row);
        queued_rows[unsettled[i]] = std::move(*value);
        changed.push_back(unsettled[i]);
      }
    }
    TRY_VOID(read_queued(reading, partition, changed));
    // One that has completed since its row was read does not hold the lock either, so the row of a
    // queued one is read again.
    unsettled.clear();
    for (Invocation* each : changed) (each->queued ? unsettled : may_run[each->id]).push_back(each);
  }
  if (with == With::attempts) TRY_VOID(read_attempts(reading, partition, may_run));
  return absent;
}

Result<std::vector<std::optional<Invocation>>> read_live_then_completed(
    const Reading& reading, std::span<const wire::InvocationId> ids, With with) {
  std::vector<Invocation> rows(ids.size());
  std::vector<bool> is_live(ids.size(), true);
  std::vector<CompletedPlace> places;
  std::vector<std::size_t> positions_of_places;
  const auto find = [&](PartitionId partition,
                        const std::vector<std::size_t>& positions) -> Result<void> {
    std::vector<Invocation*> wanted;
    for (const std::size_t i : positions) {
      rows[i] = {.id = ids[i], .partition = partition};
      wanted.push_back(&rows[i]);
    }
    TRY(absent, read_live(reading, partition, std::move(wanted), with));
    std::vector<std::string> keys;
    for (const Invocation* each : absent) keys.push_back(tables::ended_key(each->id).str());
    TRY(ended, read_rows(reading, partition, keys));
    for (std::size_t i = 0; i < absent.size(); ++i) {
      const auto position = static_cast<std::size_t>(absent[i] - rows.data());
      is_live[position] = false;
      if (const std::optional<std::string>& value = ended[i]) {
        TRY(where, wire::decode<tables::EndedRow>(*value));
        places.push_back({.id = ids[position], .bucket = tables::bucket_of(where.kept_until)});
        positions_of_places.push_back(position);
      }
    }
    return {};
  };
  TRY_VOID(for_each_partition(reading, ids, find));
  TRY(completed, read_completed(reading, places));
  std::vector<std::optional<Invocation>> found(ids.size());
  for (std::size_t i = 0; i < ids.size(); ++i) {
    if (is_live[i] && admit(reading, rows[i])) found[i] = std::move(rows[i]);
  }
  for (std::size_t i = 0; i < places.size(); ++i)
    found[positions_of_places[i]] = std::move(completed[i]);
  return found;
}

}  // namespace

// A retry in place moves an invocation against the order of the reads, so a missing one is looked
// for again.
Result<std::vector<std::optional<Invocation>>> find_invocations(
    const Reading& reading, std::span<const wire::InvocationId> ids, With with) {
  TRY(found, read_live_then_completed(reading, ids, with));
  std::vector<wire::InvocationId> missing;
  for (std::size_t i = 0; i < ids.size(); ++i) {
    if (!found[i]) missing.push_back(ids[i]);
  }
  if (missing.empty()) return std::move(found);
  TRY(again, read_live_then_completed(reading, missing, with));
  auto next = again.begin();
  for (std::optional<Invocation>& each : found) {
    if (!each) each = std::move(*next++);
  }
  return std::move(found);
}

bool admit(const Reading& reading, Invocation& invocation) {
  const std::string& service = invocation.row.target.service;
  invocation.hides_payloads = !reading.caller.may(authz::Right::read, service);
  return reading.caller.may(authz::Right::observe, service);
}

Invocation example_of_dormant(std::string_view group) {
  Invocation example{.row = tables::row_of_dormant_group(group)};
  tables::InvocationRow& row = example.row;
  row.status = tables::Active{};
  switch (tables::dormancy_of(group)) {
    case tables::Dormancy::scheduled: row.status = tables::Scheduled{}; break;
    case tables::Dormancy::suspended: row.status = tables::Suspended{}; break;
    case tables::Dormancy::paused: row.status = tables::Paused{}; break;
    case tables::Dormancy::pending: example.queued = true; break;
    case tables::Dormancy::ready:
      row.flow = tables::FlowState{.stage = tables::FlowStage::waiting, .has_started = true};
      break;
    case tables::Dormancy::backing_off:
      row.flow = tables::FlowState{.stage = tables::FlowStage::backing_off, .has_started = true};
      break;
  }
  return example;
}

LiveInvocations::LiveInvocations(const Reading& reading, PartitionId partition, PartitionKeys keys,
                                 With with, const ScanPlan* plan)
    : reading_(reading), partition_(partition), keys_(keys), with_(with), plan_(plan) {}

void LiveInvocations::select(const LiveSummary& summary,
                             std::span<const wire::InvocationId> dormant) {
  CHECK(!is_open_);
  std::vector<wire::InvocationId>& ids = selected_.emplace(dormant.begin(), dormant.end());
  for (const auto& [id, is_dormant] : summary.running) {
    ids.push_back(id);
    holders_.emplace(id, WallTime::max());
  }
  std::ranges::sort(ids);
  ids.erase(std::ranges::unique(ids).begin(), ids.end());
}

Result<void> LiveInvocations::select_by_plan() {
  if (plan_ == nullptr || plan_->condition.operands.empty() || !keys_.is_all()) return {};
  TRY(summary, read_live_summary(reading_, partition_));
  if (!summary) return {};
  const InvocationFilter filter(*plan_);
  std::vector<tables::DormantSpan> spans;
  std::uint64_t count = 0;
  for (const auto& [number, series] : summary->series) {
    if (series.axis != tables::Axis::created) continue;
    std::vector<Possible> values = filter.group_values(example_of_dormant(series.group));
    if (!evaluate(plan_->condition, values).can_be_true) continue;
    for (const tables::DormantSpan& span : series.spans) {
      if (filter.match_live(values, {span.first, span.last}, {WallTime::min(), WallTime::max()}) ==
          InvocationFilter::Match::none)
        continue;
      spans.push_back(span);
      count += span.count;
    }
  }
  if (count > std::min(summary->dormant / selected_share, selected_max)) return {};
  std::vector<wire::InvocationId> ids;
  for (const tables::DormantSpan& span : spans) {
    TRY(entries, read_span(reading_, partition_, span, summary->partition.applied));
    if (!entries) return {};
    for (const tables::DormantEntry& entry : *entries) ids.push_back(entry.id);
  }
  PROBE("query.live_rows_selected");
  select(*summary, ids);
  return {};
}

// Only its lock says which invocation holds an object.
Result<void> LiveInvocations::read_holders() {
  RawRows locks(reading_, partition_,
                tables::partition_key_range(tables::Kind::lock, keys_.first, keys_.last));
  while (true) {
    TRY(lock, locks.next());
    if (lock == nullptr) return {};
    const tables::LockView view(lock->second);
    if (const auto holder = view.holder()) holders_.emplace(*holder, view.since());
  }
}

Result<void> LiveInvocations::open() {
  if (!selected_) TRY_VOID(select_by_plan());
  if (!selected_) {
    TRY_VOID(read_holders());
    rows_.emplace(reading_, partition_,
                  tables::partition_key_range(tables::Kind::live, keys_.first, keys_.last));
  }
  if (with_ == With::attempts && !(selected_ && selected_->empty())) {
    TRY(attempts, reading_.source.attempts(partition_, std::nullopt, reading_.deadline));
    for (Attempt& attempt : attempts) attempts_.emplace(attempt.id, std::move(attempt));
  }
  is_open_ = true;
  return {};
}

Result<const RawRows::Row*> LiveInvocations::next_selected() {
  if (!fetched_.empty()) fetched_.pop_back();
  const std::span<const wire::InvocationId> ids = selected_.value();
  while (fetched_.empty() && selected_read_ < ids.size()) {
    std::vector<std::string> keys;
    const auto fetched = ids.subspan(selected_read_) | std::views::take(invocations_of_a_fetch);
    for (const wire::InvocationId& id : fetched) keys.push_back(tables::live_key(id).str());
    TRY(values, reading_.values(partition_, keys));
    selected_read_ += values.size();
    for (std::size_t i = values.size(); i-- > 0;) {
      if (auto& value = values[i]) fetched_.emplace_back(std::move(keys[i]), std::move(*value));
    }
  }
  return fetched_.empty() ? nullptr : &fetched_.back();
}

Result<bool> LiveInvocations::next(Invocation& found) {
  if (!is_open_) TRY_VOID(open());
  TRY(raw, rows_ ? rows_->next() : next_selected());
  if (raw == nullptr) {
    holders_.clear();
    attempts_.clear();
    return false;
  }
  TRY(row, wire::decode<tables::InvocationRow>(raw->second));
  found.id = tables::id_in_live(raw->first);
  found.partition = partition_;
  found.row = std::move(row);
  const auto holder = holders_.find(found.id);
  found.queued = may_be_queued(found.row) && holder == holders_.end();
  // The holder may have been an earlier generation of this id, or a clock has stepped back.
  if (holder != holders_.end() && holder->second < found.row.times.queued) {
    TRY_VOID(read_queued(reading_, partition_, std::array{&found}));
  }
  found.completed_at.reset();
  found.attempt.reset();
  if (auto attempt = attempts_.extract(found.id)) found.attempt = std::move(attempt.mapped());
  returned_.push_back(found.id);
  return true;
}

bool LiveInvocations::has_returned(const wire::InvocationId& id) const {
  return std::ranges::binary_search(returned_, id);
}

Result<std::vector<std::optional<Invocation>>> read_completed(
    const Reading& reading, std::span<const CompletedPlace> places) {
  std::vector<std::optional<Invocation>> found(places.size());
  const auto read_partition = [&](PartitionId partition,
                                  const std::vector<std::size_t>& positions) -> Result<void> {
    std::vector<std::string> keys;
    keys.reserve(positions.size());
    for (const std::size_t i : positions) {
      keys.push_back(tables::completed_key(places[i].bucket, places[i].id).str());
    }
    for (std::size_t done = 0; done < keys.size();) {
      TRY(values, reading.values(partition, std::span(keys).subspan(done)));
      for (const std::optional<std::string>& value : values) {
        const std::size_t i = positions[done++];
        if (!value) continue;
        TRY(is_kept, decode_completed(reading, places[i].id, *value, found[i].emplace()));
        if (!is_kept) found[i].reset();
      }
    }
    return {};
  };
  TRY_VOID(for_each_partition(reading, std::views::transform(places, &CompletedPlace::id),
                              read_partition));
  return found;
}

Result<std::vector<CompletedPlace>> CompletedPlaces::next(std::size_t count) {
  std::vector<CompletedPlace> places;
  while (places.size() < count) {
    TRY(raw, rows_.next());
    if (raw == nullptr) break;
    TRY(ended, wire::decode<tables::EndedRow>(raw->second));
    places.push_back(
        {.id = tables::id_in_live(raw->first), .bucket = tables::bucket_of(ended.kept_until)});
  }
  return places;
}

Invocations::Invocations(const Reading& reading, const Wanted& wanted, With with)
    : reading_(reading), with_(with) {
  std::optional<std::vector<std::string>> texts;
  if (wanted.plan != nullptr) {
    const InvocationFilter filter(*wanted.plan);
    wants_live_ = filter.can_match_live();
    wants_completed_ = filter.can_match_completed();
    const PlannedReads reads = planned_reads(reading, *wanted.plan);
    keys_ = reads.keys;
    has_range_ = reads.has_range;
    ids_.emplace(reads.ids.begin(), reads.ids.end());
    plan_ = wanted.plan;
    rows_left_ = wanted.plan->rows_max.value_or(UINT64_MAX);
    if (!wanted.id) texts = wanted.plan->ids();
  }
  partition_ = wire::partition_of(keys_.first, reading.source.partitions()).raw();
  last_partition_ = wire::partition_of(keys_.last, reading.source.partitions()).raw();
  if (wanted.id) texts.emplace().push_back(*wanted.id);
  if (!texts) return;
  ids_.emplace();
  has_range_ = false;
  for (const std::string& text : *texts) {
    if (const auto id = wire::InvocationId::from_text(text)) ids_->push_back(*id);
  }
}

Result<bool> Invocations::next() {
  if (rows_left_ == 0) return false;
  --rows_left_;
  for (std::size_t skipped = 1;; ++skipped) {
    TRY(found, next_of_any_service());
    if (!found || admit(reading_, row_)) return found;
    if (skipped % invocations_of_a_fetch == 0) TRY_VOID(yield_query(reading_));
  }
}

Result<bool> Invocations::next_of_any_service() {
  if (ids_) {
    TRY(found, next_by_id());
    if (found || !has_range_) return found;
    ids_.reset();
  }
  for (; partition_ <= last_partition_; ++partition_) {
    TRY(found, next_in_partition());
    if (found) return true;
    live_.reset();
    completed_.reset();
    places_.reset();
  }
  return false;
}

bool Invocations::take_fetched() {
  while (!fetched_.empty() && !fetched_.back()) fetched_.pop_back();
  if (fetched_.empty()) return false;
  row_ = std::move(*fetched_.back());
  fetched_.pop_back();
  return true;
}

Result<bool> Invocations::next_by_id() {
  while (!take_fetched()) {
    const std::size_t count = std::min(ids_->size() - ids_read_, invocations_of_a_fetch);
    if (count == 0) return false;
    TRY(found, find_invocations(reading_, std::span(*ids_).subspan(ids_read_, count), with_));
    fetched_ = std::move(found);
    std::ranges::reverse(fetched_);
    ids_read_ += count;
  }
  return true;
}

Result<bool> Invocations::next_in_partition() {
  if (!live_) live_.emplace(reading_, PartitionId(partition_), keys_, with_, plan_);
  if (wants_live_) {
    TRY(is_live, live_->next(row_));
    if (is_live) return true;
  }
  if (!wants_completed_) return false;
  return keys_.is_all() ? next_completed() : next_completed_in_range();
}

Result<bool> Invocations::next_completed() {
  if (!completed_) {
    completed_.emplace(reading_, PartitionId(partition_), tables::all_of(tables::Kind::completed));
  }
  while (true) {
    TRY(raw, completed_->next());
    if (raw == nullptr) return false;
    const wire::InvocationId id = tables::in_bucket(raw->first).id;
    if (live_->has_returned(id)) continue;
    TRY(is_kept, decode_completed(reading_, id, raw->second, row_));
    if (is_kept) return true;
  }
}

Result<bool> Invocations::next_completed_in_range() {
  if (!places_) places_.emplace(reading_, PartitionId(partition_), keys_);
  while (!take_fetched()) {
    TRY(places, places_->next(invocations_of_a_fetch));
    if (places.empty()) return false;
    std::erase_if(places,
                  [&](const CompletedPlace& place) { return live_->has_returned(place.id); });
    std::ranges::reverse(places);
    TRY(completed, read_completed(reading_, places));
    fetched_ = std::move(completed);
  }
  return true;
}

}  // namespace perdure::query
