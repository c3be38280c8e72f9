// The tables of queues, over stored rows. tests/e2e/limits.test.ts covers those of limits.
#include <gtest/gtest.h>

#include "engine/query/queries.h"
#include "host/manual_loop.h"
#include "tests/engine/query/pretend_source.h"

namespace tests {
namespace {

class QueueTables : public testing::Test {
 protected:
  std::string ask(std::string_view sql) {
    std::string response;
    EXPECT_TRUE(loop.run([&] {
      const auto rows = queries.run(sql, query::Format::json, loop.in(seconds(30)));
      response = rows ? *rows : rows.error().detail;
    }));
    return response;
  }

  host::ManualLoop loop;
  PretendSource source;
  query::Queries queries{loop.clock, loop.fibers, source};
};

TEST_F(QueueTables, CountEntriesByStageWithoutExpiredOnes) {
  EXPECT_EQ(ask("SELECT service_name AS s, num_inbox AS i, num_running AS r, num_finished AS f "
                "FROM sys_vqueue_meta ORDER BY 1"),
            R"({"rows":[{"s":"Cart","i":2,"r":1,"f":0},{"s":"Echo","i":0,"r":1,"f":1}]})");
  EXPECT_EQ(ask("SELECT blocked_on, num_inbox FROM sys_scheduler"),
            R"({"rows":[{"blocked_on":"lock","num_inbox":2}]})");
  EXPECT_EQ(ask("SELECT count(*) AS n FROM sys_vqueues v JOIN sys_vqueue_meta m ON v.id = m.id "
                "JOIN sys_vqueue_entry_status s ON s.entry_id = v.entry_id AND s.vqueue_id = m.id"),
            R"({"rows":[{"n":5}]})");
}

TEST_F(QueueTables, ListEachQueueOnceIfOnePartitionKeyHasMoreThanFitInMemory) {
  constexpr std::uint64_t objects = 50'100;
  tables::InvocationRow row{.status = tables::Suspended{}};
  row.target = {.handler_type = wire::HandlerType::exclusive, .service = "Many", .scope = "s"};
  for (std::uint64_t i = 0; i < objects + 500; ++i) {
    const wire::InvocationId id{.partition_key = 7, .uuid = {.low = i}};
    row.target.key = std::to_string(i % objects);
    source.put(id, tables::live_key(id), wire::encode(row));
  }
  EXPECT_EQ(ask("SELECT count(*) AS n, sum(num_suspended) AS entries FROM sys_vqueue_meta"),
            R"({"rows":[{"n":50102,"entries":50600}]})");
}

}  // namespace
}  // namespace tests
