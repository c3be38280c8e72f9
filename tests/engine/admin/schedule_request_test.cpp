// Checks how the timing in a request for a schedule is read.
#include "engine/admin/schedule_request.h"

#include <gtest/gtest.h>

#include <string>

#include "tests/engine/admin/pretence.h"

namespace tests::schedule_request_test {
namespace {

std::string error_of(const std::string& cron) {
  AdminBench bench;
  bench.registry.schema.services.at(1).handlers = {{.name = "a"}};
  const auto put = admin::schedule_request("name", R"({"target": "M/a", "cron": ")" + cron + "\"}",
                                           bench.registry.schema);
  return put ? "" : put.error().detail;
}

TEST(ScheduleRequest, AnExpressionOfEventBridgeIsRefused) {
  for (const char* cron : {"30 7 * * ? *", "0/10 * * * ? *", "0 18 ? * 2-6 *", "0 8 1 * ? 2031",
                           "cron(30 7 * * ? *)", "TZ=UTC 30  7 * * ? *"}) {
    EXPECT_TRUE(error_of(cron).contains("EventBridge")) << cron << ": " << error_of(cron);
  }
  for (const char* cron : {"30 7 * * ?", "30 7 ? * mon", "0 30 7 * * ?", "0 30 7 ? * mon"})
    EXPECT_EQ(error_of(cron), "");
}

TEST(ScheduleRequest, AnIntervalIsReadLikeASetting) {
  EXPECT_EQ(error_of("@every 1.5 Days"), "");
  EXPECT_TRUE(error_of("@every 1,500s").starts_with("every: "));
}

}  // namespace
}  // namespace tests::schedule_request_test
