#include "sim/perdure/check/index_rules.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "engine/tables/history.h"
#include "engine/wire/features.h"

namespace perdure::sim {
namespace {

template <wire::Message T>
std::optional<T> index_rules_decode(std::string_view bytes) {
  Result<T> value = wire::decode<T>(bytes);
  return !bytes.empty() && value ? std::optional(std::move(*value)) : std::nullopt;
}

auto rows_in_range(const IndexRules::Rows& rows, const tables::KeyRange& range) {
  return std::ranges::subrange(rows.lower_bound(range.from), rows.lower_bound(range.to));
}

bool span_covers(const tables::TimeSpan& outer, const tables::TimeSpan& inner) {
  return outer.first <= inner.first && inner.last <= outer.last;
}

bool summary_covers(const tables::GroupSummary& outer, const tables::GroupSummary& inner) {
  return outer.group == inner.group && outer.count == inner.count &&
         span_covers(outer.created, inner.created) &&
         span_covers(outer.completed, inner.completed) &&
         span_covers(outer.kept_until, inner.kept_until);
}

bool affects_all_rows(const wire::Command& command) {
  const auto* purge = std::get_if<wire::Purge>(&command.body);
  const auto* seal = std::get_if<wire::SealIndex>(&command.body);
  return (purge != nullptr && purge->hours_through > 0) || (seal != nullptr && seal->is_filled);
}

}  // namespace

std::string_view IndexRules::row(std::string_view key) const {
  const auto found = rows_.find(key);
  return found == rows_.end() ? std::string_view() : found->second;
}

std::string IndexRules::broken_after(const wire::Record& record,
                                     const std::set<std::string>& written) {
  partition_ = index_rules_decode<tables::PartitionRow>(row(tables::partition_row_key()))
                   .value_or(tables::PartitionRow());
  latest_ = std::max(latest_, record.at);
  if (partition_.features >= wire::release_4 && history_since_ == Lsn()) {
    history_since_ = partition_.applied;
  }
  for (const std::string& key : written) {
    if (std::string wrong = check_key(key); !wrong.empty()) return wrong;
  }
  if (std::ranges::none_of(record.commands, affects_all_rows)) return "";
  for (const auto& [key, value] : rows_) {
    if (std::string wrong = check_key(key); !wrong.empty()) return wrong;
  }
  return check_entries(row(tables::index_tail_key()));
}

std::string IndexRules::check_key(const std::string& key) {
  const auto kind = static_cast<tables::Kind>(key.front());
  const bool is_history = kind == tables::event_kind || kind == tables::chunk_times_kind;
  if ((is_history || kind >= tables::index_tail_kind) && history_since_ == Lsn()) {
    return "a row of the index or of a history was written before all nodes can read it";
  }
  if (kind == tables::section_summary_kind) return check_section(tables::index_place_in(key));
  if (kind == tables::block_summary_kind || kind == tables::index_block_kind) {
    return check_block(tables::index_place_in(key));
  }
  const bool is_completed = kind == tables::Kind::completed;
  const bool has_result = is_completed || kind == tables::Kind::ended;
  if (!has_result && !is_history && kind != tables::Kind::live) return "";
  const wire::InvocationId id = is_completed ? tables::in_bucket(key).id : tables::id_in_live(key);
  std::string wrong = has_result ? check_entry_of(id) : "";
  if (wrong.empty()) wrong = check_history_of(id);
  return wrong.empty() ? "" : id.text() + " " + wrong;
}

std::size_t IndexRules::count_entries(const wire::InvocationId& id,
                                      tables::IndexPlace place) const {
  const bool is_sealed = place.number <= partition_.index_blocks;
  const tables::Key key =
      is_sealed ? tables::index_block_key(place.bucket, place.number) : tables::index_tail_key();
  return static_cast<std::size_t>(
      std::ranges::count_if(tables::decode_entries(row(key)), [&](const tables::IndexEntry& entry) {
        return entry.id == id && tables::bucket_of(entry.kept_until) == place.bucket;
      }));
}

// The sweep of an hour that is over deletes `ended` rows, and leaves the rest until the hour is
// dropped. After a clock has gone back, such an id can complete again in the same hour.
std::string IndexRules::check_entry_of(const wire::InvocationId& id) {
  const auto ended = index_rules_decode<tables::EndedRow>(row(tables::ended_key(id)));
  const tables::IndexPlace place{.bucket = ended ? tables::bucket_of(ended->kept_until) : 0,
                                 .number = ended ? ended->index_block : 0};
  if (const auto before = places_.find(id); before != places_.end()) {
    const tables::IndexPlace old = before->second;
    const bool has_moved = old.bucket != place.bucket || old.number != place.number;
    if (has_moved && latest_ < tables::end_of(old.bucket) && count_entries(id, old) > 0) {
      return "was purged, but the index still has it";
    }
    places_.erase(before);
  }
  if (!ended || row(tables::completed_key(place.bucket, id)).empty()) return "";
  if (place.number == 0) return partition_.is_indexed ? "is missing from a complete index" : "";
  places_.emplace(id, place);
  const std::size_t count = count_entries(id, place);
  if (count == 1 || (count > 1 && latest_ >= tables::end_of(place.bucket))) return "";
  return fmt::format("has {} entries in block {} of the index", count, place.number);
}

std::string IndexRules::check_entries(std::string_view entries) const {
  for (const tables::IndexEntry& entry : tables::decode_entries(entries)) {
    const tables::Bucket bucket = tables::bucket_of(entry.kept_until);
    const auto completed =
        index_rules_decode<tables::CompletedRow>(row(tables::completed_key(bucket, entry.id)));
    const bool was_swept = latest_ >= tables::end_of(bucket);
    if (!completed && (!was_swept || bucket < partition_.dropped_buckets)) {
      return "the index has " + entry.id.text() + ", which has no result";
    }
    if (was_swept) continue;
    const tables::InvocationRow& actual = completed->invocation;
    const tables::InvocationRow indexed = tables::row_of_group(entry.group);
    const auto has_failed = [](const tables::InvocationRow& of) {
      return std::holds_alternative<wire::Failure>(of.output);
    };
    if (entry.created != actual.times.created || entry.completed != completed->completed_at ||
        entry.completed != actual.times.modified || entry.kept_until != completed->kept_until ||
        indexed.target.service != actual.target.service ||
        indexed.target.handler != actual.target.handler ||
        indexed.target.service_type != actual.target.service_type ||
        indexed.deployment != actual.deployment || has_failed(indexed) != has_failed(actual)) {
      return "the index entry of " + entry.id.text() + " differs from its row";
    }
  }
  return "";
}

std::string IndexRules::check_block(tables::IndexPlace place) const {
  const std::string_view entries = row(tables::index_block_key(place.bucket, place.number));
  if (std::string wrong = check_entries(entries); !wrong.empty()) return wrong;
  tables::Summary expected{.last_block = place.number, .groups = {}};
  for (const tables::IndexEntry& entry : tables::decode_entries(entries)) expected.add(entry);
  const std::string_view stored = row(tables::block_summary_key(place.bucket, place.number));
  if (stored != (entries.empty() ? "" : tables::encode_summary(expected))) {
    return fmt::format("the summary of index block {} differs from its entries", place.number);
  }
  return check_section({.bucket = place.bucket, .number = tables::section_of(place.number)});
}

std::string IndexRules::check_section(tables::IndexPlace place) const {
  const std::uint64_t first = place.number * tables::blocks_per_section;
  const tables::KeyRange blocks{
      .from = tables::block_summary_key(place.bucket, first).str(),
      .to = tables::block_summary_key(place.bucket, first + tables::blocks_per_section).str()};
  tables::Summary expected;
  for (const auto& [key, value] : rows_in_range(rows_, blocks)) {
    const tables::Summary block = tables::decode_summary(value);
    expected.last_block = block.last_block;
    for (const tables::GroupSummary& group : block.groups) expected.add(group);
  }
  const std::string_view bytes = row(tables::section_summary_key(place.bucket, place.number));
  const tables::Summary stored = bytes.empty() ? tables::Summary() : tables::decode_summary(bytes);
  if (stored.last_block >= expected.last_block &&
      std::ranges::equal(stored.groups, expected.groups, summary_covers)) {
    return "";
  }
  return fmt::format("the summary of index section {} differs from its blocks", place.number);
}

std::string IndexRules::check_history_of(const wire::InvocationId& id) const {
  const auto live = index_rules_decode<tables::InvocationRow>(row(tables::live_key(id)));
  const auto ended = index_rules_decode<tables::EndedRow>(row(tables::ended_key(id)));
  const std::uint64_t events = live ? live->journal.events : (ended ? ended->events : 0);
  std::set<std::uint64_t> expected, stored;
  for (std::uint64_t n = 0; n < std::min(events, tables::events_kept); ++n) {
    expected.insert(n < tables::first_events_kept ? n
                                                  : events - 1 - (n - tables::first_events_kept));
  }
  for (const auto& [key, value] : rows_in_range(rows_, tables::event_range(id))) {
    stored.insert(wire::decode<tables::EventRow>(value).value_or(tables::EventRow()).number);
  }
  if (stored != expected) {
    return fmt::format("has had {} events, but its {} stored ones are not the first and the latest",
                       events, stored.size());
  }
  std::size_t times = 0, chunks = 0;
  for (const auto& [key, value] : rows_in_range(rows_, tables::chunk_times_range(id))) {
    const auto chunk = wire::decode<tables::ChunkTimesRow>(value).value_or(tables::ChunkTimesRow());
    times += tables::decode_entry_times(chunk.times, WallTime()).size();
    ++chunks;
  }
  if (chunks > (live ? live->journal.chunks : (ended ? ended->chunks : 0))) {
    return "has the times of journal chunks that it does not have";
  }
  if (!live) return "";
  times += tables::decode_entry_times(live->journal.times, WallTime()).size();
  // A retry in place is a new generation, but may keep entries from before the history began.
  const bool may_be_older = live->repair.has_value() && history_since_ > Lsn(1);
  const bool needs_all = history_since_ != Lsn() && live->born > history_since_ && !may_be_older;
  const std::size_t times_max = history_since_ == Lsn() ? 0 : live->journal.entries;
  if (times == times_max || (times < times_max && !needs_all)) return "";
  return fmt::format("has {} journal entries, but {} times", live->journal.entries, times);
}

}  // namespace perdure::sim
