// The answers to queries, type by type. Where Restate 1.8.1 answers, the expected value is its own.
#include "engine/query/translation.h"

#include <gtest/gtest.h>

#include "engine/query/queries.h"
#include "host/manual_loop.h"
#include "tests/engine/query/pretend_source.h"

namespace tests {
namespace {

class Translation : public testing::Test {
 protected:
  using Cases = std::initializer_list<std::pair<std::string, std::string>>;

  // The rows as JSON objects, or the error.
  std::string rows(const std::string& sql) {
    Result<std::string> answer;
    EXPECT_TRUE(loop_.run([&] { answer = queries_.run(sql, query::Format::json, io::never); }));
    if (!answer) return "error: " + answer.error().detail;
    const std::size_t begin = std::string_view(R"({"rows":[)").size();
    return answer->substr(begin, answer->size() - begin - 2);
  }

  // Each case is an expression and its value.
  void expect_values(Cases cases, const std::string& from = "") {
    for (const auto& [expression, value] : cases) {
      const std::string expected = value == "NULL" ? "{}" : R"({"v":)" + value + "}";
      EXPECT_EQ(rows(std::string("SELECT ").append(expression).append(" AS v").append(from)),
                expected)
          << expression;
    }
  }

  // Each case is a query and a part of its error.
  void expect_errors(Cases cases) {
    for (const auto& [sql, cause] : cases) {
      const std::string answer = rows(sql);
      EXPECT_TRUE(answer.starts_with("error: ") && answer.contains(cause)) << sql << "\n" << answer;
    }
  }

  // Each case is a condition and how many invocations satisfy it.
  void expect_counts(std::initializer_list<std::pair<std::string, int>> cases) {
    for (const auto& [condition, count] : cases) {
      EXPECT_EQ(rows("SELECT count(*) AS n FROM sys_invocation WHERE " + condition),
                R"({"n":)" + std::to_string(count) + "}")
          << condition;
    }
  }

  int range_reads(const std::string& sql) {
    source_.questions = 0;
    EXPECT_FALSE(rows(sql).starts_with("error")) << sql;
    return source_.questions;
  }

  int partitions() { return static_cast<int>(source_.partitions()); }

  void put(const wire::InvocationId& id, const tables::InvocationRow& row) {
    source_.put(id, tables::live_key(id), wire::encode(row));
  }

