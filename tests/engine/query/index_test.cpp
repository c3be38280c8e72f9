// Every query that uses the index must return what a scan of all rows returns.
#include <gtest/gtest.h>

#include "engine/query/queries.h"
#include "engine/tables/history.h"
#include "engine/tables/index.h"
#include "engine/wire/scope.h"
#include "tests/engine/query/indexed_sql.h"

namespace tests {
namespace {

TEST_F(IndexedSql, AgreesWithTheScanWhileResultsExpireAndArePurged) {
  source_.announce(wire::release_4);
  work(400);
  ASSERT_GT(source_.rows_of_kind(tables::section_summary_kind), 3 * AppliedSource::count);
  expect_all_same_as_scan();
  advance(minutes(45));
  const tables::Bucket over = tables::bucket_of(source_.now) - 1;
  for (std::uint64_t i = 0; i < AppliedSource::count; ++i) {
    source_.apply(PartitionId(i), {{wire::Purge{.hours_through = over}}});
  }
  work(20);
  expect_all_same_as_scan();
}

TEST_F(IndexedSql, AgreesWithTheScanForOtherShapes) {
  source_.announce(wire::release_4);
  work(200);
  for (const char* sql : {
           "SELECT DISTINCT pinned_deployment_id FROM sys_invocation_status ORDER BY 1",
           "SELECT status, count(*) AS n FROM sys_invocation_status GROUP BY 1 HAVING n > 1 ORDER "
           "BY n, 1",
           "SELECT count(DISTINCT status), count(id), max(status), sum(1) FROM sys_invocation",
           "SELECT min(created_at), max(created_at) FROM sys_invocation",
           "SELECT count(created_at), count(completed_at), count(DISTINCT id) FROM sys_invocation",
           "SELECT first_value(id ORDER BY created_at DESC) FROM sys_invocation",
           "SELECT count(*) FROM sys_invocation WHERE target_service_name = 'none'",
           "SELECT count(*) FROM sys_invocation WHERE target_service_name COLLATE NOCASE = 'echo'",
           "SELECT count(*) FROM sys_invocation WHERE created_at = modified_at",
           "SELECT count(*) FILTER (WHERE created_at > now() - interval '9 minutes') FROM "
           "sys_invocation",
           "SELECT count(*) FROM sys_invocation i WHERE EXISTS (SELECT 1 FROM sys_inbox WHERE id = "
           "i.id)",
           "SELECT count(1) FROM (SELECT * FROM sys_invocation inv LIMIT 50000) WHERE inv.status "
           "!= 'completed'",
           "SELECT count(1) FROM (SELECT * FROM sys_invocation LIMIT 17) x WHERE x.status IS NOT "
           "NULL",
           "SELECT count(target) FROM (SELECT * FROM sys_invocation LIMIT 17)",
           "SELECT target_handler_name AS status, count(*) FROM sys_invocation WHERE status = "
           "'paused' GROUP BY 1 ORDER BY 1",
           "SELECT id, completed_at AS created_at FROM sys_invocation ORDER BY created_at DESC "
           "NULLS LAST, id LIMIT 5",
           "SELECT id FROM sys_invocation ORDER BY completed_at DESC, id LIMIT 50",
           "SELECT id FROM sys_invocation ORDER BY modified_at DESC, target, id LIMIT 5",
           "SELECT id, count(*) OVER () FROM sys_invocation ORDER BY created_at LIMIT 2",
           "SELECT * FROM (SELECT id FROM sys_invocation ORDER BY created_at DESC LIMIT 5) ORDER "
           "BY id",
           "SELECT * FROM sys_invocation ORDER BY created_at LIMIT 2",
           "WITH n AS (SELECT id FROM sys_invocation ORDER BY created_at LIMIT 3) SELECT a.id, "
           "b.id AS b FROM n a, n b ORDER BY 1, 2",
           "SELECT count(*) FROM sys_invocation a LEFT JOIN sys_invocation_status b ON a.id = b.id "
           "AND b.status = 'paused' WHERE b.status IS NULL",
           "SELECT count(*) FROM sys_invocation a RIGHT JOIN sys_invocation_status b ON a.id = "
           "b.id WHERE a.completed_at IS NULL",
       }) {
    expect_same_as_scan(sql);
  }
}

TEST_F(IndexedSql, ReadsFewRows) {
  source_.announce(wire::release_4);
  for (int i = 0; i < 600; ++i) {
    advance(milliseconds(10));
    succeed(invoke_echo());
    if (i % 6 == 0) source_.seal_all();
  }
  EXPECT_EQ(ask("SELECT status, count(*) AS n FROM sys_invocation GROUP BY status"),
            R"({"rows":[{"status":"completed","n":600}]})");
  EXPECT_EQ(results_read() + source_.rows_read[tables::block_summary_kind], 0);
  ask("SELECT count(1) FROM (SELECT * FROM sys_invocation inv LIMIT 500) WHERE status != "
      "'completed'");
  EXPECT_EQ(results_read(), 0);
  ask("SELECT count(*), min(created_at), first_value(id ORDER BY created_at) FROM sys_invocation");
  EXPECT_EQ(results_read(), 0);
  EXPECT_EQ(source_.rows_read[tables::index_block_kind], 1);
  ask("SELECT * FROM sys_invocation ORDER BY created_at DESC, id LIMIT 10");
  EXPECT_EQ(results_read(), 10);
  EXPECT_LE(source_.rows_read[tables::index_block_kind], 24);
  ask("SELECT id FROM sys_invocation WHERE status != 'completed' AND target LIKE '%'");
  EXPECT_EQ(results_read(), 0);
  ask("SELECT id FROM sys_invocation WHERE target_service_key = 'k' ORDER BY created_at LIMIT 5");
  EXPECT_EQ(results_read(), 0);
}

TEST_F(IndexedSql, ScansUntilTheOlderInvocationsAreIndexed) {
  source_.announce(wire::release_3);
  work(150);
  EXPECT_EQ(source_.rows_of_kind(tables::index_tail_kind), 0);
  source_.announce(wire::release_4);
  work(30);
  const std::string count = "SELECT count(*) FROM sys_invocation";
  for (std::uint64_t i = 0; i < AppliedSource::count; ++i) {
    expect_same_as_scan(count);
    EXPECT_GT(results_read(), 0);
    wire::SealIndex fill;
    for (const wire::InvocationId& id : finished_) {
      if (wire::partition_of(id.partition_key, AppliedSource::count).raw() == i)
        fill.older.push_back(id);
    }
    source_.apply(PartitionId(i), {{fill}});
    fill.is_filled = true;  // A new leader names the same invocations again.
    source_.apply(PartitionId(i), {{fill}});
  }
  expect_same_as_scan(count);
  EXPECT_EQ(results_read(), 0);
  work(30);
  expect_all_same_as_scan();
}

TEST_F(IndexedSql, SeesEachInvocationOnceWhileOthersComplete) {
  source_.announce(wire::release_4);
  source_.rows_of_a_piece = 1;
  std::size_t total = 0;
  source_.before_read = [&](PartitionId partition) {
    const auto next = std::ranges::find(unfinished_, partition, [](const wire::InvocationId& id) {
      return wire::partition_of(id.partition_key, AppliedSource::count);
    });
    if (next != unfinished_.end() && below(2) == 0) {
      succeed(*next);
      unfinished_.erase(next);
    }
    if (below(3) == 0) source_.apply(partition, {{wire::SealIndex{}}});
  };
  for (int round = 0; round < 20; ++round) {
    for (int i = 0; i < 30; ++i, ++total) unfinished_.push_back(invoke_echo());
    EXPECT_EQ(ask(round % 2 == 0 ? "SELECT count(*) AS n FROM sys_invocation"
                                 : "SELECT count(*) AS n FROM (SELECT id FROM sys_invocation "
                                   "ORDER BY modified_at DESC LIMIT 9999)"),
              R"({"rows":[{"n":)" + std::to_string(total) + "}]}");
    advance(milliseconds(1));
  }
}

TEST_F(IndexedSql, DoesNotShowTheHolderOfAnObjectAsQueued) {
  source_.announce(wire::release_4);
  const wire::Target cart{.service_type = wire::ServiceType::virtual_object,
                          .handler_type = wire::HandlerType::exclusive,
                          .service = "Cart",
                          .key = "k",
                          .handler = "a"};
  const wire::Retention kept{.completion = minutes(60)};
  wire::InvocationId holder = invoke(cart, kept);
  source_.before_read = [&](PartitionId) {
    succeed(holder);
    holder = invoke(cart, kept);
  };
  EXPECT_EQ(ask("SELECT id FROM sys_invocation WHERE status = 'pending'"), R"({"rows":[]})");

  // This one waited, holds the lock when the query begins, and completes after the first read.
  const wire::InvocationId next = invoke(cart, kept);
  succeed(holder);
  int reads = 0;
  source_.before_read = [&](PartitionId) {
    if (++reads == 2) succeed(next);
  };
  EXPECT_EQ(ask("SELECT status FROM sys_invocation WHERE id = '" + next.text() + "'"),
            R"({"rows":[{"status":"completed"}]})");
}

TEST_F(IndexedSql, DoesNotTakeAQueuedInvocationForAnEarlierHolderWithItsId) {
  source_.announce(wire::release_4);
  const wire::Target cart{.service_type = wire::ServiceType::virtual_object,
                          .handler_type = wire::HandlerType::exclusive,
                          .service = "Cart",
                          .key = "k",
                          .handler = "a"};
  const wire::InvocationId reused = invoke(cart, {});
  invoke(cart, {});
  advance(minutes(1));
  bool replaced = false;
  source_.rows_read.clear();
  source_.before_read = [&](PartitionId) {
    if (source_.rows_read[tables::Kind::lock] == 0 || std::exchange(replaced, true)) return;
    succeed(reused);
    source_.apply(reused, {wire::Invoke{.id = reused, .target = cart}}, false);
  };
  const std::string rows = ask("SELECT id, status FROM sys_invocation_status");
  EXPECT_TRUE(rows.contains(reused.text() + R"(","status":"inboxed")")) << rows;
}

TEST_F(IndexedSql, FindsAFrequentKeyThroughTheIndex) {
  source_.announce(wire::release_4);
  for (int i = 0; i < 1'200; ++i) {
    advance(milliseconds(1));
    succeed(invoke({.service_type = wire::ServiceType::virtual_object,
                    .handler_type = wire::HandlerType::shared,
                    .service = "Cart",
                    .key = i % 10 == 0 ? "k" + std::to_string(i) : "hot",
                    .handler = "a"},
                   {.completion = minutes(60)}));
    if (i % 100 == 0) source_.seal_all();
  }
  expect_same_as_scan(
      "SELECT id FROM sys_invocation WHERE target_service_key = 'hot' ORDER BY created_at DESC "
      "LIMIT 20");
  EXPECT_EQ(results_read(), 20);
}

TEST_F(IndexedSql, PagesThroughTheKeysOfAService) {
  source_.announce(wire::release_4);
  for (int i = 0; i < 40; ++i) {
    const wire::Target target{.service = i % 2 == 0 ? "Cart" : "User", .key = std::to_string(i)};
    source_.apply({.partition_key = wire::keyed_partition_key(target.key)},
                  {wire::PatchState{.target = target, .state = {{"a", "1"}, {"b", "2"}}}}, false);
  }
  expect_same_as_scan(
      "SELECT DISTINCT partition_key, service_key FROM state WHERE service_name = 'Cart' AND "
      "partition_key > 7000000000000000000 ORDER BY partition_key LIMIT 3");
  EXPECT_LT(source_.rows_read[tables::Kind::state], 30);
}

TEST_F(IndexedSql, ReadsOnlyTheStateOfOneKeyInAllScopes) {
  const auto patch = [&](const std::string& scope, const std::string& key,
                         std::vector<wire::KeyValue> state) {
    source_.apply({.partition_key = wire::partition_key_of(scope, key)},
                  {wire::PatchState{.target = {.service_type = wire::ServiceType::virtual_object,
                                               .service = "Cart",
                                               .key = key,
                                               .scope = scope},
                                    .state = std::move(state)}},
                  false);
  };
  source_.announce(wire::release_9);
  for (const char* scope : {"", "k", "a", "b", "c", "d"}) {
    for (const char* key : {"k", "kk", "j"}) patch(scope, key, {{"x", "1"}, {"y", "2"}});
  }
  patch("d", "k", {});
  const std::string sql =
      "SELECT partition_key FROM state WHERE service_name = 'Cart' AND service_key ";
  const std::string scanned = ask(sql + "LIKE 'k' ORDER BY partition_key LIMIT 99", false);
  EXPECT_EQ(ask(sql + "= 'k' ORDER BY partition_key LIMIT 99"), scanned);
  ask(sql + "= 'k'");
  EXPECT_EQ(source_.rows_read[tables::Kind::state], 10);
  EXPECT_EQ(source_.rows_read[tables::scoped_state_kind], 8);
}

TEST_F(IndexedSql, FindsScopedStateThatIsNotIndexedYet) {
  source_.announce(wire::release_8);
  source_.apply({.partition_key = wire::partition_key_of("a", "k")},
                {wire::PatchState{.target = {.service_type = wire::ServiceType::virtual_object,
                                             .service = "Cart",
                                             .key = "k",
                                             .scope = "a"},
                                  .state = {{"x", "1"}}}},
                false);
  source_.announce(wire::release_9);
  EXPECT_EQ(ask("SELECT scope FROM state WHERE service_name = 'Cart' AND service_key = 'k'"),
            R"({"rows":[{"scope":"a"}]})");
}

TEST_F(IndexedSql, FindsAKeyInEveryScope) {
  source_.announce(wire::release_6);
  std::map<PartitionId, std::uint64_t> tickets;
  // The scope "k" has the partition key of the unscoped key "k".
  for (const std::string scope : {"", "k", "a", "b"}) {
    const wire::Target target{.service_type = wire::ServiceType::virtual_object,
                              .handler_type = wire::HandlerType::shared,
                              .service = "Cart",
                              .key = "k",
                              .handler = "get",
                              .scope = scope};
    const wire::InvocationId id{.partition_key = wire::partition_key_of(scope, "k"),
                                .uuid = {.low = draw()}};
    source_.apply(id, {wire::PatchState{.target = target, .state = {{"x", "in " + scope}}}}, false);
    source_.apply(id,
                  {wire::Invoke{.id = id, .target = target, .retention = {minutes(9), minutes(9)}}},
                  false);
    if (scope == "b") continue;
    const PartitionId partition = wire::partition_of(id.partition_key, AppliedSource::count);
    if (!scope.empty())
      source_.apply(id, {wire::Dispatch{.id = id, .ticket = ++tickets[partition]}});
    succeed(id);
  }
  const auto count = [&](const std::string& rows) {
    return ask("SELECT count(*) AS n FROM " + rows);
  };
  const auto is = [](int rows) { return R"({"rows":[{"n":)" + std::to_string(rows) + "}]}"; };
  const std::string state = "state WHERE service_name = 'Cart' AND service_key = 'k'";
  EXPECT_EQ(count(state), is(4));
  EXPECT_EQ(count(state + " AND scope IS NULL AND value_utf8 = 'in '"), is(1));
  EXPECT_EQ(source_.rows_read[tables::Kind::state], 1);
  EXPECT_EQ(count(state + " AND scope = 'k' AND value_utf8 = 'in k'"), is(1));
  EXPECT_EQ(source_.rows_read[tables::Kind::state], 1);
  EXPECT_EQ(count("(SELECT DISTINCT service_name, service_key, key FROM state)"), is(1));
  EXPECT_EQ(count("state a FULL JOIN state b ON a.service_name = b.service_name AND "
                  "a.service_key = b.service_key AND a.scope = b.scope"),
            is(5));
  EXPECT_EQ(count("sys_invocation WHERE target_service_key = 'k'"), is(4));
  EXPECT_EQ(count("sys_invocation WHERE target_service_key = 'k' AND scope IS NULL"), is(1));
  EXPECT_EQ(count("sys_invocation WHERE scope = 'k'"), is(1));
  EXPECT_EQ(count("sys_invocation WHERE scope IS NOT NULL AND status = 'completed'"), is(2));
  EXPECT_EQ(count("sys_invocation WHERE scope = 'b' AND status = 'pending'"), is(1));
  expect_same_as_scan("SELECT scope, count(*) FROM sys_invocation GROUP BY scope ORDER BY scope");
  expect_same_as_scan(
      "SELECT id FROM sys_invocation WHERE scope = 'a' ORDER BY created_at, id LIMIT 3");
}

// --- history ---

TEST_F(IndexedSql, HasTheTimesOfEntriesSinceTheUpgrade) {
  source_.announce(wire::release_3);
  const wire::InvocationId id = invoke_echo();
  const WallTime created = source_.now;
  source_.announce(wire::release_4);
  std::string expected = R"({"index":0})";
  for (const int offset : {5, 70'000, -3, 9, 9}) {  // The clock goes back once.
    source_.now = created + milliseconds(offset);
    const wire::CompletableCommand run{.name = std::string(20'000, 'x')};  // Two fill a chunk.
    source_.apply(
        id, {wire::Entry{
                .id = id, .type = wire::MessageType::run_command, .payload = wire::encode(run)}});
    expected += R"(,{"index":)" + std::to_string(std::ranges::count(expected, '{')) + R"(,"ms":)" +
                std::to_string(offset) + "}";
  }
  const std::string sql =
      "SELECT index, CAST(appended_at AS BIGINT) - CAST(created_at AS BIGINT) AS ms FROM "
      "sys_journal "
      "JOIN sys_invocation USING (id) WHERE index < 6 ORDER BY index";
  EXPECT_EQ(ask(sql), R"({"rows":[)" + expected + "]}");
  succeed(id);
  EXPECT_EQ(ask(sql), R"({"rows":[)" + expected + "]}");
  EXPECT_EQ(source_.rows_of_kind(tables::chunk_times_kind), 2);
  source_.apply(id, {wire::Purge{.ids = {id}, .journal_only = true}}, false);
  EXPECT_EQ(source_.rows_of_kind(tables::chunk_times_kind), 0);
}

TEST_F(IndexedSql, ShowsEventsAsRestateDoes) {
  source_.announce(wire::release_4);
  const wire::InvocationId id = invoke_echo();
  const wire::AttemptError error{.code = 500,
                                 .message = "no \"<b>\"",
                                 .stacktrace = "at f",
                                 .restate_code = "RT0007",
                                 .command_index = 1,
                                 .command_name = "pay",
                                 .command_type = wire::MessageType::run_command};
  source_.apply(id, {wire::RecordFailure{.id = id, .error = error}});
  source_.apply(id, output(id));
  source_.apply(id,
                {wire::Pause{.id = id, .error = wire::AttemptError{.code = 503, .message = "m"}}});
  source_.apply(id, {wire::RecordFailure{.id = id, .error = error}});  // It is paused.
  source_.apply(id, {wire::Resume{.id = id}}, false);
  source_.apply(id, {wire::Pause{.id = id}}, false);
  EXPECT_EQ(
      ask("SELECT after_journal_entry_index AS i, event_type AS t, replace(event_json, '\"', '`') "
          "AS e "
          "FROM sys_journal_events WHERE id = '" +
          id.text() + "'"),
      R"({"rows":[{"i":0,"t":"TransientError","e":"{`ty`:`TransientError`,`error_code`:500,)"
      R"(`error_message`:`no \\`<b>\\``,`error_stacktrace`:`at f`,`restate_doc_error_code`:`RT0007`,)"
      R"(`related_command_index`:1,`related_command_name`:`pay`,`related_command_type`:`Run`}"},)"
      R"({"i":1,"t":"Paused","e":"{`ty`:`Paused`,`last_failure`:{`error_code`:503,`error_message`:`m`}}"},)"
      R"({"i":1,"t":"Paused","e":"{`ty`:`Paused`}"}]})");
}

TEST_F(IndexedSql, KeepsTheFirstAndTheLatestEventsAsLongAsTheJournal) {
  source_.announce(wire::release_4);
  std::vector<wire::InvocationId> ids;
  for (const int journal_minutes : {0, 10, 10, 10}) {
    ids.push_back(
        invoke({.service = "Echo", .handler = "do"}, {minutes(60), minutes(journal_minutes)}));
  }
  for (std::uint32_t n = 0; n < 100; ++n) {
    for (const auto& id : ids)
      source_.apply(id, {wire::RecordFailure{.id = id, .error = {.code = n}}});
  }
  std::string codes = "0,1,2,3";
  for (int n = 72; n < 100; ++n) codes += "," + std::to_string(n);
  EXPECT_EQ(ask("SELECT DISTINCT string_agg(event_json ->> 'error_code', ',') AS c FROM "
                "sys_journal_events GROUP BY id"),
            R"({"rows":[{"c":")" + codes + R"("}]})");
  for (const auto& id : ids) succeed(id);
  source_.apply(ids[1], {wire::Purge{.ids = {ids[1]}}}, false);
  source_.apply(ids[2], {wire::Purge{.ids = {ids[2]}, .journal_only = true}}, false);
  EXPECT_EQ(source_.rows_of_kind(tables::event_kind), tables::events_kept);
  EXPECT_EQ(source_.rows_of_kind(tables::Kind::long_kept), 1);
  EXPECT_EQ(ask("SELECT count(*) AS n FROM sys_journal_events"), R"({"rows":[{"n":32}]})");
  advance(minutes(10));
  EXPECT_EQ(ask("SELECT count(*) AS n FROM sys_journal_events"), R"({"rows":[{"n":0}]})");
}

}  // namespace
}  // namespace tests
