#include "engine/tables/live_index.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "engine/base/bytes.h"
#include "engine/base/knob.h"
#include "engine/tables/index.h"

namespace perdure::tables {
namespace {

// A query reads a span whole, and the summaries of all spans.
constexpr std::uint64_t span_entries_max = 512;
constexpr std::size_t span_bytes = 4 * sizeof(std::uint64_t);
// The first byte of a group has the dormancy in its low bits.
constexpr std::uint8_t dormancy_mask = 0x0f, has_one_time = 0x10;

std::uint64_t bits_of(WallTime time) {
  return static_cast<std::uint64_t>(time.time_since_epoch().count());
}

WallTime time_in(std::string_view bytes) {
  return WallTime(
      std::chrono::milliseconds(static_cast<std::int64_t>(get_be<std::uint64_t>(bytes))));
}

Key key_of_kind(Kind kind) { return Key().be(static_cast<std::uint8_t>(kind)); }

std::optional<Dormancy> dormancy_of_row(const InvocationRow& row) {
  if (std::holds_alternative<Scheduled>(row.status)) return Dormancy::scheduled;
  if (std::holds_alternative<Suspended>(row.status)) return Dormancy::suspended;
  if (std::holds_alternative<Paused>(row.status)) return Dormancy::paused;
  if (row.target.handler_type == wire::HandlerType::exclusive && row.times.running == WallTime())
    return Dormancy::pending;
  if (!row.flow || row.flow->stage == FlowStage::running) return std::nullopt;
  if (row.flow->stage == FlowStage::backing_off) return Dormancy::backing_off;
  return row.flow->has_started ? Dormancy::ready : Dormancy::pending;
}

DormantSpan span_at(std::string_view row, std::size_t index) {
  const std::string_view bytes = row.substr(index * span_bytes);
  return {.series = get_be<std::uint64_t>(bytes),
          .first = time_in(bytes.substr(sizeof(std::uint64_t))),
          .last = time_in(bytes.substr(2 * sizeof(std::uint64_t))),
          .count = get_be<std::uint64_t>(bytes.substr(3 * sizeof(std::uint64_t)))};
}

// The row of spans, around the place of one time in one series.
class SpansAround {
 public:
  SpansAround(std::string& row, std::uint64_t series, WallTime time) : row_(row), series_(series) {
    const auto all = std::views::iota(std::size_t{0}, row.size() / span_bytes);
    const auto is_not_later = [&](std::size_t index) {
      const DormantSpan span = span_at(row, index);
      return std::pair(span.series, span.first) <= std::pair(series, time);
    };
    next_ = static_cast<std::size_t>(std::ranges::partition_point(all, is_not_later) - all.begin());
  }

  // Offset 0 is the first span that begins after the time. Absent: the series has none there.
  std::optional<DormantSpan> at(std::ptrdiff_t offset) const {
    const std::size_t index = index_of(offset);
    if (index >= row_.size() / span_bytes) return std::nullopt;
    const DormantSpan span = span_at(row_, index);
    return span.series == series_ ? std::optional(span) : std::nullopt;
  }
  void set(std::ptrdiff_t offset, const DormantSpan& span) {
    char* at = put_be(&row_[index_of(offset) * span_bytes], span.series);
    at = put_be(at, bits_of(span.first));
    at = put_be(at, bits_of(span.last));
    put_be(at, span.count);
  }
  void insert(const DormantSpan& span) {
    row_.insert(next_ * span_bytes, span_bytes, '\0');
    set(0, span);
  }
  void erase(std::ptrdiff_t offset) { row_.erase(index_of(offset) * span_bytes, span_bytes); }

 private:
  // Before the first span, it wraps around to a large number.
  std::size_t index_of(std::ptrdiff_t offset) const {
    return next_ + static_cast<std::size_t>(offset);
  }

