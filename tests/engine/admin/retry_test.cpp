// A retry whose facts change while it is submitted. The stand-in for the partitions drops each one.
#include <gtest/gtest.h>

#include "tests/engine/admin/pretence.h"

namespace tests::retry_test {
namespace {

class OvertakenPartitions final : public PretendPartitionsOfAdmin {
 public:
  Result<admin::Submitted> submit(std::uint64_t key, std::string_view record,
                                  Instant deadline) override {
    if (is_retried_by_another) ++stages.begin()->second.repair.value().retries;
    return PretendPartitionsOfAdmin::submit(key, record, deadline);
  }
  bool is_retried_by_another = false;
};

TEST(Retry, IsSubmittedAgainOnlyForTheSameFailure) {
  const wire::InvocationId id{.partition_key = 1, .uuid = {.high = 2, .low = 3}};
  for (const bool is_retried_by_another : {false, true}) {
    AdminBench bench;
    OvertakenPartitions partitions;
    partitions.is_retried_by_another = is_retried_by_another;
    partitions.stages[id] = {
        .stage = admin::Stage::completed, .has_failed = true, .repair = wire::Repair()};
    admin::Past& past = partitions.pasts[id] = {.target = {.service = "M", .handler = "a"},
                                                .failure = wire::Failure{.code = 500}};
    wire::put_message(past.journal, wire::MessageType::input_command, wire::InputCommand());
    admin::Admin admin({bench.loop.clock, bench.loop.fibers, bench.random, bench.trace,
                        bench.registry, partitions, bench.queries},
                       bench.options);
    PretendExchange exchange({.method = "PATCH", .target = "/invocations/" + id.text() + "/retry"},
                             {});
    ASSERT_TRUE(bench.loop.run([&] { admin.serve(exchange); }));
    EXPECT_EQ(partitions.records.size(), is_retried_by_another ? 1U : 3U);
  }
}

}  // namespace
}  // namespace tests::retry_test
