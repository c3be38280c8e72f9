#include "engine/query/queries.h"

#include <gtest/gtest.h>

#include "engine/query/table.h"
#include "host/manual_loop.h"
#include "tests/engine/query/pretend_source.h"

namespace tests {
namespace {

class Sql : public testing::Test {
 protected:
  // Rows as JSON, or why not.
  std::string ask(std::string_view sql, query::Format format = query::Format::json) {
    std::string said = "nothing";
    EXPECT_TRUE(loop.run([&] {
      const auto answer = queries.run(sql, format, loop.in(seconds(30)));
      said = answer ? *answer
                    : std::string(name_of(answer.error().code)) + ": " + answer.error().detail;
    }));
    constexpr std::string_view begin = "{\"rows\":[";
    if (!said.starts_with(begin)) return said;
    return said.substr(begin.size(), said.size() - begin.size() - 2);
  }
  // How often others ran meanwhile.
  int turns_during(std::string_view sql) {
    int turns = 0;
    EXPECT_TRUE(loop.run([&] {
      bool ended = false;
      io::Group others(loop.fibers);
      others.start("other", [&] {
        for (; !ended; ++turns) loop.fibers.yield();
      });
      EXPECT_TRUE(queries.run(sql, query::Format::json, loop.in(seconds(30))));
      ended = true;
      others.join();
    }));
    return turns;
  }
  static std::string id(std::uint64_t partition, std::uint64_t low) {
    return id_at(partition, low).text();
  }

