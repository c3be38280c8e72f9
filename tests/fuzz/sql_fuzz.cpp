// Fuzzes the translator and the older rewriter, which turn a client's SQL into SQLite's dialect.
//
// Each either refuses the input with a reason, or returns exactly one statement. Its
// output must not contain an unclosed quote, a comment or a semicolon, because SQLite would then
// read a different statement from the one that was checked.
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "compat/query/dialect.h"
#include "engine/base/check.h"
#include "engine/query/translation.h"

namespace {

void check_is_one_statement(std::string_view sql) {
  CHECK(!sql.empty());
  while (!sql.empty()) {
    std::size_t length = 1;
    if (std::string_view("'\"`").contains(sql.front())) {
      const std::size_t closing_quote = sql.find(sql.front(), 1);
      CHECK(closing_quote != std::string_view::npos);
      length = closing_quote + 1;
    }
    CHECK(!sql.starts_with(';'));
    CHECK(!sql.starts_with("--"));
    CHECK(!sql.starts_with("/*"));
    sql.remove_prefix(length);
  }
}

void check_result(const auto& statement) {
  if (statement) {
    check_is_one_statement(statement->sql);
  } else {
    CHECK(statement.error().code == perdure::Code::invalid);
    CHECK(!statement.error().detail.empty());
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* bytes, std::size_t size) {
  const std::string_view sql(reinterpret_cast<const char*>(bytes), size);
  check_result(perdure::query::translate(sql, perdure::WallTime()));
  check_result(perdure::query::in_sqlite(sql));
  return 0;
}
