#include "engine/admin/route_rules.h"

#include <gtest/gtest.h>

namespace perdure::admin {
namespace {

TEST(RouteRules, EveryRouteHasOneThatSuitsItsMethodAndPath) {
  for (const Row& route : rows()) {
    SCOPED_TRACE(route.name);
    const std::optional<Rule> rule = rule_of(route);
    if (!rule) FAIL() << "add the route to route_rules.cpp";
    const bool only_reads = route.method == "GET" || route.path == "/query";
    EXPECT_EQ(rule->right == authz::Right::observe, only_reads);
    for (const auto& [parameter, subject] : {std::pair("{service}", Subject::service),
                                             {"{deployment}", Subject::deployment},
                                             {"{invocation_id}", Subject::invocation},
                                             {"{subscription}", Subject::subscription}}) {
      EXPECT_EQ(route.path.contains(parameter), rule->subject == subject) << parameter;
    }
  }
}

TEST(RouteRules, AnUnknownRouteHasNone) {
  EXPECT_FALSE(rule_of("GET", "/new"));
  EXPECT_FALSE(rule_of("POST", "/console/cluster"));
  Row added = rows().front();
  added.function = [](Call&) { return MaybeReply(); };
  EXPECT_FALSE(rule_of(added));
}

}  // namespace
}  // namespace perdure::admin
