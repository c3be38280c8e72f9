#include "engine/telemetry/handler_metrics.h"

#include <gtest/gtest.h>

#include "tests/support/silent_trace.h"

namespace perdure::telemetry {
namespace {

TEST(HandlerMetrics, LabelTheFirstHandlersOfTheSchemaAndFoldTheRest) {
  wire::Schema schema;
  schema.services.push_back({.name = "S"});
  for (std::size_t i = 0; i < 2 * HandlerMetrics::handlers_max; ++i) {
    schema.services[0].handlers.push_back({.name = "h" + std::to_string(i)});
  }
  tests::SilentTrace trace;
  HandlerMetrics metrics(trace, [&schema]() -> const wire::Schema& { return schema; });
  metrics.of("S", "h999").attempt_failed();
  metrics.of("Deleted", "h").attempt_failed();
  metrics.of("S", "h0").attempt_failed();
  metrics.declare_all();

  EXPECT_EQ(
      trace.counts.at(R"x(invocation.attempt_failures{service="(other)",handler="(other)"})x"), 2U);
  EXPECT_EQ(trace.counts.at(R"(invocation.attempt_failures{service="S",handler="h0"})"), 1U);
  EXPECT_EQ(trace.counts.at(R"(invocation.attempt_failures{service="S",handler="h499"})"), 0U);
  EXPECT_EQ(trace.counts.size(), 7 * (HandlerMetrics::handlers_max + 1));
}

}  // namespace
}  // namespace perdure::telemetry
