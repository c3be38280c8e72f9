#include "engine/query/queries.h"

#include <sqlite3.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "engine/io/admission.h"
#include "engine/query/answer.h"
#include "engine/query/routines.h"
#include "engine/query/sql/refusal.h"
#include "engine/query/translation.h"
#include "engine/query/virtual_tables.h"

namespace perdure::query {
namespace {

constexpr int steps_of_a_look = 20;  // of SQLite's machine: less than 1 µs
// What a query may add to SQLite's heap before it runs, while nobody else does: some 100 ms.  A
// short text is enough for any amount, since SQLite copies what is named twice, and what that names
// twice.
constexpr std::int64_t prepare_bytes_max = 8 << 20;

struct Close {
  void operator()(sqlite3* connection) const { ::sqlite3_close_v2(connection); }
  void operator()(sqlite3_stmt* statement) const { ::sqlite3_finalize(statement); }
};
using Connection = std::unique_ptr<sqlite3, Close>;
using Prepared = std::unique_ptr<sqlite3_stmt, Close>;

// Of the process, of whose shards only one answers SQL.
void limit_heap(std::int64_t bytes) {
  ::sqlite3_hard_heap_limit64(bytes);
  ::sqlite3_soft_heap_limit64(bytes);  // it went down with the other, and does not rise with it
}

// For these SQLite calls itself for each step of a path, or of a patch, on our small stack.
int authorize(void*, int action, const char*, const char* name, const char*, const char*) {
  if (action != SQLITE_FUNCTION) return SQLITE_OK;
  const std::string_view function = name;
  const bool is_deep =
      function.starts_with("json") &&
      (function.ends_with("_set") || function.ends_with("_insert") || function.ends_with("_patch"));
  return is_deep ? SQLITE_DENY : SQLITE_OK;
}

// A step takes as long as the value that it makes is large, up to what SQLite holds.
int look_at_turn(void* of) {
  auto& session = *static_cast<Session*>(of);
  const auto held = static_cast<std::size_t>(::sqlite3_memory_used());
  session.given_bytes += bytes_of_a_turn / 100 + held / 16;
  return session.given_bytes >= bytes_of_a_turn && !give_way(session);
}

Connection connect(Session& session, std::size_t bytes_max) {
  sqlite3* raw = nullptr;
  const int flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_MEMORY | SQLITE_OPEN_NOMUTEX;
  const int opened = ::sqlite3_open_v2(":memory:", &raw, flags, nullptr);
  Connection connection(raw);
  CHECK(opened == SQLITE_OK);
  ::sqlite3_limit(raw, SQLITE_LIMIT_EXPR_DEPTH, 100);  // our stacks are small
  ::sqlite3_limit(raw, SQLITE_LIMIT_ATTACHED, 0);
  ::sqlite3_limit(raw, SQLITE_LIMIT_LENGTH, static_cast<int>(bytes_max));  // of one value
  // Temporary rows go to files: in memory SQLite would sort all of them in one step, without end.
  ::sqlite3_exec(raw, "PRAGMA temp_store = FILE", nullptr, nullptr, nullptr);
  ::sqlite3_set_authorizer(raw, authorize, nullptr);
  add_tables(raw, session);
  add_functions(raw, session);
  add_text_functions(raw, session);
  return connection;
}

Answer heading(const Translation& statement) {
  Answer answer;
  for (const Translation::Selected& column : statement.columns) {
    answer.columns.push_back({.name = column.name, .data_type = column.type});
  }
  return answer;
}

Error last_error(sqlite3* connection) {
  const int code = ::sqlite3_errcode(connection);
  if (code == SQLITE_NOMEM) return {Code::full, "the statement needs too much memory"};
  if (std::string_view(::sqlite3_errmsg(connection)) == "parser stack overflow") {
    return {Code::invalid,
            "the statement is nested too deeply for SQLite; move parts of it into WITH"};
  }
  return {code == SQLITE_TOOBIG ? Code::full : Code::invalid,
          std::string("SQL error: ") + ::sqlite3_errmsg(connection)};
}

Result<Prepared> prepare(sqlite3* connection, const std::string& sql) {
  sqlite3_stmt* raw = nullptr;
  const int prepared =
      ::sqlite3_prepare_v2(connection, sql.data(), static_cast<int>(sql.size()), &raw, nullptr);
  Prepared statement(raw);
  if (prepared != SQLITE_OK) return std::unexpected(last_error(connection));
  if (!::sqlite3_stmt_readonly(raw))
    return fail(Code::invalid, "only SELECT statements are supported");
  return statement;
}

Result<Answer> rows_of(sqlite3_stmt* raw, const Translation& told, std::size_t bytes_max,
                       Session& session) {
  sqlite3* const connection = ::sqlite3_db_handle(raw);
  ::sqlite3_progress_handler(connection, steps_of_a_look, look_at_turn, &session);
  Answer answer = heading(told);
  std::size_t bytes = 0;
  int stepped = ::sqlite3_step(raw);
  for (; stepped == SQLITE_ROW; stepped = ::sqlite3_step(raw)) {
    std::vector<Value>& row = answer.rows.emplace_back();
    for (std::size_t i = 0; i < answer.columns.size(); ++i) {
      row.push_back(value_from_sqlite(::sqlite3_column_value(raw, static_cast<int>(i))));
      bytes += size_of(row.back());
      if (bytes <= bytes_max) continue;
      return fail(Code::full, "the result is larger than " + std::to_string(bytes_max >> 20) +
                                  " MiB; select fewer columns or add a LIMIT");
    }
  }
  if (stepped == SQLITE_DONE) return answer;
  return std::unexpected(session.error ? *session.error : last_error(connection));
}

Result<Answer> execute(std::string_view sql, Planning planning, const Reading& reading,
                       const Options& options) {
  const std::size_t bytes_max = options.answer_bytes_max;
  TRY(statement, translate(sql, reading.now, planning));
  Session session{.reading = reading, .fibers = *reading.fibers, .running = *reading.running};
  Result<Answer> found;
  {
    limit_heap(::sqlite3_memory_used() + prepare_bytes_max);
    const Connection connection = connect(session, bytes_max);
    add_routines(connection.get(), session, statement.routines);
    add_planned_tables(connection.get(), session, statement.scans);
    const Result<Prepared> prepared = prepare(connection.get(), statement.sql);
    limit_heap(static_cast<std::int64_t>(options.heap_bytes_max));
    if (!prepared) return std::unexpected(prepared.error());
    found = rows_of(prepared->get(), statement, bytes_max, session);
  }
  if (session.unwinding) std::rethrow_exception(session.unwinding);
  return found;
}

}  // namespace

Result<std::string> Queries::answer(std::string_view sql, Format format, Instant deadline,
                                    const io::Group& running, authz::Caller caller) {
  Known known;
  const Reading reading{.source = source_,
                        .now = clock_.wall(),
                        .deadline = deadline,
                        .known = known,
                        .fibers = &fibers_,
                        .running = &running,
                        .caller = caller};
  Result<Answer> found =
      execute(sql, options_.plans_scans ? Planning::with_index : Planning::none, reading, options_);
  if (!found && known.has_summarized_live && std::exchange(known.needs_scan, false)) {
    known.may_summarize_live = false;
    found = execute(sql, Planning::with_index, reading, options_);
  }
  if (!found && known.needs_scan) found = execute(sql, Planning::without_index, reading, options_);
  if (!found) return std::unexpected(found.error());
  try {
    return format == Format::json ? as_json(*found) : as_arrow(*found);
  } catch (const sql::Refusal& refusal) {  // A time may have no text.
    return fail(Code::invalid, "SQL error: " + refusal.reason);
  }
}

Result<std::string> Queries::run(std::string_view sql, Format format, Instant deadline) {
  return run(sql, format, deadline, authz::Caller(nullptr));
}

Result<std::string> Queries::run(std::string_view sql, Format format, Instant deadline,
                                 authz::Caller caller) {
  if (sql.size() > options_.text_bytes_max)
    return fail(Code::invalid, "the statement is longer than " +
                                   std::to_string(options_.text_bytes_max) + " bytes");
  if (running_ >= options_.running_max)
    return fail(Code::retry_later, "too many queries are running; retry later");
  const io::Counted counted(running_.value());
  std::optional<Result<std::string>> done;
  io::Event ended(fibers_);
  io::Group fiber(fibers_);
  fiber.start(
      "query",
      [&] {
        done = answer(sql, format, deadline, fiber, caller);
        ended.notify_all();
      },
      io::Stack::large);
  while (!done) {
    if (!ended.wait()) break;  // who asked is gone
  }
  fiber.stop();
  return done ? std::move(*done) : fail(Code::cancelled, "the query was cancelled");
}

}  // namespace perdure::query