 private:
  host::ManualLoop loop_;
  PretendSource source_;
  query::Queries queries_{loop_.clock, loop_.fibers, source_};
};

// The five invocations were created from 22:13:20 to 22:13:22 UTC, three of them at the last
// second. The clock shows 23:13:20.
TEST_F(Translation, ComparesTimesHoweverTheyAreWritten) {
  expect_counts({
      {"created_at > current_timestamp", 0},
      {"created_at < current_timestamp", 5},
      {"created_at > '2023-11-14 22:14:20'", 0},
      {"created_at >= '2023-11-14 22:13:22'", 3},
      {"created_at = '2023-11-14T22:13:22Z'", 3},
      {"created_at > '2023-11-15T00:13:21+02:00'", 3},
      {"created_at < '2023-11-14T14:13:21-08:00'", 1},
      {"created_at > to_timestamp(1700000001)", 3},
      {"created_at = to_timestamp_millis(1700000001000)", 1},
      {"created_at > CAST('2023-11-14 22:13:20' AS TIMESTAMP)", 4},
      {"created_at > TIMESTAMP '2023-11-14 22:13:21.5'", 3},
      {"created_at BETWEEN '2023-11-14 22:13:21' AND '2023-11-15'", 4},
      {"created_at IN ('2023-11-14 22:13:20', '2023-11-14 22:13:21')", 2},
      {"created_at::date = current_date", 5},
      {"created_at > now() - INTERVAL '1 HOUR'", 4},
      {"now() - created_at > INTERVAL '59 minutes 58.5 seconds'", 2},
  });
  expect_values({{"max(created_at) - min(created_at)", R"("PT2S")"},
                 {"max(completed_at) - max(created_at)", R"("-PT2S")"}},
                " FROM sys_invocation");
}

TEST_F(Translation, MeasuresAColumnIn64BitsAndALiteralIn32) {
  for (std::string measure : {"length(@)", "octet_length(@)", "bit_length(@)", "strpos(@, 'v')"}) {
    const std::size_t at = measure.find('@');
    const std::string of_literal = std::string(measure).replace(at, 1, "'inv'");
    measure.replace(at, 1, "id");
    // Only an Int64 is cast as seconds.
    expect_counts({{"CAST(" + measure + " AS TIMESTAMP) > '1970-01-01T00:00:01'", 5},
                   {"CAST(" + of_literal + " AS TIMESTAMP) > '1970-01-01T00:00:01'", 0}});
  }
}

TEST_F(Translation, ComparesDurationsAndIntervalsByLength) {
  // One invocation is a second older than seven days, and one is exactly that old.
  const std::string age = "(now() + INTERVAL '167 hours 1 second' - created_at)";
  for (const std::string week : {"INTERVAL '7 days'", "INTERVAL '1 week'", "INTERVAL '168 hours'",
                                 "(INTERVAL '1 month' - INTERVAL '23 days')"}) {
    for (auto [condition, count] : std::initializer_list<std::pair<std::string, int>>{
             {"@ > #", 1},
             {"# <= @", 2},
             {"@ < #", 3},
             {"@ = #", 1},
             {"@ != #", 4},
             {"@ IS DISTINCT FROM #", 4},
             {"@ BETWEEN # AND INTERVAL '1 year'", 2},
             {"@ IN (#, NULL, INTERVAL '1 day')", 1},
             {"@ IN (SELECT #)", 1},
             {"@ > ALL (SELECT #)", 1},
             {"(@, 1) > (#, 0)", 2},
             {"CASE @ WHEN # THEN true END", 1},
             {"nullif(@, #) IS NULL", 1},
             {"@ - # > INTERVAL '0 seconds'", 1},
             {"greatest(@, #) > INTERVAL '7 days'", 1},
             {"least(@, #) = INTERVAL '7 days'", 2}}) {
      condition.replace(condition.find('@'), 1, age);
      condition.replace(condition.find('#'), 1, week);
      expect_counts({{condition, count}});
    }
  }
  expect_counts({{"to_timestamp_millis(99999999999999) - created_at > INTERVAL '300 years'", 5}});
  const std::string spans =
      " FROM (VALUES (INTERVAL '1 day'), (INTERVAL '30 hours'), (INTERVAL '-1 month'), (INTERVAL "
      "'-40 days')) t(i)";
  expect_values({{"max(i)", R"("30 hours")"}, {"min(i)", R"("-40 days")"}}, spans);
  expect_values({{"i", R"("30 hours")"}}, spans + " ORDER BY i DESC LIMIT 1");
}

TEST_F(Translation, ForgetsAValueThatHasLeftAMovingFrame) {
  for (const std::string first : {"1e20", "-1e200", "'inf'::double", "'nan'::double"}) {
    expect_values(
        {{"sum(x) OVER w", "6.0"},
         {"avg(x) OVER w", "2.0"},
         {"var_samp(x) OVER w", "1.0"},
         {"stddev(x + 1e9) OVER w", "1.0"}},
        " FROM (SELECT 0 AS n, " + first +
            " AS x UNION ALL SELECT 1, 1e0 UNION ALL SELECT 2, 2e0 UNION ALL SELECT 3, 3e0)"
            " WINDOW w AS (ORDER BY n ROWS 2 PRECEDING) ORDER BY n DESC LIMIT 1");
  }
}

TEST_F(Translation, ComputesWithTimes) {
  expect_values({
      {"TIMESTAMP '2031-01-05 10:07:01.5' - TIMESTAMP '2031-01-05 09:00:00'", R"("PT4021.5S")"},
      {"DATE '2024-01-31' + INTERVAL '1 month'", R"("2024-02-29")"},
      {"to_timestamp_millis(5) - (TIMESTAMP '2020-01-01 00:00:00.0004' - TIMESTAMP '2020-01-01')",
       R"("1970-01-01T00:00:00.005")"},
      {"to_timestamp_seconds(1) = '1970-01-01T00:00:01.5'", "false"},
      {"TIMESTAMP '2031-01-05 10:07:01.5' AT TIME ZONE '+02:00'",
       R"("2031-01-05T10:07:01.500+02:00")"},
      {"'2031-01-05T12:00:00+02:00'::timestamp", R"("2031-01-05T10:00:00")"},
      {"('2031-01-05' AT TIME ZONE '+02:00') - TIMESTAMP '2031-01-05'", R"("-PT7200S")"},
      {"to_timestamp(1700000000)", R"("2023-11-14T22:13:20")"},
      {"CAST(1700000000 AS TIMESTAMP)", R"("2023-11-14T22:13:20")"},
      {"date_part('second', TIMESTAMP '2031-01-05 10:07:01.5')", "1"},
      {"date_part('epoch', TIMESTAMP '2031-01-05 10:07:01.5')", "1925374021.5"},
      {"date_part('dow', DATE '2031-01-05')", "0"},
      {"date_trunc('week', TIMESTAMP '2031-01-05 10:07:01.5')", R"("2030-12-30T00:00:00")"},
      {"date_bin(INTERVAL '5 minutes', TIMESTAMP '2031-01-05 10:07:01.5')",
       R"("2031-01-05T10:05:00")"},
      {"to_char(TIMESTAMP '2031-01-05 10:07:01.5', '%d %b %Y')", R"("05 Jan 2031")"},
      {"date_bin('1 day', '2031-01-05 10:00:00' AT TIME ZONE '+02:00', '2001-01-01')",
       R"("2031-01-05T02:00:00+02:00")"},
      {"coalesce(to_timestamp_millis(1500) - to_timestamp_millis(0), now() - now())",
       R"("1.500000000 secs")"},
      {"-INTERVAL '90 minutes'", R"("-1 hours -30 mins")"},
  });
}

TEST_F(Translation, ComputesWithNumbers) {
  expect_values({
      {"1e999", "null"},
      {"0.0 / 0.0", "null"},
      {"atanh(2)", "null"},
      {"7 / 2", "3"},
      {"-7 % 3", "-1"},
      {"7 / 2.0", "3.5"},
      {"round(2.5)", "3.0"},
      {"CAST(2.9 AS INT)", "2"},
      {"'12'::bigint + 1", "13"},
      {"TRY_CAST('1x' AS INT)", "NULL"},
      {"CAST(1.255 AS DECIMAL(5, 2)) / 3", "0.416666"},
      {"'10' > 9", "true"},
      {"'10' > '9'", "false"},
      {"18446744073709551615 > 1", "true"},
      {"greatest(1, NULL, 2.5)", "2.5"},
      {"array_has([2, NULL], 3)", "false"},
  });
  EXPECT_EQ(rows("SELECT 1 AS v UNION ALL SELECT 2.5 ORDER BY v"), R"({"v":1.0},{"v":2.5})");
  EXPECT_EQ(rows("SELECT coalesce(avg(x), 0) AS v FROM (VALUES (1), (2)) t(x)"), R"({"v":1.5})");
  EXPECT_EQ(rows("SELECT x FROM (VALUES (2), (NULL), (1)) t(x) ORDER BY x"),
            R"({"x":1},{"x":2},{})");
  EXPECT_EQ(rows("SELECT array_has([2, NULL], x) AS v FROM (VALUES (2), (3)) t(x)"),
            R"({"v":true},{})");
}

TEST_F(Translation, ComparesRowsAndSubqueriesThatHoldNull) {
  expect_counts({
      {"(target_service_key, target_handler_name) NOT IN (('a', 'do'), ('b', 'do'))", 2},
      {"(target_service_key, 1) = (target_service_key, 1)", 5},
      {"(target_service_key, 1) != ('a', 1)", 2},
      {"target_service_key NOT IN (SELECT value_utf8 FROM state)", 0},
      {"upper(target_service_key) NOT IN (SELECT key FROM state)", 3},
      {"array_has([retry_count, 9], 8) IS NULL", 4},
      {"target_service_key IN (SELECT service_key FROM state) OR false", 3},
  });
}

TEST_F(Translation, EvaluatesACaseInAListForEachRow) {
  EXPECT_EQ(rows("SELECT 3 IN (2, CASE x WHEN 1 THEN 3 WHEN 2 THEN 4 END) AS v "
                 "FROM (VALUES (1), (2), (3)) t(x)"),
            R"({"v":true},{"v":false},{})");
}

TEST_F(Translation, TreatsBothZerosAsOneValue) {
  const std::string zeros = " FROM (VALUES (0.0), (-0.0)) t(x)";
  expect_values({{"count(DISTINCT x)", "1"}}, zeros);
  expect_values({{"count(*)", "2"}}, zeros + " GROUP BY x");
  EXPECT_EQ(rows("SELECT DISTINCT x" + zeros), R"({"x":0.0})");
  EXPECT_EQ(rows("SELECT -0.0 EXCEPT SELECT 0.0"), "");
}

TEST_F(Translation, ComparesAListOfVariableTimesAtTheFinestPrecision) {
  expect_values({{"t IN (TIMESTAMP '1970-01-01 00:00:00.0015')", "true"},
                 {"t IN (TIMESTAMP '1970-01-01 00:00:00.0015', u)", "false"},
                 {"t IN (TIMESTAMP '1970-01-01 00:00:00.001', u)", "true"}},
                " FROM (VALUES (to_timestamp_millis(1), to_timestamp_millis(2))) AS x(t, u)");
}

TEST_F(Translation, SetOperationsKeepTheLeftOperandsValues) {
  EXPECT_EQ(rows("VALUES (3), (4) EXCEPT SELECT 4.0"), R"({"column1":3})");
  EXPECT_EQ(rows("SELECT NULL::int AS v EXCEPT SELECT 0.5"), "{}");
  EXPECT_EQ(rows("SELECT 3 AS v EXCEPT SELECT 0.5 EXCEPT SELECT 1.5"), R"({"v":3})");
}

TEST_F(Translation, ComputesWithTextAndJson) {
  expect_values({
      {"concat('a', NULL, 1, true)", R"("a1true")"},
      {"'a' || NULL", "NULL"},
      {"split_part('a/b/c', '/', 2)", R"("b")"},
      {"split_part('a/b/c', '/', -1)", R"("c")"},
      {"starts_with('Cart/a', 'Cart')", "true"},
      {"upper('zoë')", R"("ZOË")"},
      {"'É' ILIKE 'é'", "true"},
      {R"('a_b' LIKE 'a\_b')", "true"},
      {"substr('abc', 0, 2)", R"("a")"},
      {R"('{"items":[1, 2]}' ->> 'items')", R"("[1, 2]")"},
      {R"('{"o":{"s":"x"}}' -> 'o' ->> 's')", R"("x")"},
      {R"(('{"n":7}' ->> 'n')::int + 1)", "8"},
      {R"(json_get_str('{"s":"x"}', 's'))", R"("x")"},
      {R"(json_get_str('{"n":7}', 'n'))", "NULL"},
      {"json_get_int('[1,[2]]', 1, 0)", "2"},
      {"'no JSON' ->> 'n'", "NULL"},
  });
  EXPECT_EQ(
      rows(
          "SELECT string_agg(x, ',' ORDER BY x DESC) AS v FROM (VALUES ('a'), (NULL), ('b')) t(x)"),
      R"({"v":"b,a"})");
  EXPECT_EQ(rows("SELECT x ->> 'n', upper(x), 1 + 1 FROM (VALUES ('[]')) t(x)"),
            R"x({"upper(t.x)":"[]","Int64(1) + Int64(1)":2})x");
}

TEST_F(Translation, KeepsTheQueriesOfSqlite) {
  expect_counts({
      {"created_at > datetime('now', '-1 hour')", 4},
      {"date(created_at) = date('now')", 5},
      {"unixepoch() - unixepoch(created_at) = 3598", 3},
      {"strftime('%S', created_at) = '21'", 1},
      {"created_at LIKE '2023-11-14T22:13:22.0%'", 3},
      {R"(status = "pending")", 2},
      {"target GLOB 'Cart/*'", 3},
  });
  expect_values({
      {R"(json_extract('{"a":[1,2]}', '$.a[1]') + 1)", "3"},
      {"CAST('1700000000000' AS INTEGER)", "1700000000000"},
      {"iif(1, printf('%.1f', 2.5), 'no')", R"("2.5")"},
      {"'a' = 'A' COLLATE NOCASE", "true"},
      {"current_time", R"("23:13:20")"},
  });
  expect_values({{"sum(status = 'pending')", "2"}}, " FROM sys_invocation");
  EXPECT_EQ(rows("SELECT key, max(value_length) AS n FROM state"), R"({"key":"raw","n":2})");
  EXPECT_EQ(rows("SELECT key FROM state WHERE CAST(value AS TEXT) = '5' AND key LIKE 'n'"),
            R"({"key":"n"})");
}

TEST_F(Translation, RefusesWhatItCannotAnswerAsRestateDoes) {
  expect_errors({
      {"SELECT id FROM sys_invocation WHERE created_at > 1700000000", "incompatible types"},
      {"SELECT id FROM sys_invocation WHERE created_at > 'yesterday'", "is not a timestamp"},
      {"SELECT id FROM sys_invocation WHERE created_using_restate_version = '1'",
       "does not store this column"},
      {"SELECT service_key, key FROM state GROUP BY 1", "must appear in GROUP BY"},
      {"SELECT (SELECT key FROM state)", "more than one row"},
      {"SELECT CAST('12abc' AS INT)", "cannot cast '12abc'"},
      {"SELECT round(CAST(125 AS DECIMAL), -1)", "negative digits"},
      {"SELECT 1 / 0", "division by zero"},
      {"SELECT 9223372036854775807 + 1", "overflow"},
      {"SELECT avg(now() - TIMESTAMP '1800-01-01') FROM state", "overflow"},
      {"SELECT -INTERVAL '1 day 2 hours'", "ambiguous"},
      {"SELECT -(key_length & 1) FROM state", "ambiguous"},
      {"SELECT key FROM state WHERE '6' NOT IN (SELECT value_utf8 FROM state)", "ambiguous"},
      {"SELECT key FROM state WHERE NOT ('6' IN (SELECT value_utf8 FROM state))", "ambiguous"},
      {"SELECT key FROM state WHERE key NOT IN (SELECT scope FROM state) OR false", "ambiguous"},
      {"SELECT key FROM state WHERE nvl('6', key) NOT IN (SELECT scope FROM state)", "ambiguous"},
      {"SELECT min(0.0 / (key_length - key_length)) FROM state", "NaN"},
      {"SELECT created_at::timestamp AT TIME ZONE '+02:00' FROM sys_invocation", "ambiguous"},
      {"SELECT now() EXCEPT SELECT now() AT TIME ZONE '+02:00'", "ambiguous"},
      {"SELECT 9007199254740993 EXCEPT SELECT 0.5", "would round"},
      {"SELECT 16777217 FROM state INTERSECT SELECT 16777216::real", "would round"},
      {"SELECT key FROM state WHERE TRY_CAST(key AS INT) IS DISTINCT FROM NULL", "ambiguous"},
      {"SELECT NULL::int IS NOT DISTINCT FROM TRY_CAST(key AS INT) FROM state", "ambiguous"},
      {"SELECT now() IN (SELECT now() AT TIME ZONE '+02:00')", "ambiguous"},
      {"SELECT id FROM sys_invocation WHERE nullif(status, 'ready') NOT IN (SELECT 'a')",
       "ambiguous"},
      {"SELECT (NULL, 1) < (2, 1)", "ambiguous"},
      {"SELECT now() AT TIME ZONE 'Europe/Berlin'", "time zone 'Europe/Berlin'"},
      {"SELECT 'a' ~ 'a'", "regular expressions"},
      {"SELECT md5('a')", "no such function: md5"},
  });
}

TEST_F(Translation, StillLooksUpByKey) {
  const std::string id = "'" + id_at(1, 2).text() + "'";
  const std::string select = "SELECT status FROM sys_invocation_status";
  const int scan = range_reads(select);
  for (const std::string& condition :
       {"id = " + id, id + " == id", "id IN (" + id + ")", "id = " + id + "::text",
        "created_at < now() AND id = " + id}) {
    EXPECT_LT(range_reads(std::string(select).append(" WHERE ").append(condition)), scan)
        << condition;
  }
  const std::string by_key =
      "SELECT key FROM state WHERE service_name = 'Cart' AND service_key = 'a'";
  const int unscoped = range_reads(by_key + " AND scope IS NULL");
  EXPECT_LT(unscoped, range_reads("SELECT key FROM state"));
  // Otherwise one row of each partition tells that it has no scopes.
  EXPECT_EQ(range_reads(by_key), unscoped + partitions());
}

TEST_F(Translation, ListsLocks) {
  EXPECT_EQ(rows("SELECT lock_name, acquired_at, acquired_by FROM sys_locks"),
            R"({"lock_name":"Cart/a","acquired_at":"2023-11-14T22:13:20Z","acquired_by":")" +
                id_at(0, 1).text() + R"("})");
}

