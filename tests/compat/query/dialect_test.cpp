#include "compat/query/dialect.h"

#include <gtest/gtest.h>

namespace perdure::query {
namespace {

// One blank between tokens, as it comes.
std::string sqlite(std::string_view sql) {
  auto statement = in_sqlite(sql);
  if (!statement) return "error: " + statement.error().detail;
  if (statement->sql.ends_with(' ')) statement->sql.pop_back();
  return statement->sql;
}

TEST(Dialect, LeavesAloneWhatBothKnow) {
  EXPECT_EQ(sqlite("SELECT id FROM state -- all\n WHERE key == 'a''b' ;"),
            "SELECT id FROM state WHERE key == 'a''b'");
  EXPECT_EQ(sqlite("SELECT x'01ff', x FROM t"), "SELECT x'01ff' , x FROM t");
  EXPECT_EQ(sqlite("select first_value(id) over (order by n) from t"),
            "select first_value ( id ) over ( order by n ) from t");
}

TEST(Dialect, SaysItInSqlitesWords) {
  EXPECT_EQ(sqlite("SELECT FIRST_VALUE(id ORDER BY created_at DESC), first_value(a) FROM t"),
            "SELECT first_by ( id ,  created_at  , -1) , first_by ( a , 0, 1) FROM t");
  EXPECT_EQ(sqlite("SELECT sj.index FROM information_schema.columns sj WHERE a ILIKE 'x%'"),
            "SELECT sj . \"index\" FROM information_schema_columns sj WHERE a REGEXP 'x%'");
  EXPECT_EQ(sqlite("SELECT 18446744073709551615, 9223372036854775807"),
            "SELECT (-1) , 9223372036854775807");
  EXPECT_EQ(sqlite("SHOW TABLES"), "SELECT * FROM information_schema_tables");
}

TEST(Dialect, MovesTimes) {
  EXPECT_EQ(sqlite("SELECT 1 FROM t WHERE a < now() - interval '1 day 2 hours' AND b"),
            "SELECT 1 FROM t WHERE a < strftime('%Y-%m-%dT%H:%M:%fZ', now ( )   , '-1 day', '-2 "
            "hour') AND b");
  EXPECT_EQ(sqlite("SELECT t.a + INTERVAL '5 minutes' - INTERVAL '1 second'"),
            "SELECT strftime('%Y-%m-%dT%H:%M:%fZ', t . a   , '+5 minute'   , '-1 second')");
  EXPECT_EQ(sqlite("SELECT to_timestamp(a) <= now() - interval '1' HOUR AND b"),
            "SELECT  ( a ) <= strftime('%Y-%m-%dT%H:%M:%fZ', now ( )   , '-1 hour')  AND b");
  EXPECT_EQ(sqlite("SELECT date_trunc('month', a)"),
            "SELECT strftime ( '%Y-%m-01T00:00:00.000Z' , a )");
  EXPECT_EQ(sqlite("SELECT now() - a > interval '1 hour'"),
            "error: an interval can only be added to or subtracted from a time");
  EXPECT_EQ(sqlite("SELECT now() - interval '1 fortnight'"),
            "error: interval '1 fortnight' is not valid: write it like '1 day 2 hours', with units "
            "from seconds to years");
  EXPECT_EQ(sqlite("SELECT interval FROM t"), "SELECT interval FROM t");
}

// Outside of it a subquery is called as the table that it reads.
TEST(Dialect, NamesSubqueries) {
  EXPECT_EQ(sqlite("SELECT COUNT(1) FROM (SELECT * FROM t inv LIMIT 5) WHERE inv.a = 1"),
            "SELECT COUNT ( 1 ) FROM ( SELECT * FROM t inv LIMIT 5 ) AS inv WHERE inv . a = 1");
  EXPECT_EQ(sqlite("SELECT a FROM (SELECT a FROM t) x"), "SELECT a FROM ( SELECT a FROM t ) x");
}

TEST(Dialect, RefusesWhatIsNoSelect) {
  EXPECT_EQ(sqlite("DELETE FROM state"), "error: 'DELETE': only SELECT statements are supported");
  EXPECT_EQ(sqlite("SELECT 1; SELECT 2"), "error: the query must contain only one statement");
  EXPECT_EQ(sqlite(" ; "), "error: the query is empty");
  EXPECT_EQ(sqlite("SELECT 'a"), "error: unterminated quoted string or identifier");
  EXPECT_EQ(sqlite("SELECT 1)"), "error: unmatched closing parenthesis");
}

// Each is one more call on SQLite's stack.
TEST(Dialect, CountsWhatBecomesAQuery) {
  const auto repeated = [](std::string begin, std::string_view part, int times) {
    while (times-- > 0) begin += part;
    return sqlite(begin);
  };
  const std::string refused = "error: the statement contains more than 100 queries";
  EXPECT_EQ(repeated("SELECT 1", " UNION SELECT 1", 100), refused);
  EXPECT_EQ(repeated("VALUES (1)", ", (sum(1) OVER ())", 50), refused);
  EXPECT_EQ(repeated("SELECT 1 FROM t", " JOIN to_timestamp \f(t, \xEF\xBB\xBF(t, t))", 50),
            refused);
  EXPECT_NE(repeated("SELECT 1 FROM t WHERE a IN (1", ", 'b'", 5'000), refused);
}

std::string shown(const std::vector<Statement::Selected>& columns) {
  std::string all;
  for (const auto& [name, is_truth] : columns) {
    all += (all.empty() ? "" : " | ") + (name.empty() ? "-" : name) + (is_truth ? "?" : "");
  }
  return all;
}
std::string selected(std::string_view sql) {
  const Statement statement = in_sqlite(sql).value();
  return shown(statement.first) + (statement.last.empty() ? "" : " * " + shown(statement.last));
}

TEST(Dialect, KnowsWhatIsSelected) {
  EXPECT_EQ(selected("SELECT a, t.b, c AS d, COUNT(*), count(1), 'x', 1 e FROM t"),
            "- | - | - | count(*) | count(Int64(1)) | Utf8(\"x\") | -");
  EXPECT_EQ(selected("SELECT dp.id IS NOT NULL as there, (a = 1), a = 1 or b FROM t"),
            "-? | (a = Int64(1))? | a = Int64(1) or b?");
  EXPECT_EQ(selected("SELECT CASE WHEN a = 1 THEN 2 ELSE 3 END AS n, f(a = 1) AS m"), "- | -");
  EXPECT_EQ(selected("SELECT a, t.*, b, u.*, c IS NULL AS d FROM t"), "- * -?");
}

}  // namespace
}  // namespace perdure::query
