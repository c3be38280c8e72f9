#include "engine/invoker/callee.h"

#include <gtest/gtest.h>

#include "engine/wire/scope.h"
#include "tests/engine/invoker/schema_of_tests.h"
#include "tests/support/counting_random.h"

namespace {

using namespace perdure;

class ScopedCallee : public testing::Test {
 protected:
  auto call(std::string_view scope, std::string_view limit_key) {
    const std::optional<std::string> no_key;
    return invoker::resolve_callee({.partition_key = 7},
                                   {.service = "Svc",
                                    .handler = "echo",
                                    .idempotency_key = &no_key,
                                    .scope = scope,
                                    .limit_key = limit_key},
                                   around_);
  }
  auto attach(std::optional<std::string> scope) {
    return invoker::resolve_scoped_attach(
        {.target =
             wire::WorkflowTarget{
                 .workflow_name = "W", .workflow_key = "k", .scope = std::move(scope)}},
        around_);
  }

  tests::CountingRandom random_;
  const wire::Schema schema_ = tests::schema();
  const wire::EffectiveOptions defaults_;
  invoker::Surroundings around_{.schema = schema_, .defaults = defaults_, .random = random_};
};

TEST_F(ScopedCallee, LeavesThePartitionOfItsCaller) {
  EXPECT_EQ(call("", "").value().id.partition_key, 7U);
  EXPECT_EQ(call("t1", "a").value().id.partition_key, wire::keyed_partition_key("t1"));
}

TEST_F(ScopedCallee, OfAnAttachHasTheIdThatRestateGivesIt) {
  EXPECT_EQ(attach("t1").value().value().id.text(), "inv_1iyF5Za7tVoR4XeaNINTcXfVUTUF7fIiZr");
  EXPECT_FALSE(attach(std::nullopt).value());
  EXPECT_FALSE(attach(""));
}

TEST_F(ScopedCallee, IsRefusedUntilTheClusterIsUpgraded) {
  around_.allows_scopes = false;
  EXPECT_TRUE(call("", ""));
  EXPECT_FALSE(call("t1", ""));
  EXPECT_FALSE(attach("t1"));
}

}  // namespace
