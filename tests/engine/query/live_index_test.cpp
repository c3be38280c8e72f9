// Queries that use the indexes of unfinished invocations and of scoped keys.
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "engine/tables/live_index.h"
#include "engine/wire/scope.h"
#include "tests/engine/query/indexed_sql.h"

namespace tests {
namespace {

class LiveIndexSql : public IndexedSql {
 protected:
  static wire::Target cart(std::string key, std::string scope = "") {
    return {.service_type = wire::ServiceType::virtual_object,
            .handler_type = wire::HandlerType::exclusive,
            .service = "Cart",
            .key = std::move(key),
            .handler = "add",
            .scope = std::move(scope)};
  }
  wire::InvocationId invoke_in_scope(const wire::Target& target) {
    const wire::InvocationId id{.partition_key = wire::partition_key_of(target.scope, target.key),
                                .uuid = {.low = draw()}};
    source_.apply(
        id, {wire::Invoke{.id = id, .target = target, .retention = {minutes(600), minutes(600)}}},
        false);
    return id;
  }
  wire::InvocationId run_in_scope(const wire::Target& target) {
    const wire::InvocationId id = invoke_in_scope(target);
    const auto& rows = source_.stored(wire::partition_of(id.partition_key, AppliedSource::count));
    const auto flow =
        wire::decode<tables::InvocationRow>(rows.at(tables::live_key(id).str())).value().flow;
    if (flow) source_.apply(id, {wire::Dispatch{.id = id, .ticket = flow->ticket}});
    return id;
  }
  void kill(const wire::InvocationId& id) { source_.apply(id, {wire::Kill{.id = id}}, false); }

