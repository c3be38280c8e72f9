// Fuzzes the rewriter that translates a client's SQL into SQLite's dialect.
//
// The rewriter either refuses the input with a reason, or returns exactly one statement. Its
// output must not contain an unclosed quote, a comment or a semicolon, because SQLite would then
// read a different statement from the one that the rewriter checked.
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "engine/base/check.h"
#include "engine/query/dialect.h"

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

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* bytes, std::size_t size) {
  const auto statement = perdure::query::in_sqlite({reinterpret_cast<const char*>(bytes), size});
  if (statement) {
    check_is_one_statement(statement->sql);
  } else {
    CHECK(statement.error().code == perdure::Code::invalid);
    CHECK(!statement.error().detail.empty());
  }
  return 0;
}
