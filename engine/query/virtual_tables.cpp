#include "engine/query/virtual_tables.h"

#include <sqlite3.h>

#include "engine/base/match.h"

namespace perdure::query {
namespace {

struct Module {
  const Table& table;
  Session& session;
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

// The affinity of a column follows from these words (sqlite.org/datatype3.html, 3.1).
std::string_view declared(Type type) {
  switch (type) {
    case Type::text: return "TEXT";
    case Type::number: return "INT";
    case Type::key: return "INT KEY";
    case Type::truth: return "INT TRUTH";
    case Type::time: return "TEXT TIME";
    case Type::span: return "TEXT SPAN";
    case Type::bytes: return "BLOB";
    case Type::list: return "TEXT LIST";
  }
  return "";
}

int connect(sqlite3* connection, void* context, int, const char* const*, sqlite3_vtab** made,
            char**) {
  const auto& module = *static_cast<const Module*>(context);
  std::string sql = "CREATE TABLE t (";
  for (const Column& column : module.table.columns) {
    if (!sql.ends_with('(')) sql += ", ";
    sql.append("\"").append(column.name).append("\" ").append(declared(column.type));
  }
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

enum Plan : int { all = 0, by_id = 1, by_object = 2 };

// The equality with a value on that column; -1: there is none.
int equality_with(const sqlite3_index_info& asked, const Table& table, std::string_view column) {
  for (int i = 0; i < asked.nConstraint; ++i) {
    const auto& constraint = asked.aConstraint[i];
    if (!constraint.usable || constraint.op != SQLITE_INDEX_CONSTRAINT_EQ) continue;
    if (constraint.iColumn < 0) continue;
    if (table.columns[static_cast<std::size_t>(constraint.iColumn)].name == column) return i;
  }
  return -1;
}

int best_index(sqlite3_vtab* of, sqlite3_index_info* asked) {
  const Table& table = static_cast<VirtualTable*>(of)->module.table;
  asked->idxNum = all;
  asked->estimatedCost = 1e6;
  asked->estimatedRows = 100'000;
  const auto found_by = [asked](Plan plan, std::initializer_list<int> equalities) {
    int argument = 0;
    for (const int i : equalities) asked->aConstraintUsage[i].argvIndex = ++argument;
    asked->idxNum = plan;
    asked->estimatedCost = 10;
    asked->estimatedRows = 10;
    return SQLITE_OK;
  };
  if (const int id = equality_with(*asked, table, "id"); id >= 0) return found_by(by_id, {id});
  const int service = equality_with(*asked, table, "service_name");
  const int key = equality_with(*asked, table, "service_key");
  if (service >= 0 && key >= 0) return found_by(by_object, {service, key});
  return SQLITE_OK;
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

int filter(sqlite3_vtab_cursor* of, int plan, const char*, int, sqlite3_value** values) {
  auto& cursor = *static_cast<VirtualCursor*>(of);
  const Module& module = static_cast<VirtualTable*>(of->pVtab)->module;
  Wanted wanted;
  if (plan == by_id) wanted.id = text_of(values[0]);
  if (plan == by_object) {
    wanted.service = text_of(values[0]);
    wanted.service_key = text_of(values[1]);
  }
  cursor.rows = module.table.open(module.session.reading, wanted);
  return next(of);
}

int at_end(sqlite3_vtab_cursor* cursor) { return static_cast<VirtualCursor*>(cursor)->ended; }

void give(sqlite3_context* to, const Value& value) {
  match(
      value, [to](const std::monostate&) { ::sqlite3_result_null(to); },
      [to](std::int64_t number) { ::sqlite3_result_int64(to, number); },
      [to](double number) { ::sqlite3_result_double(to, number); },
      [to](const std::string& text) {
        ::sqlite3_result_text64(to, text.data(), text.size(), SQLITE_TRANSIENT, SQLITE_UTF8);
      },
      [to](const Blob& blob) {
        ::sqlite3_result_blob64(to, blob.bytes.data(), blob.bytes.size(), SQLITE_TRANSIENT);
      });
}

int column(sqlite3_vtab_cursor* of, sqlite3_context* to, int index) {
  const Value value = static_cast<VirtualCursor*>(of)->rows->value(static_cast<std::size_t>(index));
  static_cast<VirtualTable*>(of->pVtab)->module.session.given_bytes += size_of(value);
  give(to, value);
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

// --- functions ---

void now(sqlite3_context* context, int, sqlite3_value**) {
  const auto* session = static_cast<const Session*>(::sqlite3_user_data(context));
  give(context, time_or_null(session->reading.now));
}

// first_by(value, key, direction): the value with the least key, or with the greatest.
struct FirstBy {
  sqlite3_value *value, *key;  // ours; null: none yet
};

// Nulls come last, whichever way one goes.
bool comes_before(sqlite3_value* one, sqlite3_value* other, int direction) {
  const int type = ::sqlite3_value_type(one), other_type = ::sqlite3_value_type(other);
  if (type == SQLITE_NULL || other_type == SQLITE_NULL) return type != SQLITE_NULL;
  if (type == SQLITE_TEXT && other_type == SQLITE_TEXT) {
    return text_of(one).compare(text_of(other)) * direction < 0;
  }
  return (::sqlite3_value_double(one) - ::sqlite3_value_double(other)) * direction < 0;
}

void take_first(sqlite3_context* context, int, sqlite3_value** values) {
  auto* const first = static_cast<FirstBy*>(::sqlite3_aggregate_context(context, sizeof(FirstBy)));
  if (first == nullptr) return ::sqlite3_result_error_nomem(context);
  if (first->key && !comes_before(values[1], first->key, ::sqlite3_value_int(values[2]))) return;
  ::sqlite3_value_free(first->value);
  ::sqlite3_value_free(first->key);
  *first = {.value = ::sqlite3_value_dup(values[0]), .key = ::sqlite3_value_dup(values[1])};
  if (!first->value || !first->key) ::sqlite3_result_error_nomem(context);
}

void give_first(sqlite3_context* context) {
  auto* const first = static_cast<FirstBy*>(::sqlite3_aggregate_context(context, 0));
  if (first == nullptr) return;
  if (first->value) ::sqlite3_result_value(context, first->value);
  ::sqlite3_value_free(first->value);
  ::sqlite3_value_free(first->key);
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

void add_functions(sqlite3* connection, const Session& session) {
  void* const context = const_cast<Session*>(&session);
  const auto add = [&](const char* name, int arguments, auto call, auto step, auto last) {
    ::sqlite3_create_function_v2(connection, name, arguments, SQLITE_UTF8, context, call, step,
                                 last, nullptr);
  };
  add("now", 0, now, nullptr, nullptr);
  add("first_by", 3, nullptr, take_first, give_first);
}

}  // namespace perdure::query
