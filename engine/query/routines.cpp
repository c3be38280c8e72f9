#include "engine/query/routines.h"

#include <sqlite3.h>

#include <algorithm>

#include "engine/base/match.h"
#include "engine/query/sql/refusal.h"
#include "engine/wire/json.h"

namespace perdure::query {
namespace {

// The aggregates of one query may hold half as much as SQLite's heap.
std::size_t accumulated_bytes_max() {
  return static_cast<std::size_t>(::sqlite3_hard_heap_limit64(-1)) / 2;
}

struct Registered {
  Session& session;
  const sql::Routine& routine;
};

// Runs `work` for a call from SQLite, through which no exception may pass. Then it lets other
// fibers run if the query has used up its turn.
template <class Work>
void guarded(sqlite3_context* context, bool may_yield, Work work) {
  const auto& [session, routine] = *static_cast<const Registered*>(::sqlite3_user_data(context));
  try {
    work(session, routine);
    if (!may_yield || session.given_bytes < bytes_of_a_turn || give_way(session)) return;
  } catch (const sql::Refusal& refusal) {
    if (!session.error) {
      session.error = Error{Code::invalid, wire::utf8_text("SQL error: " + refusal.reason)};
    }
  }
  ::sqlite3_result_error_code(context, SQLITE_ABORT);
}

std::vector<sql::Datum> arguments_of(Session& session, const sql::Routine& routine,
                                     sqlite3_value** values) {
  std::vector<sql::Datum> arguments;
  arguments.reserve(routine.parameters.size());
  for (const sql::DataType& type : routine.parameters) {
    arguments.push_back(sql::decode(value_from_sqlite(values[arguments.size()]), type));
    session.given_bytes += sizeof(sql::Datum) + arguments.back().text.size();
  }
  if (routine.traits.searches_text && arguments.size() > 1) {
    session.given_bytes += arguments[0].text.size() * arguments[1].text.size();
  }
  return arguments;
}

void call_scalar(sqlite3_context* context, int, sqlite3_value** values) {
  guarded(context, true, [&](Session& session, const sql::Routine& routine) {
    sql::Datum result = sql::evaluate(routine, arguments_of(session, routine, values));
    session.given_bytes += result.text.size();
    set_result(context, sql::encode(std::move(result), routine.result));
  });
}

// SQLite keeps a pointer to the accumulator of each group, and finish_aggregate deletes it.
sql::Accumulator*& accumulator_of(sqlite3_context* context, const sql::Routine& routine) {
  void* const slot = ::sqlite3_aggregate_context(context, sizeof(void*));
  if (slot == nullptr) sql::refuse("the statement needs too much memory");
  auto& accumulator = *static_cast<sql::Accumulator**>(slot);
  if (accumulator == nullptr) accumulator = routine.start().release();
  return accumulator;
}

template <void (sql::Accumulator::*change)(sql::Arguments)>
void change_aggregate(sqlite3_context* context, int, sqlite3_value** values) {
  guarded(context, true, [&](Session& session, const sql::Routine& routine) {
    sql::Accumulator& accumulator = *accumulator_of(context, routine);
    const std::size_t before = accumulator.bytes();
    (accumulator.*change)(arguments_of(session, routine, values));
    session.accumulated_bytes += accumulator.bytes() - before;
    if (accumulator.bytes() > before && session.accumulated_bytes > accumulated_bytes_max()) {
      session.error = Error{Code::full, "the aggregates of the query hold more than " +
                                            std::to_string(accumulated_bytes_max() >> 20) + " MiB"};
      sql::refuse(session.error->detail);
    }
  });
}

void read_aggregate(sqlite3_context* context) {
  guarded(context, true, [&](Session& session, const sql::Routine& routine) {
    sql::Accumulator& accumulator = *accumulator_of(context, routine);
    session.given_bytes += accumulator.bytes();
    set_result(context, sql::encode(accumulator.result(), routine.result));
  });
}

// SQLite also calls this when it abandons a statement, possibly while the fiber unwinds.
void finish_aggregate(sqlite3_context* context) {
  guarded(context, false, [&](Session& session, const sql::Routine& routine) {
    const std::unique_ptr<sql::Accumulator> accumulator(accumulator_of(context, routine));
    session.accumulated_bytes -= accumulator->bytes();
    if (!session.error) set_result(context, sql::encode(accumulator->result(), routine.result));
  });
}

}  // namespace

void add_routines(sqlite3* connection, Session& session, std::span<const sql::Routine> routines) {
  constexpr int flags = SQLITE_UTF8 | SQLITE_DETERMINISTIC;
  const auto forget = [](void* registered) { delete static_cast<Registered*>(registered); };
  for (const sql::Routine& routine : routines) {
    const auto count = static_cast<int>(routine.parameters.size());
    auto* const registered = new Registered{.session = session, .routine = routine};
    if (routine.body) {
      ::sqlite3_create_function_v2(connection, routine.name.c_str(), count, flags, registered,
                                   call_scalar, nullptr, nullptr, forget);
    } else {
      ::sqlite3_create_window_function(connection, routine.name.c_str(), count, flags, registered,
                                       change_aggregate<&sql::Accumulator::add>, finish_aggregate,
                                       read_aggregate, change_aggregate<&sql::Accumulator::remove>,
                                       forget);
    }
  }
}

Value value_from_sqlite(sqlite3_value* value) {
  const auto bytes = [&](const void* data) {
    const auto size = static_cast<std::size_t>(::sqlite3_value_bytes(value));
    return data != nullptr ? std::string(static_cast<const char*>(data), size) : std::string();
  };
  switch (::sqlite3_value_type(value)) {
    case SQLITE_INTEGER: return ::sqlite3_value_int64(value);
    case SQLITE_FLOAT: return ::sqlite3_value_double(value);
    case SQLITE_TEXT: return bytes(::sqlite3_value_text(value));
    case SQLITE_BLOB: return Blob(bytes(::sqlite3_value_blob(value)));
    default: return {};
  }
}

void set_result(sqlite3_context* context, const Value& value) {
  match(
      value, [&](const std::monostate&) { ::sqlite3_result_null(context); },
      [&](std::int64_t number) { ::sqlite3_result_int64(context, number); },
      [&](double number) { ::sqlite3_result_double(context, number); },
      [&](const std::string& text) {
        ::sqlite3_result_text64(context, text.data(), text.size(), SQLITE_TRANSIENT, SQLITE_UTF8);
      },
      [&](const Blob& blob) {
        ::sqlite3_result_blob64(context, blob.bytes.data(), blob.bytes.size(), SQLITE_TRANSIENT);
      });
}

}  // namespace perdure::query
