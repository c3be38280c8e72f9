// A fixture that applies records, and compares what a query returns with and without the indexes.
#pragma once

#include <gtest/gtest.h>

#include "engine/query/queries.h"
#include "engine/wire/time_text.h"
#include "tests/engine/query/applied_source.h"

namespace tests {

using std::chrono::milliseconds;
using std::chrono::minutes;

class IndexedSql : public testing::Test {
 protected:
  IndexedSql() { source_.now = loop_.clock.wall(); }

  void advance(milliseconds by) {
    loop_.clock.advance(by);
    source_.now = loop_.clock.wall();
  }
  std::uint64_t draw() { return hash64("draw", ++draws_); }  // the same in every run
  std::uint64_t below(std::uint64_t bound) { return draw() % bound; }

  wire::InvocationId invoke(wire::Target target, wire::Retention retention,
                            std::optional<WallTime> due = {}) {
    const wire::InvocationId id{
        .partition_key = target.key.empty() ? draw() : wire::keyed_partition_key(target.key),
        .uuid = {.high = draw(), .low = draw()}};
    source_.apply(
        id,
        {wire::Invoke{.id = id, .target = std::move(target), .due = due, .retention = retention}},
        false);
    return id;
  }
  wire::InvocationId invoke_echo() {
    return invoke({.service = "Echo", .handler = "do"}, {minutes(600), minutes(600)});
  }
  static wire::Command output(const wire::InvocationId& id, std::string value = "ok") {
    return {wire::Entry{
        .id = id,
        .payload = wire::encode(wire::OutputCommand{.result = wire::Value{std::move(value)}})}};
  }
  void succeed(const wire::InvocationId& id, std::uint64_t deployment = 1) {
    source_.apply(wire::partition_of(id.partition_key, AppliedSource::count),
                  {{wire::Pin{.id = id, .deployment = {.ulid = {.low = deployment}}}},
                   output(id),
                   {wire::End{.id = id}}});
  }

  void invoke_any() {
    wire::Target target{.service = below(3) == 0 ? "Mail" : "Echo",
                        .handler = below(2) == 0 ? "a" : "b"};
    if (below(3) == 0) {
      target = {
          .service_type = wire::ServiceType::virtual_object,
          .handler_type = below(4) == 0 ? wire::HandlerType::exclusive : wire::HandlerType::shared,
          .service = "Cart",
          .key = "k" + std::to_string(below(4)),
          .handler = "a"};
    }
    const milliseconds kept =
        std::array{minutes(0), minutes(25), minutes(100), minutes(600)}[below(4)];
    const auto due = below(40) == 0 ? std::optional(source_.now + minutes(9000)) : std::nullopt;
    unfinished_.push_back(invoke(std::move(target), {kept, kept / 2}, due));
  }
  void finish_any() {
    std::swap(unfinished_[below(unfinished_.size())], unfinished_.back());
    const wire::InvocationId id = unfinished_.back();
    unfinished_.pop_back();
    switch (below(16)) {
      case 0: return source_.apply(id, {wire::Pause{.id = id}});
      case 1:
        return source_.running.push_back({.id = id, .in_flight = below(2) == 0, .attempts = 2});
      case 2:
      case 3: source_.apply(id, {wire::Kill{.id = id}}, false); break;
      default: succeed(id, 1 + below(2));
    }
    finished_.push_back(id);
  }
  // Times repeat within a step, so that ids must order some rows, but no group's oldest is tied.
  void work(int steps) {
    for (int i = 0; i < steps; ++i) {
      advance(milliseconds(1 + below(40'000)));
      invoke_any();
      while (!unfinished_.empty() && below(100) < 30 + unfinished_.size()) finish_any();
      if (below(12) == 0 && !finished_.empty()) {
        const wire::InvocationId id = finished_[below(finished_.size())];
        source_.apply(id, {wire::Purge{.ids = {id}}}, false);
      }
      if (below(3) == 0) source_.seal_all();
    }
  }

  std::string ask(const std::string& sql, bool plans_scans = true) {
    query::Queries queries(loop_.clock, loop_.fibers, source_, {.plans_scans = plans_scans});
    source_.rows_read.clear();
    std::string result;
    EXPECT_TRUE(loop_.run([&] {
      const auto answer = queries.run(sql, query::Format::json, loop_.in(minutes(1)));
      EXPECT_TRUE(answer) << sql << ": " << answer.error().detail;
      result = answer.value_or("");
    }));
    return result;
  }
  std::size_t results_read() { return source_.rows_read[tables::Kind::completed]; }
  void expect_same_as_scan(const std::string& sql) {
    const std::string scanned = ask(sql, false);
    EXPECT_EQ(ask(sql), scanned) << sql;
  }
  std::string time_ago(int ago) const {
    return "'" + wire::instant_text(source_.now - minutes(ago), 3, "Z") + "'";
  }

  void expect_all_same_as_scan() {
    const std::string id = "'" + finished_[finished_.size() / 2].text() + "'";
    const std::vector<std::string> conditions = {
        "true",
        "status != 'completed'",
        "status = 'completed' AND completion_result = 'failure'",
        "status IN ('paused', 'backing-off', 'pending') OR target_service_name = 'Mail'",
        "NOT (completion_result = 'success')",
        "completed_at IS NULL OR completed_at >= " + time_ago(30),
        "target_service_name NOT IN ('Echo', NULL) OR pinned_deployment_id IS NULL",
        "'Echo' < target_service_name AND target_handler_name LIKE 'a%'",
        "target_service_key = 'k1'",
        "created_at BETWEEN " + time_ago(70) + " AND " + time_ago(20),
        "modified_at NOT BETWEEN " + time_ago(70) + " AND now() - interval '20 minutes'",
        "created_at < " + time_ago(40) + " OR (created_at = " + time_ago(40) + " AND id > " + id +
            ")",
        "created_at > " + time_ago(50) + " OR target LIKE '%b'",
        "partition_key >= 5000000000000000000 AND partition_key < 13000000000000000000",
        "id IN (" + id + ", '" + finished_.back().text() + "', 'none')"};
    for (const std::string& condition : conditions) {
      const std::string from = " FROM sys_invocation WHERE " + condition;
      for (const std::string& sql :
           {"SELECT status, target_service_name, completion_result, pinned_deployment_id, "
            "count(*)" +
                from + " GROUP BY 1, 2, 3, 4 ORDER BY 1, 2, 3, 4",
            "SELECT target_handler_name, status, count(1), min(created_at), "
            "first_value(id ORDER BY created_at ASC)" +
                from + " GROUP BY 1, 2 ORDER BY 1, 2",
            "SELECT count(retry_count), count(*) FILTER (WHERE status = 'completed'), "
            "max(completed_at)" +
                from,
            "SELECT id, status, target" + from + " ORDER BY modified_at DESC, id LIMIT 9",
            "SELECT id" + from + " ORDER BY completed_at, id DESC LIMIT 1000 OFFSET 3"}) {
        expect_same_as_scan(sql);
      }
    }
  }

  host::ManualLoop loop_;
  AppliedSource source_;
  std::uint64_t draws_ = 0;
  std::vector<wire::InvocationId> unfinished_, finished_;
};

}  // namespace tests