  // Delayed, suspended, paused, queued for an object, and queued for a slot.
  void add_dormant(int count) {
    for (int i = 0; i < count; ++i) {
      advance(milliseconds(1 + below(9'000)));
      const std::uint64_t kind = below(5);
      if (kind == 0)
        dormant_.push_back(
            invoke({.service = "Mail", .handler = "a"}, {}, source_.now + minutes(9000)));
      if (kind == 1)
        dormant_.push_back(
            invoke(cart("q" + std::to_string(below(9))), {minutes(600), minutes(600)}));
      if (kind == 2)
        dormant_.push_back(invoke_in_scope(
            {.service = "Echo", .handler = "b", .scope = "s" + std::to_string(below(5))}));
      if (kind < 3) continue;
      const wire::InvocationId id = dormant_.emplace_back(invoke_echo());
      advance(milliseconds(below(2)));
      source_.apply(id, {wire::Pin{.id = id, .deployment = {.ulid = {.low = 1 + below(2)}}}});
      source_.apply(
          id, kind == 3 ? wire::Command{wire::Pause{.id = id}}
                        : wire::Command{wire::Suspend{.id = id, .awaiting = {.completions = {7}}}});
    }
  }
  // A kill of a lock's holder makes the next one both running and dormant.
  void kill_some(int count) {
    for (int i = 0; i < count; ++i) {
      advance(milliseconds(1));
      kill(dormant_[i % 2 == 0 ? static_cast<std::size_t>(i) : below(dormant_.size())]);
    }
  }
  void back_fill() {
    for (std::uint64_t p = 0; p < AppliedSource::count; ++p) {
      for (const auto kind : {tables::Kind::live, tables::Kind::promise, tables::Kind::completed}) {
        const tables::KeyRange all = tables::all_of(kind);
        const std::string middle = all.from + "\x90";
        source_.apply(PartitionId(p), {{wire::IndexRows{.from = all.from, .to = middle}}});
        if (kind == tables::Kind::live) {
          add_dormant(10);
          kill_some(5);
        }
        source_.apply(PartitionId(p), {{wire::IndexRows{.from = middle, .to = all.to}}});
      }
    }
  }
  std::size_t live_rows_read() { return source_.rows_read[tables::Kind::live]; }
  // The fixture's attempts are for invocations that need not run.
  void work_without_attempts(int steps) {
    work(steps);
    source_.running.clear();
  }

  std::vector<wire::InvocationId> dormant_;
};

TEST_F(LiveIndexSql, AgreesWithTheScan) {
  source_.announce(wire::row_indexes);
  add_dormant(300);
  work_without_attempts(60);
  kill_some(40);
  expect_all_same_as_scan();
  expect_same_as_scan(
      "SELECT count(*) FROM (SELECT * FROM sys_invocation LIMIT 40) WHERE status != 'completed'");
  expect_same_as_scan(
      "SELECT id FROM sys_invocation ORDER BY created_at DESC, id LIMIT 7 OFFSET 50");
  expect_same_as_scan(
      "SELECT scheduled_start_at, count(*) FROM sys_invocation GROUP BY 1 ORDER BY 1");
}

// The back-fill has passed the unfinished invocations, and will not find this one among the
// completed.
TEST_F(LiveIndexSql, TheBackFillMissesNoInvocationThatIsRetriedInPlace) {
  source_.announce(wire::release_10);
  const wire::InvocationId id = run_in_scope(cart("old", "a"));
  const PartitionId partition = wire::partition_of(id.partition_key, AppliedSource::count);
  const std::string row = source_.stored(partition).at(tables::live_key(id).str());
  kill(id);
  source_.announce(wire::repairs);
  for (const auto kind : {tables::Kind::live, tables::Kind::promise, tables::Kind::completed}) {
    const tables::KeyRange all = tables::all_of(kind);
    source_.apply(partition, {{wire::IndexRows{.from = all.from, .to = all.to}}});
    if (kind != tables::Kind::live) continue;
    source_.apply(
        id, {wire::Retry{.id = id, .born = wire::decode<tables::InvocationRow>(row).value().born}},
        false);
  }
  ASSERT_TRUE(source_.stored(partition).contains(tables::live_key(id).str()));
  expect_same_as_scan("SELECT id FROM sys_invocation WHERE target_service_key = 'old'");
}

TEST_F(LiveIndexSql, TheBackFillIndexesOlderRowsWhileTheyChange) {
  source_.announce(wire::release_10);
  add_dormant(200);
  work_without_attempts(30);
  kill_some(20);
  succeed(run_in_scope(cart("old", "a")));
  source_.announce(wire::row_indexes);
  const std::string counts = "SELECT status, count(*) FROM sys_invocation GROUP BY 1 ORDER BY 1";
  expect_same_as_scan(counts);
  EXPECT_GT(live_rows_read(), 150);
  back_fill();
  expect_same_as_scan(counts);
  EXPECT_LT(live_rows_read(), 50);
  expect_same_as_scan("SELECT id FROM sys_invocation ORDER BY modified_at, id LIMIT 1000");
  expect_same_as_scan("SELECT id, scope FROM sys_invocation WHERE target_service_key = 'old'");
  EXPECT_EQ(results_read(), 1);
  EXPECT_EQ(live_rows_read(), 0);
}

TEST_F(LiveIndexSql, ReadsFewRowsOfDormantInvocations) {
  source_.announce(wire::row_indexes);
  add_dormant(600);
  for (const char* sql :
       {"SELECT status, target_service_name, count(*), min(created_at) FROM sys_invocation GROUP "
        "BY 1, 2 ORDER BY 1, 2",
        "SELECT count(*) FROM sys_invocation_status WHERE created_at > now() - interval '20 "
        "minutes'",
        "SELECT id, target FROM sys_invocation ORDER BY created_at DESC, id LIMIT 10",
        "SELECT id FROM sys_invocation WHERE status = 'suspended' ORDER BY modified_at, id LIMIT "
        "10",
        "SELECT id FROM sys_invocation WHERE status IN ('ready', 'running') ORDER BY id"}) {
    expect_same_as_scan(sql);
    EXPECT_LT(live_rows_read(), 30) << sql;
  }
}

TEST_F(LiveIndexSql, HasEachInvocationOnceWhileTheyWakeAndComplete) {
  source_.announce(wire::row_indexes);
  std::vector<wire::InvocationId> queue(400);
  for (wire::InvocationId& id : queue) {
    advance(milliseconds(1));
    id = invoke(cart("hot"), {minutes(600), minutes(600)});
  }
  auto next = queue.begin();
  int reads = 0, every = 8;
  source_.before_read = [&](PartitionId) {
    if (++reads % every != 0 || next == queue.end()) return;
    succeed(*next++);
    if (reads % 16 == 0) source_.seal_all();
  };
  for (int i = 0; i < 10; ++i)
    EXPECT_EQ(ask("SELECT count(*) AS n FROM sys_invocation"), R"({"rows":[{"n":400}]})");
  for (const bool keeps_departures : {true, false}) {
    source_.keeps_departures = keeps_departures;
    every = 40;
    EXPECT_EQ(ask("SELECT count(*) AS n, count(DISTINCT id) AS ids FROM (SELECT id FROM "
                  "sys_invocation ORDER BY modified_at LIMIT 999)"),
              R"({"rows":[{"n":400,"ids":400}]})");
    every = 1;
    EXPECT_EQ(ask("SELECT count(*) AS n FROM sys_invocation WHERE created_at < " + time_ago(0)),
              R"({"rows":[{"n":399}]})");
    EXPECT_EQ(live_rows_read() < 10, keeps_departures);
  }
  EXPECT_GT(next - queue.begin(), 10);
}

TEST_F(LiveIndexSql, FindsTheInvocationsOfAKeyInEveryScopeWithoutAScan) {
  source_.announce(wire::row_indexes);
  for (const char* scope : {"", "k", "a", "b"}) {
    succeed(run_in_scope(cart("k", scope)));
    advance(milliseconds(1));
    invoke_in_scope(cart("k", scope));
    for (int i = 0; i < 20 && std::string_view(scope) != "k"; ++i) {
      succeed(run_in_scope(cart(std::to_string(i), scope)));
      invoke_in_scope(cart(std::to_string(i), scope));
    }
  }
  for (const std::string scope : {"true", "scope = 'a'", "scope = 'k'", "scope IS NULL"}) {
    for (const char* order : {"id", "created_at DESC, id LIMIT 5"}) {
      expect_same_as_scan(
          "SELECT id, scope, status FROM sys_invocation WHERE target_service_key = 'k' AND " +
          scope + " ORDER BY " + order);
      EXPECT_LE(live_rows_read() + results_read(), 16) << scope;
    }
  }
}

TEST_F(LiveIndexSql, FindsThePromisesOfAKeyInEveryScopeWithoutAScan) {
  source_.announce(wire::row_indexes);
  for (const char* scope : {"a", "b"}) {
    for (const char* key : {"k", "l", "m"}) {
      const wire::InvocationId id = run_in_scope({.service_type = wire::ServiceType::workflow,
                                                  .handler_type = wire::HandlerType::workflow,
                                                  .service = "Order",
                                                  .key = key,
                                                  .handler = "run",
                                                  .scope = scope});
      source_.apply(id, {wire::Entry{.id = id,
                                     .type = wire::MessageType::complete_promise_command,
                                     .payload = wire::encode(wire::CompletePromiseCommand{
                                         .key = "paid", .result_completion_id = 1})}});
    }
  }
  EXPECT_EQ(ask("SELECT scope FROM sys_promise WHERE service_name = 'Order' AND service_key = 'l' "
                "ORDER BY 1"),
            R"({"rows":[{"scope":"a"},{"scope":"b"}]})");
  EXPECT_EQ(source_.rows_read[tables::Kind::promise], 2);
}

TEST_F(LiveIndexSql, ReadsOneResultForEachKey) {
  source_.announce(wire::row_indexes);
  for (int i = 0; i < 120; ++i) {
    succeed(run_in_scope(cart("k" + std::to_string(i % 3), i % 2 == 0 ? "" : "k0")));
    if (i % 25 == 0) source_.seal_all();
  }
  const wire::InvocationId holder = invoke_in_scope(cart("k1"));
  const std::string rest =
      " FROM sys_invocation WHERE status != 'pending' AND target_service_name IN ('Cart') "
      "GROUP BY target_service_name, target_service_key, status ORDER BY 1, 2";
  expect_same_as_scan(
      "SELECT target_service_key, status, count(*), sum(retry_count), "
      "first_value(target_handler_name)" +
      rest);
  EXPECT_EQ(results_read(), 6);
  const auto rows =
      nlohmann::json::parse(
          ask("SELECT target_service_key, status, first_value(id) AS invocation_holding_lock" +
              rest))
          .at("rows");
  ASSERT_EQ(rows.size(), 4);
  EXPECT_EQ(rows[2].at("invocation_holding_lock"), holder.text());
}

}  // namespace
}  // namespace tests
