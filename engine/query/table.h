// engine/query/table.h
//
// What SQL can ask for: a table is its columns, each with a sentence, and who reads its rows.
// Names, types and words are those of the reference server, since its command line asks here.
//
//     a file of tables ──► Cell: a column, and its value in a row ──► Table
//
// A new one: its cells and its rows in a .cpp, a line in tables.cpp.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "engine/authz/permissions.h"
#include "engine/base/result.h"
#include "engine/base/time.h"
#include "engine/io/fibers.h"
#include "engine/query/source.h"

namespace perdure::query {

struct Blob {
  explicit Blob(std::string content) : bytes(std::move(content)) {}
  std::string bytes;
};
using Value = std::variant<std::monostate, std::int64_t, double, std::string, Blob>;

// What a value stands for; it says how JSON and Arrow have it.
enum class Type : std::uint8_t {
  text,
  number,
  key,    // 64 bits without a sign
  truth,  // 0 or 1
  time,   // text: "2026-12-18T15:59:40.084Z", which sorts
  span,   // text: "PT86400S"
  bytes,
  list,  // text: a JSON array of strings
  uint32,
  uint64,       // a count or size, unlike `key`, which is a hash
  uint32_list,  // text: a JSON array of numbers
};

struct Column {
  std::string_view name;
  Type type;
  std::string_view sentence;
  bool is_stored = true;  // false: null here but not in Restate, so WHERE may not use it
};

// What a query has asked once, and need not ask for each row of a join.
struct Known {
  std::set<PartitionId> confirmed;
  std::optional<wire::Schema> schema;
  std::optional<bool> has_scopes;  // whether any partition has; see scopes.h
  bool needs_scan = false;         // a cursor has found that the index cannot answer the query
  // With `has_scopes`: the partitions that have, and whether each has indexed its scoped state.
  std::map<PartitionId, bool> scoped_partitions = {};
  bool are_scoped_keys_indexed = false;  // in all of those
  // By key: its scoped invocations. Absent: there are too many.
  std::map<std::string, std::optional<std::vector<wire::InvocationId>>> scoped_ids = {};
  bool may_summarize_live = true;  // by the spans of tables/live_index.h
  bool has_summarized_live = false;
  // By the label values of a plan: the invocations that have one. Absent: there are too many.
  std::map<std::vector<std::string>, std::optional<std::vector<wire::InvocationId>>> labelled_ids =
      {};
};

// While one query runs.
struct Reading {
  Source& source;
  WallTime now;
  Instant deadline;
  Known& known;
  io::Fibers* fibers = nullptr;        // null: partitions are read one after the other
  const io::Group* running = nullptr;  // has the query's fiber
  authz::Caller caller = authz::Caller(nullptr);

  // See Source for these.
  Result<Source::Rows> rows(PartitionId partition, const tables::KeyRange& range) const {
    TRY_VOID(confirm(partition));
    return source.rows(partition, range, deadline);
  }
  Result<Source::Piece> piece(PartitionId partition, const tables::KeyRange& range) const {
    TRY_VOID(confirm(partition));
    return source.piece(partition, range, deadline);
  }
  Result<Source::Values> values(PartitionId partition, std::span<const std::string> keys) const {
    TRY_VOID(confirm(partition));
    return source.values(partition, keys, deadline);
  }
  Result<void> confirm(PartitionId partition) const {
    if (known.confirmed.contains(partition)) return {};
    TRY_VOID(source.confirm(partition, deadline));
    known.confirmed.insert(partition);
    return {};
  }
  const wire::Schema& schema() const;  // as far as the caller may see it
};

struct ScanPlan;

// What the query says of the rows that it wants.  Only a hint: SQLite looks at them again.
struct Wanted {
  std::optional<std::string> id;                    // of an invocation
  std::optional<std::string> service, service_key;  // of an object; both, or none
  const ScanPlan* plan = nullptr;                   // outlives the cursor
  std::optional<std::string> scope = {};            // of that object; empty: it has none
};

class Cursor {
 public:
  virtual ~Cursor() = default;
  virtual Result<bool> next() = 0;  // parks; false: there are no more
  virtual Value value(std::size_t column) const = 0;
  virtual std::uint64_t weight() const { return 1; }  // how many rows this one stands for
};

struct Table {
  std::string_view name, sentence;
  std::string_view key;  // columns, as SQL has them, of which no two rows have the same values
  std::span<const Column> columns;
  std::unique_ptr<Cursor> (*open)(const Reading&, const Wanted&);
};
std::vector<const Table*> tables();
// "docs/user/sql.md"
std::string tables_as_markdown();

// --- for those who make tables ---

template <class Row>
struct Cell {
  Column column;
  Value (*of)(const Row&);
};
template <class Row, std::size_t count>
constexpr std::array<Column, count> columns_of(const std::array<Cell<Row>, count>& cells) {
  std::array<Column, count> columns{};
  for (std::size_t i = 0; i < count; ++i) columns[i] = cells[i].column;
  return columns;
}

// Rows has `Result<bool> next()` and `row()`, whose cells these are.
template <class Rows, const auto& cells>
class CellCursor final : public Cursor {
 public:
  CellCursor(const Reading& reading, const Wanted& wanted) : rows_(reading, wanted) {}
  Result<bool> next() override { return rows_.next(); }
  Value value(std::size_t column) const override { return cells[column].of(rows_.row()); }

 private:
  Rows rows_;
};
template <class Rows, const auto& cells>
std::unique_ptr<Cursor> open_cells(const Reading& reading, const Wanted& wanted) {
  return std::make_unique<CellCursor<Rows, cells>>(reading, wanted);
}

std::size_t size_of(const Value&);                 // bytes in memory
Value text_or_null(std::string text);              // null when it is empty
Value time_or_null(std::optional<WallTime> time);  // null at the epoch as well
Value service_type(wire::ServiceType);             // "virtual_object"
Value span_value(std::chrono::milliseconds span);
Value key_value(std::uint64_t key);  // its 64 bits
Value utf8_or_null(const std::string& bytes);

// The files of tables.
extern const Table sys_invocation, sys_invocation_state, sys_invocation_status;
extern const Table sys_journal, sys_journal_events;
extern const Table object_state, sys_inbox, sys_keyed_service_status, sys_locks, sys_promise;
extern const Table sys_state_expiry, sys_traffic;
extern const Table sys_deployment, sys_service, sys_schedule;
extern const Table sys_subscription, sys_subscription_partition;
extern const Table partition_state;
extern const Table information_schema_columns, information_schema_tables;
std::span<const Table> empty_tables();

}  // namespace perdure::query