  std::string& row_;
  const std::uint64_t series_;
  std::size_t next_ = 0;
};

std::uint64_t span_capacity() { return knob("tables.span_entries_max", span_entries_max); }

}  // namespace

bool has_live_index(const PartitionRow& row) {
  return !row.indexed_before.empty() && static_cast<Kind>(row.indexed_before.front()) > Kind::live;
}

std::optional<Dormant> dormant_of(const InvocationRow& row) {
  const std::optional<Dormancy> dormancy = dormancy_of_row(row);
  if (!dormancy) return std::nullopt;
  auto flags = static_cast<std::uint8_t>(*dormancy);
  if (row.times.created == row.times.modified) flags |= has_one_time;
  return Dormant{.group = Key().be(flags).append(index_group(row, {})).str(),
                 .created = row.times.created,
                 .modified = row.times.modified};
}

Dormancy dormancy_of(std::string_view group) {
  return static_cast<Dormancy>(get_be<std::uint8_t>(group) & dormancy_mask);
}

bool has_series_on(std::string_view group, Axis axis) {
  return axis == Axis::created || (get_be<std::uint8_t>(group) & has_one_time) == 0;
}

InvocationRow row_of_dormant_group(std::string_view group) { return row_of_group(group.substr(1)); }

std::uint64_t series_of(std::string_view group, Axis axis) {
  return hash64(group, static_cast<std::uint64_t>(axis));
}

Key dormant_spans_key() { return key_of_kind(dormant_spans_kind); }
Key dormant_series_key(std::uint64_t series) { return key_of_kind(dormant_series_kind).be(series); }
Key running_key(const wire::InvocationId& id) { return key_of_kind(running_kind).id(id); }
Key dormant_key(std::uint64_t series, WallTime time, const wire::InvocationId& id) {
  return key_of_kind(dormant_kind).be(series).be(bits_of(time)).id(id);
}

std::string dormant_value(WallTime other_time, Lsn written) {
  return Key().be(bits_of(other_time)).be(written.raw()).str();
}

DormantEntry dormant_entry_in(std::string_view key, std::string_view value) {
  key.remove_prefix(1 + sizeof(std::uint64_t));
  return {.id = wire::InvocationId::from_bytes(key.substr(sizeof(std::uint64_t))).value(),
          .time = time_in(key),
          .other_time = time_in(value),
          .written = Lsn(get_be<std::uint64_t>(value.substr(sizeof(std::uint64_t))))};
}

KeyRange dormant_range(const DormantSpan& span) {
  return {.from = dormant_key(span.series, span.first, {}).str(),
          .to = dormant_key(span.series, span.last + std::chrono::milliseconds(1), {}).str()};
}

std::vector<DormantSpan> decode_spans(std::string_view row) {
  std::vector<DormantSpan> spans(row.size() / span_bytes);
  for (std::size_t i = 0; i < spans.size(); ++i) spans[i] = span_at(row, i);
  return spans;
}

bool add_to_spans(std::string& row, std::uint64_t series, WallTime time) {
  SpansAround spans(row, series, time);
  const std::optional<DormantSpan> before = spans.at(-1), after = spans.at(0);
  if (before && (time <= before->last || before->count < span_capacity())) {
    spans.set(-1, {series, before->first, std::max(before->last, time), before->count + 1});
  } else if (after && after->count < span_capacity()) {
    spans.set(0, {series, time, after->last, after->count + 1});
  } else {
    spans.insert({series, time, time, 1});
  }
  return !before && !after;
}

// Neighbours that have become small are merged, so the row shrinks with the number of entries.
bool remove_from_spans(std::string& row, std::uint64_t series, WallTime time) {
  SpansAround spans(row, series, time);
  std::optional<DormantSpan> own = spans.at(-1);
  CHECK(own && time <= own->last);
  const std::optional<DormantSpan> before = spans.at(-2), after = spans.at(0);
  if (--own->count == 0) {
    spans.erase(-1);
    return !before && !after;
  }
  if (before && before->count + own->count <= span_capacity() / 2) {
    spans.set(-2, {series, before->first, own->last, before->count + own->count});
    spans.erase(-1);
  } else if (after && after->count + own->count <= span_capacity() / 2) {
    spans.set(-1, {series, own->first, after->last, own->count + after->count});
    spans.erase(0);
  } else {
    spans.set(-1, *own);
  }
  return false;
}

}  // namespace perdure::tables
