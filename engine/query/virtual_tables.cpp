#include "engine/query/virtual_tables.h"

#include <sqlite3.h>

#include <algorithm>
#include <utility>

#include "engine/query/flow_tables.h"
#include "engine/query/labels.h"
#include "engine/query/permitted_rows.h"
#include "engine/query/routines.h"
#include "engine/query/scopes.h"

namespace perdure::query {
namespace {

struct Module {
  const Table& table;
  Session& session;
  const ScanPlan* plan = nullptr;
};

struct VirtualTable : sqlite3_vtab {
  explicit VirtualTable(const Module& of) : sqlite3_vtab{}, module(of) {}
  const Module module;
};

struct VirtualCursor : sqlite3_vtab_cursor {
  VirtualCursor() : sqlite3_vtab_cursor{} {}
  std::unique_ptr<Cursor> rows;
  bool ended = false;
};

// --- what a table looks like ---

// Text columns get SQLite's text affinity (sqlite.org/datatype3.html, 3.1). It matters only when
// they are compared with the result of one of SQLite's own functions.
std::string_view declared(Type type) { return type == Type::text ? "TEXT" : "BLOB"; }

// SQLite takes the columns of a primary key for NOT NULL. So a key names this hidden last column
// instead of `scope`, and it is empty where `scope` is null.
constexpr std::string_view scope_in_key = "scope_or_empty";

bool is_scope_in_key(const Module& module, std::size_t position) {
  return position == module.table.columns.size() + (module.plan != nullptr ? 1 : 0) &&
         module.table.key.contains(scope_in_key);
}

int connect(sqlite3* connection, void* context, int, const char* const*, sqlite3_vtab** made,
            char**) {
  const auto& module = *static_cast<const Module*>(context);
  std::string sql = "CREATE TABLE t (";
  for (const Column& column : module.table.columns) {
    if (!sql.ends_with('(')) sql += ", ";
    sql.append("\"").append(column.name).append("\" ").append(declared(column.type));
  }
  if (module.plan != nullptr) {
    if (&module.table == &sys_invocation) sql += ", partition_key BLOB";
    sql.append(", ").append(weight_column).append(" BLOB");
  }
  if (module.table.key.contains(scope_in_key))
    sql.append(", ").append(scope_in_key).append(" HIDDEN");
  // For OR and outer joins SQLite must know a row again in another scan.
  sql.append(", PRIMARY KEY (").append(module.table.key).append(")) WITHOUT ROWID");
  const int declared_it = ::sqlite3_declare_vtab(connection, sql.c_str());
  if (declared_it != SQLITE_OK) return declared_it;
  *made = new VirtualTable(module);
  return SQLITE_OK;
}

int disconnect(sqlite3_vtab* table) {
  delete static_cast<VirtualTable*>(table);
  return SQLITE_OK;
}

// --- which rows are wanted ---

enum Plan : int { all = 0, by_id = 1, by_object = 2, by_unscoped_object = 3 };

// The equality with a value on that column; -1: there is none.
int equality_with(sqlite3_index_info& asked, const Table& table, std::string_view column,
                  int op = SQLITE_INDEX_CONSTRAINT_EQ) {
  for (int i = 0; i < asked.nConstraint; ++i) {
    const auto& constraint = asked.aConstraint[i];
    if (!constraint.usable || constraint.op != op) continue;
    if (constraint.iColumn < 0 || std::cmp_greater_equal(constraint.iColumn, table.columns.size()))
      continue;
    // A lookup by key would miss the rows that are equal only under another collation.
    if (::sqlite3_stricmp(::sqlite3_vtab_collation(&asked, i), "BINARY") != 0) continue;
    if (table.columns[static_cast<std::size_t>(constraint.iColumn)].name == column) return i;
  }
  return -1;
}

int best_index(sqlite3_vtab* of, sqlite3_index_info* asked) {
  const Table& table = static_cast<VirtualTable*>(of)->module.table;
  asked->idxNum = all;
  asked->estimatedCost = 1e6;
  asked->estimatedRows = 100'000;
  // These plans rely on being the only pass over the table.
  const ScanPlan* planned = static_cast<VirtualTable*>(of)->module.plan;
  if (planned != nullptr && (planned->mode != ScanPlan::Mode::filtered || planned->rows_max)) {
    return SQLITE_OK;
  }
  const auto found_by = [asked](Plan plan, std::initializer_list<int> equalities) {
    int argument = 0;
    for (const int i : equalities) asked->aConstraintUsage[i].argvIndex = ++argument;
    asked->idxNum = plan;
    asked->estimatedCost = 10;
    asked->estimatedRows = 10;
    return SQLITE_OK;
  };
  const int id = equality_with(*asked, table, "id");
  // SQLite would look up the ids of a list one after the other, and the cursor does it in parallel.
  const bool has_ids = planned != nullptr && planned->ids().has_value();
  if (has_ids && (id < 0 || ::sqlite3_vtab_in(asked, id, -1) != 0)) return found_by(all, {});
  if (const int entry = equality_with(*asked, table, "entry_id"); entry >= 0) {
    return found_by(by_id, {entry});
  }
  const bool names_queue = &table == &sys_vqueue_entry_status;
  if (const int by = names_queue ? equality_with(*asked, table, "vqueue_id") : id; by >= 0) {
    found_by(by_id, {by});
    // Such a lookup reads a whole queue for one row, so a join should start from this table.
    if (&table == &sys_vqueue_meta || &table == &sys_scheduler) asked->estimatedCost = 1e5;
    return SQLITE_OK;
  }
  const int service = equality_with(*asked, table, "service_name");
  const int key = equality_with(*asked, table, "service_key");
  if (service < 0 || key < 0) return SQLITE_OK;
  if (equality_with(*asked, table, "scope", SQLITE_INDEX_CONSTRAINT_ISNULL) >= 0) {
    return found_by(by_unscoped_object, {service, key});
  }
  const int scope = std::max(equality_with(*asked, table, "scope"),
                             equality_with(*asked, table, "scope", SQLITE_INDEX_CONSTRAINT_IS));
  return scope < 0 ? found_by(by_object, {service, key})
                   : found_by(by_object, {service, key, scope});
}

std::string text_of(sqlite3_value* value) {
  const auto* text = reinterpret_cast<const char*>(::sqlite3_value_text(value));
  return text ? std::string(text, static_cast<std::size_t>(::sqlite3_value_bytes(value))) : "";
}

// --- reading ---

int open(sqlite3_vtab*, sqlite3_vtab_cursor** made) {
  *made = new VirtualCursor;
  return SQLITE_OK;
}
int close(sqlite3_vtab_cursor* cursor) {
  delete static_cast<VirtualCursor*>(cursor);
  return SQLITE_OK;
}

int next(sqlite3_vtab_cursor* of) {
  auto& cursor = *static_cast<VirtualCursor*>(of);
  Session& session = static_cast<VirtualTable*>(of->pVtab)->module.session;
  if (session.given_bytes >= bytes_of_a_turn && !give_way(session)) return SQLITE_ABORT;
  Result<bool> found = false;
  if (!below_sqlite(session, [&] { found = cursor.rows->next(); })) return SQLITE_ABORT;
  if (!found) {
    session.error = found.error();
    return SQLITE_ABORT;
  }
  cursor.ended = !*found;
  return SQLITE_OK;
}

int filter(sqlite3_vtab_cursor* of, int plan, const char*, int count, sqlite3_value** values) {
  auto& cursor = *static_cast<VirtualCursor*>(of);
  const Module& module = static_cast<VirtualTable*>(of->pVtab)->module;
  Wanted wanted{.plan = module.plan};
  if (plan == by_id) wanted.id = text_of(values[0]);
  if (plan == by_unscoped_object) wanted.scope = "";
  if (plan == by_object || plan == by_unscoped_object) {
    wanted.service = text_of(values[0]);
    wanted.service_key = text_of(values[1]);
    if (count > 2) wanted.scope = text_of(values[2]);
  }
  Result<void> learned;
  if (!below_sqlite(module.session, [&] {
        learned = learn_scopes(module.session.reading, wanted);
        if (learned) learned = learn_labelled_ids(module.session.reading, wanted);
      }))
    return SQLITE_ABORT;
  if (!learned) {
    module.session.error = learned.error();
    return SQLITE_ABORT;
  }
  auto opened = open_permitted(module.table, module.session.reading, wanted);
  if (!opened) {
    module.session.error = opened.error();
    return SQLITE_ABORT;
  }
  cursor.rows = *std::move(opened);
  return next(of);
}

int at_end(sqlite3_vtab_cursor* cursor) { return static_cast<VirtualCursor*>(cursor)->ended; }

int column(sqlite3_vtab_cursor* of, sqlite3_context* to, int index) {
  const Module& module = static_cast<VirtualTable*>(of->pVtab)->module;
  const auto position = static_cast<std::size_t>(index);
  const Cursor& rows = *static_cast<VirtualCursor*>(of)->rows;
  const std::span<const Column> columns = module.table.columns;
  if (is_scope_in_key(module, position)) {
    const auto scope = std::ranges::find(columns, "scope", &Column::name);
    const Value value = rows.value(static_cast<std::size_t>(scope - columns.begin()));
    set_result(to, std::holds_alternative<std::string>(value) ? value : Value(std::string()));
    return SQLITE_OK;
  }
  const bool is_weight = position == columns.size() + (&module.table == &sys_invocation ? 1 : 0);
  const Value value =
      is_weight ? Value(static_cast<std::int64_t>(rows.weight()))
                : sql::encode_cell(rows.value(position),
                                   position < columns.size() ? columns[position].type : Type::key);
  module.session.given_bytes += size_of(value);
  set_result(to, value);
  return SQLITE_OK;
}

constexpr sqlite3_module module_of_ours = {
    .iVersion = 0,
    .xCreate = nullptr,  // it is there without CREATE
    .xConnect = connect,
    .xBestIndex = best_index,
    .xDisconnect = disconnect,
    .xDestroy = disconnect,
    .xOpen = open,
    .xClose = close,
    .xFilter = filter,
    .xNext = next,
    .xEof = at_end,
    .xColumn = column,
};

void now(sqlite3_context* context, int, sqlite3_value**) {
  const auto* session = static_cast<const Session*>(::sqlite3_user_data(context));
  set_result(context, time_or_null(session->reading.now));
}

}  // namespace

bool give_way(Session& session) {
  session.given_bytes = 0;
  if (!below_sqlite(session, [&] { session.fibers.yield(); })) return false;
  if (session.running.cancelled())
    session.error = Error{Code::cancelled, "the query was cancelled"};
  if (session.fibers.now() >= session.reading.deadline) {
    session.error = Error{Code::timed_out, "the query exceeded its time limit"};
  }
  return !session.error;
}

void add_tables(sqlite3* connection, Session& session) {
  for (const Table* table : tables()) {
    auto* const module = new Module{.table = *table, .session = session};
    ::sqlite3_create_module_v2(connection, std::string(table->name).c_str(), &module_of_ours,
                               module, [](void* ours) { delete static_cast<Module*>(ours); });
  }
}

void add_planned_tables(sqlite3* connection, Session& session, std::span<const ScanPlan> plans) {
  for (std::size_t i = 0; i < plans.size(); ++i) {
    auto* const module =
        new Module{.table = *plans[i].table, .session = session, .plan = &plans[i]};
    ::sqlite3_create_module_v2(connection, planned_table_name(i).c_str(), &module_of_ours, module,
                               [](void* ours) { delete static_cast<Module*>(ours); });
  }
}

void add_functions(sqlite3* connection, const Session& session) {
  ::sqlite3_create_function_v2(connection, "now", 0, SQLITE_UTF8, const_cast<Session*>(&session),
                               now, nullptr, nullptr, nullptr);
}

}  // namespace perdure::query
