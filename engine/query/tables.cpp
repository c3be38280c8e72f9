#include <algorithm>

#include "engine/query/flow_tables.h"
#include "engine/query/sql/types.h"
#include "engine/query/table.h"
#include "engine/wire/json.h"
#include "engine/wire/time_text.h"

namespace perdure::query {
namespace {

constexpr std::string_view introduction = R"(# SQL

Query invocations, journals, state and deployments with `POST /query` on the admin API, or
with `restate sql`. Tables and columns have the same names and types as in Restate, so Restate's CLI
works with them. Queries are read-only.

    curl localhost:9070/query --json '{"query": "SELECT id, status FROM sys_invocation"}'

The response is JSON if the request accepts only JSON, and an Arrow stream otherwise. JSON omits
null values, and writes infinity and NaN as `null`.

## Dialect

The dialect is that of DataFusion, Restate's query engine. [Differences](differences.md#sql) lists
what is refused, with an error that names the cause, and the cases in which the rows differ from Restate's.

    SELECT target, completed_at - created_at AS took FROM sys_invocation
    WHERE created_at > now() - INTERVAL '1 hour' AND created_at < '2031-01-05 10:00:00+02:00'

    SELECT service_key, value_utf8 ->> 'items' AS items FROM state
    WHERE key = 'cart' AND json_get_int(value_utf8, 'total') > 100

Every expression has a type. Text that is compared with a time or a number is read as one, and is
an error if it is not one. A time without an offset is in UTC. `NULL` sorts as the greatest value.

| group | what is available |
|---|---|
| clauses | joins, subqueries, `WITH [RECURSIVE]`, `VALUES`, `UNION`, `INTERSECT`, `EXCEPT`, `DISTINCT ON`, `FILTER`, `OVER`, `QUALIFY`, `DESCRIBE`, `SHOW TABLES` |
| conversions | `CAST`, `TRY_CAST`, `::`, `TIMESTAMP '…'`, `DATE '…'`, `INTERVAL '…'`, `AT TIME ZONE` |
| conditions | `CASE`, `coalesce`, `nullif`, `ifnull`, `nvl`, `nvl2`, `greatest`, `least` |
| times | `now`, `current_date`, `date_trunc`, `date_part`, `extract`, `date_bin`, `to_timestamp` (also `_seconds`, `_millis`, `_micros`, `_nanos`), `from_unixtime`, `to_unixtime`, `to_date`, `to_char`, `to_local_time`, `make_date` |
| text | `LIKE`, `ILIKE`, `concat`, `concat_ws`, `length`, `octet_length`, `lower`, `upper`, `substr`, `left`, `right`, `lpad`, `rpad`, `trim`, `strpos`, `replace`, `translate`, `split_part`, `starts_with`, `ends_with`, `contains`, `repeat`, `reverse`, `ascii`, `chr`, `to_hex`, `encode` and `decode` with `'hex'` |
| JSON | `->`, `->>`, `?`, `json_get`, `json_get_str`, `json_get_int`, `json_get_float`, `json_get_bool`, `json_get_json`, `json_as_text`, `json_contains`, `json_length`, `json_keys` |
| numbers | `abs`, `round`, `trunc`, `floor`, `ceil`, `signum`, `sqrt`, `power`, `exp`, `ln`, `log`, `random`, `isnan`, trigonometric functions |
| lists | `[…]`, `make_array`, `array_has`, `array_element`, `array_length`, `array_to_string` |
| aggregates | `count`, `sum`, `avg`, `min`, `max`, `bool_and`, `bool_or`, `first_value`, `last_value`, `string_agg`, `array_agg`, `median`, `percentile_cont`, `stddev`, `var` |
| windows | the aggregates, `row_number`, `rank`, `dense_rank`, `percent_rank`, `cume_dist`, `ntile`, `lag`, `lead`, `nth_value` |

SQLite's own syntax and functions also work, such as `GLOB`, `COLLATE NOCASE`, `iif`, `printf`,
`strftime`, `julianday`, `group_concat`, `json_extract` and `json_each`, but not `json_set`,
`json_insert` and `json_patch`. These functions see a time as text like `2026-12-18T15:59:40.084Z`.
Where the two dialects disagree, DataFusion's meaning applies.

## Fast queries

These queries do not read all invocations. Any other query scans its tables.

| purpose | form |
|---|---|
| find by key | `WHERE id = …` or `id IN (…)`; `WHERE service_name = … AND service_key = …` |
| unfinished invocations | a condition that excludes `status = 'completed'` |
| one object or workflow | `WHERE target_service_key = …` |
| by [label](repair.md#labels) | `WHERE label('order') = …`; `WHERE has_label_value(…)` for any name |
| count | `count`, `DISTINCT` and `GROUP BY` of *group columns*, with one of `min`, `max` and `first_value(id ORDER BY …)` of one *time* |
| list | `ORDER BY` a *time*, optionally then `id`, with a `LIMIT` of at most 100,000 |
| split work | `WHERE partition_key BETWEEN … AND …`; on `state` also `ORDER BY partition_key LIMIT …` |

A key may exist in any scope. On the tables of invocations, `state` and `sys_promise`, an index finds those scopes with
one read per partition. On other tables, add `scope = …` or `scope IS NULL` to a condition on `service_key` once scopes
are in use, or the query scans. `scope = …` alone reads only that scope.

The group columns are `status`, `target_service_name`, `target_handler_name`, `target_service_ty`,
`pinned_deployment_id` and `completion_result`. The times are `created_at`, `modified_at` and
`completed_at`. A count or list must have `sys_invocation` or `sys_invocation_status` as its only
table. Its `WHERE` may compare group columns and times with constants. A list may have other
conditions too, but reads rows until enough of them match. To get the next page, pass the last row:

    SELECT id, target, created_at FROM sys_invocation
    WHERE target_service_name = 'Cart'
      AND (created_at < '2031-01-05T10:00:00.250Z'
        OR (created_at = '2031-01-05T10:00:00.250Z' AND id > 'inv_1…'))
    ORDER BY created_at DESC, id LIMIT 50

Counts and lists read every running invocation, but not those that wait: scheduled, pending, suspended and paused ones.
The exception is an order by `completed_at`. Any other query skips those that its group columns and `created_at` exclude.

A count may also group by `target_service_key`, and use `first_value` without an order. It then takes time in proportion
to the index, and reads one completed invocation for each key. With over 100,000 keys it scans.

After an upgrade from a release without an index, and after an import, these queries scan until the leaders have indexed
the older rows, at up to 5,000 per second and partition.

Unlike in Restate, a query whose only table is `sys_invocation` can name `partition_key`.

## Consistency and limits

Rows are read in batches from each partition's leader, so a result is not a consistent snapshot.
An invocation that exists throughout a query appears exactly once, except that a scan may miss one that is being retried in place.
While the clocks of the nodes disagree, a scan may still show a result that one of them has expired.

| limit | when exceeded |
|---|---|
| 8 concurrent queries per node, or at least 4 with little `--memory` | status 429 |
| 64 MiB per result; 128 MiB of values held by aggregates such as `string_agg`; less with a `--memory` below 7 GiB | status 413 |
| 2 minutes per query | status 503 |
| 100 queries in a statement; 100 levels of nesting, of which a subquery takes five | SQL error |
| 1,000 bytes for the shorter of two strings in `LIKE`, `instr`, `replace`, `trim` and similar | SQL error |
| the years 0 to 9999 in a time that is printed or taken apart | SQL error |

This page is generated by `perdure sql --markdown`. `DESCRIBE` gives the order and types of a table's columns.
)";

// The earlier table that describes most columns of this one, or null.
const Table* described_by(const Table* table) {
  if (table == &sys_invocation_state || table == &sys_invocation_status) return &sys_invocation;
  return table == &sys_vqueue_entry_status ? &sys_vqueues : nullptr;
}

bool has_same_column(const Table& table, const Column& column) {
  return std::ranges::any_of(table.columns, [&column](const Column& own) {
    return own.name == column.name && own.type == column.type && own.sentence == column.sentence;
  });
}

std::string section_of(const Table& table) {
  const Table* const earlier = described_by(&table);
  std::string rows, repeated, unstored;
  for (const Column& column : table.columns) {
    const std::string name = "`" + std::string(column.name) + "`";
    if (!column.is_stored) {
      unstored += (unstored.empty() ? "" : ", ") + name;
    } else if (earlier != nullptr && has_same_column(*earlier, column)) {
      repeated += (repeated.empty() ? "" : ", ") + name;
    } else {
      rows += "| " + name + " | " + sql::name_of(sql::type_of_column(column.type)) + " | " +
              std::string(column.sentence) + " |\n";
    }
  }
  std::string text = "\n## " + std::string(table.name) + "\n\n" + std::string(table.sentence) +
                     "\n\n| column | type | description |\n|---|---|---|\n" + rows;
  if (earlier != nullptr) {
    const std::string name(earlier->name);
    text += "\nAs in [" + name + "](#" + name + "): " + repeated + ".\n";
  }
  if (!unstored.empty()) text += "\nNot stored, and always null: " + unstored + ".\n";
  return text;
}

}  // namespace

std::vector<const Table*> tables() {
  std::vector<const Table*> all = {&sys_invocation,
                                   &sys_invocation_state,
                                   &sys_invocation_status,
                                   &sys_journal,
                                   &sys_journal_events,
                                   &object_state,
                                   &sys_inbox,
                                   &sys_keyed_service_status,
                                   &sys_locks,
                                   &sys_promise,
                                   &sys_deployment,
                                   &sys_service,
                                   &sys_schedule,
                                   &sys_subscription,
                                   &sys_subscription_partition,
                                   &sys_traffic,
                                   &sys_state_expiry,
                                   &sys_rules,
                                   &sys_user_limits,
                                   &sys_cluster_limits,
                                   &sys_vqueues,
                                   &sys_vqueue_meta,
                                   &sys_vqueue_entry_status,
                                   &sys_scheduler,
                                   &partition_state,
                                   &information_schema_tables,
                                   &information_schema_columns};
  return all;
}

std::string tables_as_markdown() {
  std::string page(introduction);
  for (const Table* table : tables()) page += section_of(*table);
  return page;
}

// --- values -------------------------------------------------------------------------------------

std::size_t size_of(const Value& value) {
  if (const auto* text = std::get_if<std::string>(&value)) return text->size() + sizeof value;
  if (const auto* blob = std::get_if<Blob>(&value)) return blob->bytes.size() + sizeof value;
  return sizeof value;
}

Value text_or_null(std::string text) { return text.empty() ? Value() : Value(std::move(text)); }

Value service_type(wire::ServiceType type) {
  switch (type) {
    case wire::ServiceType::service: return "service";
    case wire::ServiceType::virtual_object: return "virtual_object";
    case wire::ServiceType::workflow: return "workflow";
  }
  return {};
}

Value time_or_null(std::optional<WallTime> time) {
  if (!time || *time == WallTime()) return {};
  return wire::instant_text(std::clamp(*time, WallTime(), wire::instant_text_max), 3, "Z");
}

Value span_value(std::chrono::milliseconds span) {
  const auto count = span.count();
  std::string text = "PT" + std::to_string(count / 1000);
  if (count % 1000 != 0) text += "." + std::to_string(1000 + count % 1000).substr(1);
  return text + "S";
}

Value key_value(std::uint64_t key) { return static_cast<std::int64_t>(key); }

Value utf8_or_null(const std::string& bytes) {
  return wire::utf8_prefix(bytes) == bytes.size() ? Value(bytes) : Value();
}

}  // namespace perdure::query
