#include "engine/telemetry/trace_context.h"

#include <gtest/gtest.h>

#include "engine/telemetry/tracer.h"

namespace perdure::telemetry {
namespace {

const std::string valid_ids = "0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331";

std::optional<TraceContext> parsed(const std::string& traceparent) {
  return context_of_request({{"traceparent", traceparent}});
}

TEST(TraceContext, ReadsATraceparent) {
  const TraceContext expected{.trace = {0x0af7651916cd43dd, 0x8448eb211c80319c},
                              .span = 0xb7ad6b7169203331,
                              .sampled = true};
  EXPECT_EQ(parsed("00-" + valid_ids + "-01"), expected);
  EXPECT_EQ(parsed("00-" + valid_ids + "-05"), expected);
  EXPECT_EQ(parsed("00-" + valid_ids + "-03")->stored(), "00-" + valid_ids + "-03");
  EXPECT_EQ(parsed("cc-" + valid_ids + "-01-a-later-version"), expected);
  EXPECT_FALSE(parsed("00-" + valid_ids + "-02")->sampled);
  EXPECT_EQ(expected.stored(), "00-" + valid_ids + "-01");
}

TEST(TraceContext, IgnoresAnInvalidTraceparent) {
  for (const std::string& text : std::vector<std::string>{
           "", "00-1-2-01", "ff-" + valid_ids + "-01", "00-" + valid_ids + "-01-more",
           "cc-" + valid_ids + "-01.more", "00-" + valid_ids + "-0g", "00_" + valid_ids + "-01",
           "00-0AF7651916CD43DD8448EB211C80319C-b7ad6b7169203331-01",
           "00-00000000000000000000000000000000-b7ad6b7169203331-01",
           "00-0af7651916cd43dd8448eb211c80319c-0000000000000000-01"}) {
    EXPECT_EQ(parsed(text), std::nullopt) << text;
  }
}

TEST(TraceContext, CarriesTheTracestateFromTheRequestToTheHandler) {
  const io::Header parent = {"traceparent", "00-" + valid_ids + "-01"};
  const auto context = context_of_request({{"tracestate", "a=1"}, parent, {"tracestate", "b=2"}});
  ASSERT_TRUE(context);
  EXPECT_EQ(context_of_stored(context->stored()), context);
  io::Headers sent;
  add_trace_headers(sent, context->stored());
  EXPECT_EQ(sent, (io::Headers{parent, {"tracestate", "a=1,b=2"}}));
}

TEST(TraceContext, LimitsTheTracestate) {
  const auto state_of = [](const std::string& state) {
    return context_of_request({{"traceparent", "00-" + valid_ids + "-01"}, {"tracestate", state}})
        ->state;
  };
  EXPECT_EQ(state_of("a=1 ,b=" + std::string(600, 'x')), "a=1");
  EXPECT_EQ(state_of("b=" + std::string(600, 'x')), "");
  EXPECT_EQ(state_of("a=\xff"), "");
}

TEST(TraceContext, DerivesTheSameIdsInEveryRelease) {
  const wire::InvocationId id{.partition_key = 3, .uuid = {4, 5}};
  EXPECT_EQ(hex_of(invocation_span_id({1, 2}, id)), "9946e7fdf179f022");
  EXPECT_EQ(hex_of(call_span_id({1, 2}, id)), "663023a68ca4cf2c");
}

TEST(Sampler, FollowsTheParentOnlyIfAskedTo) {
  EXPECT_TRUE(is_sampled({.follows_parent = true, .ratio = 0}, {1, 2}, true));
  EXPECT_FALSE(is_sampled({.follows_parent = true, .ratio = 1}, {1, 2}, false));
  EXPECT_FALSE(is_sampled({.follows_parent = false, .ratio = 0}, {1, UINT64_MAX}, true));
  EXPECT_TRUE(is_sampled({.follows_parent = false, .ratio = 1}, {1, 0}, false));
}

TEST(Sampler, SamplesItsShareOfTraceIds) {
  int sampled = 0;
  for (std::uint64_t i = 0; i < 1024; ++i) {
    sampled += is_sampled({.ratio = 0.25}, {1, i << 46}, std::nullopt) ? 1 : 0;
  }
  EXPECT_EQ(sampled, 256);
}

}  // namespace
}  // namespace perdure::telemetry