TEST_F(Translation, ShowsWhichInvocationWasRestarted) {
  tables::InvocationRow row{.status = tables::Active{}};
  row.restarted_from = id_at(1, 2);
  put(id_at(1, 9), row);
  EXPECT_EQ(rows("SELECT restarted_from FROM sys_invocation WHERE invoked_by = 'restart_as_new'"),
            R"({"restarted_from":")" + id_at(1, 2).text() + R"("})");
}

// Each form of nesting ends in an answer or an error at every depth, within the fiber's stack.
TEST_F(Translation, BoundsEveryKindOfNesting) {
  const Cases forms = {{"(", ")"},
                       {"- ", ""},
                       {"NOT ", ""},
                       {"abs(", ")"},
                       {"", " + 1"},
                       {"", "::int"},
                       {"CASE WHEN true THEN ", " END"},
                       {"(SELECT ", ")"},
                       {"1 IN (SELECT ", ")"},
                       {"* FROM (SELECT ", ")"}};
  for (const auto& [before, after] : forms) {
    for (const int depth : {3, 12, 19, 24, 32, 48, 95, 2'000}) {
      std::string sql = "SELECT ";
      for (int i = 0; i < depth; ++i) sql += before;
      sql += '1';
      for (int i = 0; i < depth; ++i) sql += after;
      const std::string answer = rows(sql);
      const bool is_answered = answer.starts_with('{');
      const bool is_too_deep = answer.contains("nested") || answer.contains("too large");
      EXPECT_TRUE(depth == 3 ? is_answered : is_too_deep || (is_answered && depth < 100))
          << before << after << " " << depth << ": " << answer.substr(0, 200);
    }
  }
}

TEST(Translate, GivesEachColumnItsType) {
  const auto translation = query::translate(
      "SELECT 1, completed_at - created_at, journal_size, 0.5 FROM sys_invocation", begun);
  ASSERT_TRUE(translation);
  std::string types;
  for (const auto& column : translation->columns) types += query::sql::name_of(column.type) + " ";
  EXPECT_EQ(types, "Int64 Duration(ms) UInt32 Float64 ");
}

}  // namespace
}  // namespace tests
