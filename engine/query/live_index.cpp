#include "engine/query/live_index.h"

#include <algorithm>
#include <array>
#include <utility>

#include "engine/base/bytes.h"
#include "engine/base/knob.h"
#include "engine/base/probe.h"
#include "engine/query/raw_rows.h"
#include "engine/tables/index.h"

namespace perdure::query {
namespace {

// With fewer than this, or fewer than there are running ones, a scan is about as quick.
constexpr std::uint64_t dormant_min = 32;

}  // namespace

Result<std::optional<LiveSummary>> read_live_summary(const Reading& reading,
                                                     PartitionId partition) {
  const std::array keys = {tables::partition_row_key().str(), tables::index_tail_key().str()};
  const tables::KeyRange range{.from = tables::dormant_spans_key().str(),
                               .to = tables::all_of(tables::running_kind).to};
  TRY_VOID(reading.confirm(partition));
  TRY(moment, reading.source.moment(partition, keys, range, reading.deadline));
  if (!moment || !moment->piece.is_last) return std::nullopt;
  TRY(row, wire::decode<tables::PartitionRow>(moment->values[0]));
  if (!tables::has_live_index(row)) return std::nullopt;
  LiveSummary summary{.partition = std::move(row), .completed_tail = std::move(moment->values[1])};
  std::vector<tables::DormantSpan> spans;
  for (const auto& [key, value] : moment->piece.rows) {
    const tables::Kind kind = tables::kind_of(key);
    if (kind == tables::dormant_spans_kind) spans = tables::decode_spans(value);
    if (kind == tables::running_kind) summary.running[tables::id_in_live(key)] = !value.empty();
    if (kind == tables::dormant_series_kind) {
      summary.series[get_be<std::uint64_t>(std::string_view(key).substr(1))] = {
          .axis = static_cast<tables::Axis>(value.at(0)), .group = value.substr(1)};
    }
  }
  for (const tables::DormantSpan& span : spans) {
    LiveSummary::Series& series = summary.series.at(span.series);
    series.spans.push_back(span);
    if (series.axis == tables::Axis::created) summary.dormant += span.count;
  }
  if (summary.dormant <
      std::max<std::uint64_t>(knob("query.dormant_min", dormant_min), summary.running.size()))
    return std::nullopt;
  return summary;
}

Result<std::optional<std::vector<tables::DormantEntry>>> read_span(
    const Reading& reading, PartitionId partition, const tables::DormantSpan& span, Lsn applied,
    const std::set<wire::InvocationId>& skipped) {
  std::vector<tables::DormantEntry> entries;
  entries.reserve(span.count);
  const auto add = [&](const RawRows::Row& row) {
    const tables::DormantEntry entry = tables::dormant_entry_in(row.first, row.second);
    if (entry.written <= applied && !skipped.contains(entry.id)) entries.push_back(entry);
  };
  RawRows rows(reading, partition, tables::dormant_range(span));
  while (true) {
    TRY(row, rows.next());
    if (row == nullptr) break;
    add(*row);
  }
  if (entries.size() == span.count) return entries;
  PROBE("query.span_changed");
  TRY(departed,
      reading.source.departures(partition, tables::dormant_range(span), applied, reading.deadline));
  std::ranges::for_each(departed, add);
  std::ranges::sort(entries, {}, &tables::DormantEntry::id);
  entries.erase(std::ranges::unique(entries, {}, &tables::DormantEntry::id).begin(), entries.end());
  if (entries.size() != span.count) return std::nullopt;
  return entries;
}

}  // namespace perdure::query