  host::ManualLoop loop;
  PretendSource source;
  query::Queries queries{loop.clock, loop.fibers, source};
};

TEST_F(Sql, SaysHowInvocationsGo) {
  EXPECT_EQ(ask("SELECT status, count(*) AS n FROM sys_invocation GROUP BY status ORDER BY status"),
            R"({"status":"completed","n":1},{"status":"pending","n":2},)"
            R"({"status":"ready","n":1},{"status":"running","n":1})");
  EXPECT_EQ(ask("SELECT target, status, completion_failure FROM sys_invocation_status "
                "WHERE target_service_name = 'Echo' ORDER BY status"),
            R"({"target":"Echo/do","status":"completed","completion_failure":"[418] no"},)"
            R"({"target":"Echo/do","status":"invoked"})");
}

TEST_F(Sql, FindsOneWithoutReadingAll) {
  const std::string all = ask("SELECT id FROM sys_invocation_status");
  const int for_all = std::exchange(source.questions, 0);
  EXPECT_EQ(ask("SELECT status FROM sys_invocation_status WHERE id = '" + id(1, 2) + "'"),
            R"({"status":"completed"})");
  EXPECT_EQ(ask("SELECT status FROM sys_invocation_status WHERE id IN ('" + id(0, 2) + "', 'x')"),
            R"({"status":"inboxed"})");
  EXPECT_LT(source.questions, for_all);
  EXPECT_EQ(ask("SELECT status FROM sys_invocation_status WHERE id = '" + id(1, 3) + "'"), "");
  EXPECT_EQ(all.find(id(1, 3)), std::string::npos);  // expired
}

class SqlWithRetry : public Sql, public testing::WithParamInterface<int> {};

TEST_P(SqlWithRetry, FindsAnIdWhicheverReadTheRetryPrecedes) {
  const wire::InvocationId failed = id_at(1, 2);
  source.before_read = [&] {
    if (source.questions != GetParam()) return;
    source.erase(failed, tables::ended_key(failed));
    source.erase(failed, tables::completed_key(tables::bucket_of(begun + hours(24)), failed));
    source.put(failed, tables::live_key(failed),
               wire::encode(tables::InvocationRow{.status = tables::Active{}}));
  };
  EXPECT_EQ(ask("SELECT status FROM sys_invocation_status WHERE id = '" + failed.text() + "'"),
            R"({"status":"invoked"})");
}

INSTANTIATE_TEST_SUITE_P(Reads, SqlWithRetry, testing::Values(1, 2, 3));

TEST_F(Sql, KnowsObjects) {
  EXPECT_EQ(ask("SELECT key, value, value_utf8, value_length FROM state "
                "WHERE service_name = 'Cart' AND service_key = 'a'"),
            R"({"key":"n","value":"35","value_utf8":"5","value_length":1},)"
            R"({"key":"raw","value":"ff01","value_length":2})");
  EXPECT_EQ(ask("SELECT count(*) AS n FROM state WHERE service_key = 'b'"), R"({"n":0})");
  EXPECT_EQ(ask("SELECT id, sequence_number AS n FROM sys_inbox"),
            R"({"id":")" + id(0, 3) + R"(","n":0},{"id":")" + id(0, 2) + R"(","n":1})");
  EXPECT_EQ(ask("SELECT invocation_id FROM sys_keyed_service_status"),
            R"({"invocation_id":")" + id(0, 1) + R"("})");
}

// SQLite reads the table once for each side of an OR, and twice for an outer join.
TEST_F(Sql, KnowsARowAgain) {
  const tables::ObjectName other{
      .partition_key = wire::keyed_partition_key("b"), .service = "Cart", .key = "b"};
  source.put({.partition_key = other.partition_key}, tables::state_key(other, "n"), "6");
  EXPECT_EQ(ask("SELECT count(*) AS n FROM state WHERE (service_name = 'Cart' AND service_key = "
                "'a') OR (service_name = 'Cart' AND service_key = 'b')"),
            R"({"n":3})");
  const std::string all = ask("SELECT count(*) AS n FROM sys_invocation_status");
  for (const std::string join : {"RIGHT", "FULL"}) {
    EXPECT_EQ(ask("SELECT count(*) AS n FROM sys_invocation_status a " + join +
                  " JOIN sys_invocation_status b ON a.id = b.id"),
              all);
  }
}

TEST_F(Sql, ReadsJournals) {
  EXPECT_EQ(
      ask("SELECT sj.index, entry_type, name, entry_lite_json FROM sys_journal sj "
          "WHERE sj.id = '" +
          id(0, 1) + "' ORDER BY index DESC"),
      R"({"index":1,"entry_type":"Command: Run","name":"pay",)"
      R"("entry_lite_json":"{\"Command\":{\"Run\":{\"completion_id\":1,\"name\":\"pay\"}}}"},)"
      R"({"index":0,"entry_type":"Command: Input","name":"",)"
      R"("entry_lite_json":"{\"Command\":{\"Input\":{}}}"})");
}

TEST_F(Sql, ShowsTheBeginningOfAPayload) {
  std::string frames;
  for (const std::string& content : {std::string("\0*\xff", 3), std::string(100'000, 'x')}) {
    wire::put_message(frames, wire::MessageType::output_command,
                      wire::OutputCommand{.result = wire::Value{content}});
  }
  source.put(id_at(0, 1), tables::journal_tail_key(id_at(0, 1)), frames);
  const std::string of = " FROM sys_journal WHERE id = '" + id(0, 1) + "' AND index = ";
  EXPECT_EQ(
      ask("SELECT entry_json AS e" + of + "0"),
      R"({"e":"{\"Command\":{\"Output\":{\"result\":{\"Success\":[0,42,255]},\"name\":\"\"}}}"})");
  EXPECT_EQ(ask("SELECT json_array_length(entry_json, '$.Command.Output.result.Success') AS n, "
                "entry_lite_json AS e" +
                of + "1"),
            R"({"n":65536,"e":"{\"Command\":{\"Output\":{\"result\":\"Success\"}}}"})");
}

// The command line makes the id of whom it waits for out of this.
TEST_F(Sql, TellsWhomAnAttachMeans) {
  std::string frames;
  wire::put_message(frames, wire::MessageType::attach_invocation_command,
                    wire::AttachCommand{.target = wire::WorkflowTarget{.workflow_name = "Flow",
                                                                       .workflow_key = "w"},
                                        .result_completion_id = 1});
  wire::put_message(
      frames, wire::MessageType::get_invocation_output_command,
      wire::AttachCommand{.target = wire::IdempotentRequestTarget{.service_name = "Echo",
                                                                  .handler_name = "do",
                                                                  .idempotency_key = "once"},
                          .result_completion_id = 2});
  source.put(id_at(0, 1), tables::journal_tail_key(id_at(0, 1)), frames);
  EXPECT_EQ(
      ask("SELECT replace(entry_lite_json, '\"', '`') AS e FROM sys_journal WHERE id = '" +
          id(0, 1) + "' ORDER BY index"),
      R"({"e":"{`Command`:{`AttachInvocation`:{`target`:{`Workflow`:{`service_name`:`Flow`,)"
      R"(`key`:`w`,`partition_key`:)" +
          std::to_string(wire::keyed_partition_key("w")) +
          R"(,`scope`:null}},`completion_id`:1}}}"},)"
          R"({"e":"{`Command`:{`GetInvocationOutput`:{`target`:{`IdempotentRequest`:{)"
          R"(`service_name`:`Echo`,`service_key`:null,`service_handler`:`do`,)"
          R"(`idempotency_key`:`once`,`scope`:null,`partition_key`:)" +
          std::to_string(wire::unkeyed_partition_key("Echo", wire::idempotent_bucket("once"))) +
          R"(}},`completion_id`:2}}}"})");
}

TEST_F(Sql, ShowsEntriesOfNewerBuildsWithoutWhatItCannotRead) {
  std::string frames;
  wire::put_frame(frames, wire::MessageType::run_completion, "");
  wire::put_frame(frames, wire::MessageType::run_command, "\xff");
  source.put(id_at(0, 1), tables::journal_tail_key(id_at(0, 1)), frames);
  EXPECT_EQ(ask("SELECT entry_json AS a, entry_lite_json AS b FROM sys_journal WHERE id = '" +
                id(0, 1) + "'"),
            R"({"a":"{\"Notification\":{}}","b":"{\"Notification\":{}}"},)"
            R"({"a":"{\"Command\":{\"Run\":{}}}","b":"{\"Command\":{\"Run\":{}}}"})");
}

TEST_F(Sql, LetsOthersRunBetweenLargeRows) {
  std::string frames;
  for (int i = 0; i < 8; ++i) {
    wire::put_message(frames, wire::MessageType::input_command,
                      wire::InputCommand{.value = {std::string(1 << 20, 'x')}});
  }
  source.put(id_at(0, 1), tables::journal_tail_key(id_at(0, 1)), frames);
  EXPECT_GE(turns_during("SELECT max(length(raw)) FROM sys_journal"), 8);
  EXPECT_GE(turns_during("WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < "
                         "100) SELECT max(length(hex(zeroblob(1000000 + i)))) FROM n"),
            8);
}

TEST_F(Sql, AsksOnceForTheSchema) {
  EXPECT_EQ(
      ask("SELECT count(*) AS n FROM sys_invocation_status inv JOIN sys_service s ON s.name = "
          "inv.target_service_name LEFT JOIN sys_deployment dp ON dp.id = s.deployment_id"),
      R"({"n":5})");
  EXPECT_EQ(source.schemas, 1);
}

// What the reference server's command line asks, word by word.
TEST_F(Sql, SpeaksAsToolsDo) {
  EXPECT_EQ(ask("SELECT target_service_name, 'pending' as status, COUNT(1) as num_invocations, "
                "MIN(created_at) as oldest_at, FIRST_VALUE(id ORDER BY created_at ASC) as oldest "
                "FROM sys_invocation_status WHERE status == 'inboxed' AND target_service_name IN "
                "('Cart') GROUP BY target_service_name, target_handler_name"),
            R"({"target_service_name":"Cart","status":"pending","num_invocations":2,)"
            R"("oldest_at":"2023-11-14T22:13:22Z","oldest":")" +
                id(0, 2) + R"("})");
  EXPECT_EQ(
      ask("SELECT COUNT(1) AS n FROM (SELECT * FROM sys_invocation inv LIMIT 50000 ) "
          "WHERE inv.target_service_name IN (select name from sys_service where revision > 1)"),
      R"({"n":2})");
  EXPECT_EQ(ask("SELECT inv.id, dp.id IS NOT NULL as there FROM sys_invocation inv LEFT JOIN "
                "sys_deployment dp ON dp.id = inv.pinned_deployment_id WHERE inv.id = '" +
                id(1, 1) + "'"),
            R"({"id":")" + id(1, 1) + R"(","there":false})");
  EXPECT_EQ(ask("SELECT COUNT(*) AS n FROM information_schema.columns WHERE table_name = "
                "'sys_journal' AND column_name IN ('version', 'entry_json', 'appended_at')"),
            R"({"n":3})");
  EXPECT_EQ(ask("SELECT 18446744073709551615 = -1 AS same, now() > '2023' AS late"),
            R"({"same":false,"late":true})");
}

TEST_F(Sql, CountsWithTimes) {
  const std::string of = " FROM sys_invocation WHERE id = '" + id(0, 2) + "'";
  EXPECT_EQ(ask("SELECT created_at AS a, created_at - interval '1 day 30 minutes' AS b, "
                "date_trunc('hour', created_at) AS c" +
                of),
            R"({"a":"2023-11-14T22:13:22Z","b":"2023-11-13T21:43:22Z",)"
            R"("c":"2023-11-14T22:00:00Z"})");
  EXPECT_EQ(ask("SELECT to_timestamp(created_at) >= now() - interval '1' hour AS recent" + of),
            R"({"recent":true})");
  EXPECT_EQ(ask("DESCRIBE sys_rules").substr(0, 66),
            R"({"column_name":"pattern","data_type":"LargeUtf8","is_nullable":"YE)");
}

TEST_F(Sql, SaysWhatIsWrong) {
  EXPECT_EQ(ask("SELECT x FROM state"), "invalid: SQL error: no such column: x");
  EXPECT_EQ(ask("SELECT * FROM nowhere"), "invalid: SQL error: no such table: nowhere");
  EXPECT_EQ(ask("WITH a AS (SELECT 1) DELETE FROM state"),
            "invalid: 'DELETE': only SELECT statements are supported");
  EXPECT_EQ(ask("SELECT length(hex(zeroblob(60000000)))"),
            "full: SQL error: string or blob too big");
  source.broken = true;
  EXPECT_EQ(ask("SELECT * FROM state"), "timed_out: nobody leads partition 1");
}

// Nothing else runs while SQLite reads a statement, and its stack is ours.
TEST_F(Sql, RefusesAtOnceWhatWouldStopTheShard) {
  const auto chain = [](int links, const std::string& link) {
    std::string sql = "WITH a0 AS (SELECT 1 AS x)";
    for (int i = 1; i < links; ++i) {
      const std::string before = "a" + std::to_string(i - 1);
      sql += ", a" + std::to_string(i) + " AS (SELECT a.x FROM " + before + " a";
      sql += (link.empty() ? "" : ", " + before + " " + link) + ")";
    }
    return sql + " SELECT x FROM a" + std::to_string(links - 1);
  };
  EXPECT_EQ(ask(chain(90, "")), R"({"x":1})");
  EXPECT_EQ(ask(chain(550, "")), "invalid: the statement contains more than 100 queries");
  EXPECT_EQ(ask(chain(40, "b")), "full: the statement needs too much memory");
  EXPECT_EQ(ask("SELECT " + std::string(20'000, '(') + "1" + std::string(20'000, ')')),
            "invalid: parentheses are nested deeper than 100");
  std::string pattern, path;
  for (int i = 0; i < 20'000; ++i) pattern += "%a", path += ".a";
  for (const std::string like : {" LIKE ", " ILIKE "}) {
    EXPECT_EQ(ask("SELECT '" + std::string(20'000, 'a') + "'" + like + "'" + pattern + "'"),
              "invalid: SQL error: the two strings are too long to be compared");
  }
  EXPECT_EQ(ask("SELECT ltrim(hex(zeroblob(15000000)), replace(hex(zeroblob(9000000)), 0, 'b'))"),
            "invalid: SQL error: the two strings are too long to be compared");
  EXPECT_EQ(ask("SELECT json_set('{}', '$" + path + "', 1)"),
            "invalid: SQL error: not authorized to use function: json_set");
}

TEST_F(Sql, ComparesTexts) {
  EXPECT_EQ(
      ask("SELECT 'Cart' LIKE 'c%' AS a, 'Cart' ILIKE 'c%' AS b, 'a%' LIKE 'a!%' ESCAPE '!' "
          "AS c, replace('abc', 'b', 'x') AS d, trim('xax', 'x') AS e, instr('abc', 'c') AS f"),
      R"({"a":false,"b":true,"c":true,"d":"axc","e":"a","f":3})");
}

TEST_F(Sql, EndsWithItsDeadlineAndWithWhoAsked) {
  const std::string endless =
      "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT count(*) FROM n";
  Result<std::string> late, gone;
  ASSERT_TRUE(loop.run([&] {
    io::Group others(loop.fibers);
    others.start("clock", [&] {
      for (int i = 0; i < 100; ++i) loop.fibers.yield();
      loop.clock.advance(seconds(2));
    });
    late = queries.run(endless, query::Format::json, loop.in(seconds(1)));
    others.join();
    io::Group asker(loop.fibers);
    asker.start("asker", [&] { gone = queries.run(endless, query::Format::json, io::never); });
    for (int i = 0; i < 10; ++i) loop.fibers.yield();
    asker.stop();
  }));
  EXPECT_EQ(late.error().code, Code::timed_out);
  EXPECT_EQ(gone.error().code, Code::cancelled);
}

TEST_F(Sql, EveryTableHasAllItsColumns) {
  for (const query::Table* table : query::tables()) {
    const std::string answer = ask("SELECT * FROM " + std::string(table->name));
    EXPECT_FALSE(answer.starts_with("invalid")) << answer;
  }
}

}  // namespace
}  // namespace tests
