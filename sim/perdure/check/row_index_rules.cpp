#include "sim/perdure/check/row_index_rules.h"

#include <algorithm>
#include <map>
#include <utility>

#include "engine/base/bytes.h"
#include "engine/tables/lock.h"
#include "engine/tables/scoped_keys.h"

namespace perdure::sim {
namespace {

using ExpectedRows = std::map<std::string, std::string>;

// A check reads every invocation, so large tables are checked only after some records.
constexpr std::size_t rows_per_skipped_record = 32;

bool holds_its_lock(const tables::AllRows& rows, const wire::InvocationId& id,
                    const wire::Target& target) {
  if (target.handler_type != wire::HandlerType::exclusive) return true;
  const auto lock = rows.find(tables::lock_key(tables::object_of(id, target)).str());
  return lock != rows.end() && tables::LockView(lock->second).held_by(id);
}

// Without the LSN at the end of a `dormant` row.
void expect_dormant(ExpectedRows& expected, const wire::InvocationId& id,
                    const tables::Dormant& dormant) {
  for (const tables::Axis axis : {tables::Axis::created, tables::Axis::modified}) {
    if (axis == tables::Axis::modified && dormant.created == dormant.modified) continue;
    const std::uint64_t series = tables::series_of(dormant.group, axis);
    const WallTime other = axis == tables::Axis::created ? dormant.modified : dormant.created;
    expected[tables::dormant_series_key(series).str()] = static_cast<char>(axis) + dormant.group;
    expected[tables::dormant_key(series, dormant.time_on(axis), id).str()] =
        tables::dormant_value(other, Lsn()).substr(0, sizeof(std::uint64_t));
  }
}

std::string wrong_spans(const tables::AllRows& rows) {
  const auto row = rows.find(tables::dormant_spans_key().str());
  std::string end;
  std::uint64_t counted = 0;
  for (const tables::DormantSpan& span :
       tables::decode_spans(row == rows.end() ? "" : row->second)) {
    const tables::KeyRange range = tables::dormant_range(span);
    if (range.from < std::exchange(end, range.to))
      return "two spans of dormant invocations overlap";
    const auto count = std::distance(rows.lower_bound(range.from), rows.lower_bound(range.to));
    if (count == 0 || std::cmp_not_equal(count, span.count))
      return "a span of dormant invocations has a wrong count";
    counted += span.count;
  }
  return std::cmp_equal(counted,
                        std::ranges::distance(tables::rows_of_kind(rows, tables::dormant_kind)))
             ? ""
             : "a dormant invocation is in no span";
}

std::string wrong_live_index(const tables::AllRows& rows, const tables::PartitionRow& partition) {
  ExpectedRows expected;
  for (const auto& [key, value] : tables::rows_of_kind(rows, tables::Kind::live)) {
    if (key >= partition.indexed_before) break;
    const wire::InvocationId id = tables::id_in_live(key);
    const auto row = wire::decode<tables::InvocationRow>(value).value();
    const bool runs = std::holds_alternative<tables::Active>(row.status) &&
                      !tables::waits_in_flow(row) && holds_its_lock(rows, id, row.target);
    const std::optional<tables::Dormant> dormant = tables::dormant_of(row);
    if (!runs && !dormant) return id.text() + " neither runs nor is dormant";
    if (runs) expected[tables::running_key(id).str()] = dormant ? "1" : "";
    if (dormant) expect_dormant(expected, id, *dormant);
  }
  for (const tables::Kind kind :
       {tables::dormant_series_kind, tables::running_kind, tables::dormant_kind}) {
    const std::string name(tables::find_row_kind(kind)->name);
    for (const auto& [key, value] : tables::rows_of_kind(rows, kind)) {
      const auto found = expected.extract(key);
      if (!found) return "the index has a `" + name + "` row too many";
      if (found.mapped() !=
          (kind == tables::dormant_kind ? value.substr(0, sizeof(std::uint64_t)) : value))
        return "the index has a wrong `" + name + "` row";
    }
  }
  if (expected.empty()) return wrong_spans(rows);
  return "the index lacks a `" +
         std::string(tables::find_row_kind(tables::kind_of(expected.begin()->first))->name) +
         "` row";
}

std::string wrong_scoped_keys(const tables::AllRows& rows, const tables::PartitionRow& partition) {
  std::set<std::string> expected;
  const auto expect = [&expected](const wire::InvocationId& id, const wire::Target& target) {
    if (!target.scope.empty() && target.service_type != wire::ServiceType::service)
      expected.insert(tables::scoped_key_key(tables::scoped_key_hash(target.key), id).str());
  };
  for (const auto& [key, value] : tables::rows_of_kind(rows, tables::Kind::live))
    expect(tables::id_in_live(key), wire::decode<tables::InvocationRow>(value).value().target);
  for (const auto& [key, value] : tables::rows_of_kind(rows, tables::Kind::completed)) {
    const wire::InvocationId id = tables::in_bucket(key).id;
    const auto ended = rows.find(tables::ended_key(id).str());
    if (ended == rows.end()) continue;
    const auto completed = wire::decode<tables::CompletedRow>(value).value();
    if (completed.kept_until == wire::decode<tables::EndedRow>(ended->second).value().kept_until)
      expect(id, completed.invocation.target);
  }
  for (const auto& [key, value] : tables::rows_of_kind(rows, tables::Kind::promise)) {
    const tables::ObjectName object = tables::object_in(key);
    if (!object.scope.empty())
      expected.insert(tables::scoped_promise_key(object, tables::state_key_in(key, object)).str());
  }
  for (const auto& [key, value] : tables::rows_of_kind(rows, tables::scoped_promise_kind)) {
    if (expected.erase(key) == 0) return "the index of scoped promises has one that is gone";
  }
  for (const auto& [key, value] : tables::rows_of_kind(rows, tables::scoped_key_kind)) {
    // An hour of results can be dropped before their `ended` rows.
    if (expected.erase(key) == 0 &&
        !rows.contains(tables::ended_key(tables::scoped_key_in(key).id).str()))
      return "the index of scoped keys has an invocation that is gone";
  }
  return expected.empty() || !tables::has_scoped_keys_indexed(partition)
             ? ""
             : "the index of scoped keys or promises lacks an entry";
}

}  // namespace

std::string RowIndexRules::broken_after(const std::set<std::string>& changed) {
  if (changed.size() <= 1 || ++unchecked_ * rows_per_skipped_record < rows_.size()) return "";
  unchecked_ = 0;
  const auto partition =
      wire::decode<tables::PartitionRow>(rows_.at(tables::partition_row_key().str())).value();
  std::string wrong = wrong_live_index(rows_, partition);
  return wrong.empty() && partition.has_scopes ? wrong_scoped_keys(rows_, partition) : wrong;
}

}  // namespace perdure::sim
