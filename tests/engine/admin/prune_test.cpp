// What POST /deployments/prune does when the world changes, or its request is wrong.
#include <gtest/gtest.h>

#include <functional>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>

#include "engine/wire/traffic_split.h"
#include "tests/engine/admin/pretence.h"

namespace tests::prune_test {
namespace {

constexpr wire::DeploymentId old_id{{.high = 1, .low = 1}}, new_id{{.high = 2, .low = 2}};

class EditableRegistry final : public PretendRegistry {
 public:
  EditableRegistry() : PretendRegistry(old_id) {
    wire::Deployment newer = schema.deployments.front();
    newer.id = new_id;
    for (wire::Service& service : newer.services) {
      service.deployment = new_id;
      ++service.revision;
    }
    schema.deployments.push_back(std::move(newer));
    wire::resolve_services(schema);
  }
  admin::OrRefused<wire::Schema> edit(
      std::string_view /*feature*/,
      const std::function<admin::OrRefused<void>(wire::Schema&)>& change) override {
    TRY_VOID(change(schema));
    return schema;
  }
};

class Prune : public testing::Test, private admin::Queries {
 protected:
  PretendExchange prune(std::string body) {
    PretendExchange exchange({.method = "POST",
                              .target = "/deployments/prune",
                              .headers = {{"content-type", "application/json"}}},
                             PretendExchange::Pieces{std::move(body)});
    admin::Admin admin({bench_.loop.clock, bench_.loop.fibers, bench_.random, bench_.trace,
                        registry_, bench_.partitions, *this},
                       bench_.options);
    EXPECT_TRUE(bench_.loop.run([&] { admin.serve(exchange); }));
    return exchange;
  }

  EditableRegistry registry_;
  std::function<Result<std::string>()> answer_ = [] { return std::string(R"({"rows":[]})"); };

 private:
  Result<std::string> query(std::string_view /*sql*/, bool /*as_json*/,
                            Instant /*deadline*/) override {
    return answer_();
  }

  AdminBench bench_;
};

TEST_F(Prune, RemovesAReplacedDeploymentWithItsLimit) {
  registry_.schema.flow.cluster_limits = {{.subject = "/" + old_id.text(), .is_paused = true}};
  EXPECT_EQ(nlohmann::json::parse(prune("{}").body).at("removed").at(0).at("id"), old_id.text());
  EXPECT_EQ(registry_.schema.deployments.size(), 1U);
  EXPECT_TRUE(registry_.schema.flow.cluster_limits.empty());
}

TEST_F(Prune, KeepsADeploymentThatARollbackBringsBackDuringTheCount) {
  answer_ = [this] {
    EXPECT_TRUE(wire::roll_back(registry_.schema, new_id));
    return std::string(R"({"rows":[]})");
  };
  EXPECT_EQ(prune("{}").body, R"({"removed":[],"draining":[]})");
  EXPECT_EQ(registry_.schema.deployments.size(), 2U);
}

TEST_F(Prune, RemovesNothingIfAPartitionCannotBeRead) {
  answer_ = [] { return fail(Code::timed_out, "partition 3 has no leader"); };
  const PretendExchange exchange = prune("{}");
  EXPECT_EQ(exchange.reply.status, 503);
  EXPECT_TRUE(exchange.body.contains("partition 3 has no leader"));
  EXPECT_EQ(registry_.schema.deployments.size(), 2U);
}

TEST_F(Prune, RefusesWhatItWouldIgnore) {
  for (const char* body : {R"({"dryrun":true})", R"({"keep":3})", R"({"dry_run":"yes"})", "[]"})
    EXPECT_EQ(prune(body).reply.status, 400) << body;
  EXPECT_EQ(registry_.schema.deployments.size(), 2U);
}

}  // namespace
}  // namespace tests::prune_test
