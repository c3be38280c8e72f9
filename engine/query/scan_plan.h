// engine/query/scan_plan.h
//
// What the translator found out about a SELECT from one table, so that its cursor can read less.
//
//     filtered   The cursor may skip rows that cannot satisfy `condition`.
//     ordered    It also returns the rows in the order of ORDER BY, which SQLite no longer sees.
//     counted    It may return one row, with a weight, for all that the query cannot tell apart.
//
// SQLite still evaluates the whole WHERE clause for every row that the cursor returns, so
// `condition` may have parts that are not understood.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/query/table.h"

namespace perdure::query {

// What the index of completed invocations knows of a column.
enum class Role : std::uint8_t {
  other,
  grouped,  // It is the same for all completed invocations of a group (tables/index.h).
  created_at,
  modified_at,
  completed_at,
  id,
  partition_key,
  service_key,
};
Role role_of(const Table&, std::string_view column);
constexpr bool is_time(Role role) { return role >= Role::created_at && role <= Role::completed_at; }
bool is_invocation_table(const Table&);

// Values are in the form that SQLite holds (sql/types.h): integers or text.
struct Condition {
  enum class Form : std::uint8_t { unknown, all, any, negation, is_null, less, greater, one_of };
  Form form = Form::all;
  std::size_t tested = 0;     // an index into ScanPlan::tested
  std::vector<Value> values;  // one for `less` and `greater`; sorted for `one_of`; none is null
  std::vector<Condition> operands;
};

// The values that a column can have in some rows.
struct Possible {
  bool is_known = false;
  Value low, high;  // both null if the column is null

  static Possible exactly(const Value& value) { return {true, value, value}; }
};

// The results that a condition can have for those rows.
struct Outcomes {
  bool can_be_true = false, can_be_false = false, can_be_null = false;
  bool is_certain() const { return can_be_true && !can_be_false && !can_be_null; }
};
Outcomes evaluate(const Condition&, std::span<const Possible> tested);
// Orders two integers or two texts.
bool is_less(const Value&, const Value&);

struct PlannedColumn {
  // Among the table's columns. Their number stands for a hidden partition_key.
  std::size_t index = 0;
  Role role = Role::other;
  bool operator==(const PlannedColumn&) const = default;
};

struct TimeOrder {
  Role role = Role::created_at;
  bool is_descending = false;
  bool nulls_first = false;
};

// Inclusive.
struct PartitionKeys {
  std::uint64_t first = 0, last = UINT64_MAX;
  bool is_all() const { return first == 0 && last == UINT64_MAX; }
  bool contains(std::uint64_t key) const { return first <= key && key <= last; }
};

struct ScanPlan {
  enum class Mode : std::uint8_t { filtered, ordered, counted };
  const Table* table = nullptr;
  Mode mode = Mode::filtered;
  Condition condition;  // has the form `all`
  std::vector<PlannedColumn> tested;
  // Of `FROM (SELECT * FROM table LIMIT n)`. Then `condition` is empty.
  std::optional<std::uint64_t> rows_max;

  // In the mode `ordered`, the order. In the mode `counted`, the row that stands for others must be
  // their first in this order.
  std::optional<TimeOrder> order;
  bool are_ids_descending = false;    // ordered: among rows with the same time
  std::uint64_t rows_wanted = 0;      // ordered: LIMIT plus OFFSET
  std::vector<PlannedColumn> groups;  // counted: the grouped columns that the query uses
  // counted: the query also uses the key, or other columns of an arbitrary row of each result. The
  // cursor returns whole rows, and only completed ones stand for others.
  bool counts_by_key = false, needs_whole_rows = false;

  std::vector<std::string> label_values = {};  // If there are any, each row has one of them.

  // What `condition` requires of all rows.
  PartitionKeys partition_keys(bool may_have_scopes = true) const;
  std::optional<std::string> scope() const;  // empty: the scope is null
  std::optional<std::string> service_key() const;
  std::optional<std::vector<std::string>> ids() const;
};

enum class Planning : std::uint8_t {
  none,           // Every scan reads all rows.
  without_index,  // Every plan has the mode `filtered`.
  with_index,
};

// The names that the SQL for SQLite uses.
std::string planned_table_name(std::size_t plan);
inline constexpr std::string_view weight_column = "row_weight";

}  // namespace perdure::query
