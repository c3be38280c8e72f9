#include "engine/flow/policy.h"

#include <gtest/gtest.h>

namespace perdure::flow::policy_test {
namespace {

tables::InvocationRow caller_of(const char* service) {
  tables::InvocationRow row{.target = {.service = "Caller", .handler = "run"}};
  row.open_calls.emplace_back();
  row.flow = {.stage = tables::FlowStage::running,
              .has_permit = true,
              .deployment = wire::DeploymentId{{.high = 1, .low = 1}},
              .callees = {{.service = service, .handler = "run"}}};
  return row;
}

TEST(FlowPolicy, ACallerBlocksOnlyACalleeUnderItsOwnLimit) {
  wire::Schema schema;
  schema.flow.cluster_limits = {{.subject = "Caller", .limits = {.concurrency = 1}},
                                {.subject = "Other", .limits = {.concurrency = 1}}};
  EXPECT_TRUE(may_block_callee(schema, caller_of("Caller")));
  EXPECT_FALSE(may_block_callee(schema, caller_of("Other")));

  tables::InvocationRow without_slot = caller_of("Caller");
  without_slot.flow->stage = tables::FlowStage::waiting;
  EXPECT_FALSE(may_block_callee(schema, without_slot));
  without_slot.flow.reset();
  EXPECT_FALSE(may_block_callee(schema, without_slot));
}

}  // namespace
}  // namespace perdure::flow::policy_test
