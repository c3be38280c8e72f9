#include "engine/authz/permissions.h"

#include <gtest/gtest.h>

#include "engine/authz/visible.h"
#include "engine/base/pattern.h"
#include "engine/wire/service_protocol.h"

namespace perdure::authz {
namespace {

Permissions with_role(Right role, std::string_view pattern) {
  Permissions permissions;
  permissions.grant_role(role, pattern);
  return permissions;
}

TEST(Pattern, MatchesWholeNames) {
  for (const char* pattern : {"OrdersApi", "Orders*", "*Api", "*", "O*s*i", "OrdersApi**"})
    EXPECT_TRUE(matches_pattern(pattern, "OrdersApi")) << pattern;
  for (const char* pattern : {"Orders", "orders*", "Api*", "", "OrdersApi*i", "*Orders"})
    EXPECT_FALSE(matches_pattern(pattern, "OrdersApi")) << pattern;
}

TEST(Permissions, EachRoleHasItsRights) {
  EXPECT_EQ(with_role(Right::invoke, "A").text(), "invoke:A");
  EXPECT_EQ(with_role(Right::observe, "A").text(), "observe:A");
  EXPECT_EQ(with_role(Right::read, "A").text(), "observe:A read:A");
  EXPECT_EQ(with_role(Right::operate, "A").text(), "observe:A operate:A");
  EXPECT_EQ(with_role(Right::deploy, "A").text(), "observe:A deploy:A");
  EXPECT_EQ(with_role(Right::admin, "A").text(),
            "invoke:A observe:A read:A operate:A deploy:A admin:A");
}

TEST(Permissions, APatternNeedsTheRightForAllThatItMatches) {
  const Permissions permissions = with_role(Right::deploy, "Orders*");
  const Caller caller(&permissions);
  for (const char* covered : {"Orders", "Orders*", "OrdersEu*", "Orders*Api"})
    EXPECT_TRUE(caller.may(Right::deploy, covered)) << covered;
  for (const char* wider : {"*", "Order*", "*Orders", "Billing"})
    EXPECT_FALSE(caller.may(Right::deploy, wider)) << wider;
  EXPECT_TRUE(caller.may_any(Right::deploy));
  EXPECT_FALSE(caller.may_any(Right::read));
}

TEST(Permissions, TheStoredTextIsCanonicalAndIgnoresUnknownWords) {
  EXPECT_EQ(Permissions::from_text("read:B read:Ab read:A* later:* read: read observe:C").text(),
            "observe:C read:A* read:B");
}

wire::Schema shared_deployment() {
  wire::Schema schema;
  schema.services.resize(2);
  schema.services[0].name = "Orders";
  schema.services[1].name = "Billing";
  wire::Deployment& deployment = schema.deployments.emplace_back();
  deployment.uri = "http://host/?code=KEY";
  deployment.additional_headers = {{.key = "x-key", .value = "KEY"}};
  deployment.services = schema.services;
  return schema;
}

TEST(VisibleSchema, ASharedDeploymentShowsNeitherTheOtherServiceNorItsCredentials) {
  const Permissions permissions = with_role(Right::admin, "Orders");
  const wire::Schema visible = visible_schema(Caller(&permissions), shared_deployment());
  ASSERT_EQ(visible.deployments.size(), 1U);
  EXPECT_EQ(visible.deployments[0].uri, "http://host/?code=***");
  for (const char* hidden : {"Billing", "KEY"})
    EXPECT_FALSE(wire::encode(visible).contains(hidden)) << hidden;
  EXPECT_EQ(
      service_without(Caller(&permissions), Right::deploy, shared_deployment().deployments[0]),
      all_services);
}

TEST(VisibleSchema, IsWholeForAnAdministratorOfAllServices) {
  const Permissions permissions = with_role(Right::admin, "*");
  EXPECT_EQ(wire::encode(visible_schema(Caller(&permissions), shared_deployment())),
            wire::encode(shared_deployment()));
}

TEST(MaskedHeaders, AreMaskedInTheInputAndInCalls) {
  const std::vector<wire::KeyValue> headers = {
      {.key = "cookie", .value = "KEY"},
      {.key = "x-restate-ingress-path", .value = "/A/b?token=KEY"},
      {.key = "content-type", .value = "text/plain"}};
  std::string frames;
  const auto add = [&](wire::MessageType type, auto command) {
    command.headers = headers;
    wire::put_frame(frames, type, wire::encode(command));
  };
  add(wire::MessageType::input_command, wire::InputCommand());
  add(wire::MessageType::call_command, wire::CallCommand());
  add(wire::MessageType::one_way_call_command, wire::OneWayCallCommand());
  const std::string masked = with_masked_headers(frames);
  EXPECT_EQ(masked.size(), frames.size());  // "***" is as long as "KEY".
  EXPECT_FALSE(masked.contains("KEY"));
  EXPECT_TRUE(masked.contains("text/plain"));
}

}  // namespace
}  // namespace perdure::authz
