#include "engine/node/deployment_probe.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "engine/io/http.h"
#include "tests/support/loop_world.h"

namespace perdure::node::deployment_probe_test {
namespace {

class RefusingHttp final : public io::Http {
  Result<std::unique_ptr<io::HttpServer>> serve(std::string_view /*address*/,
                                                io::HttpLimits /*limits*/,
                                                Serve /*serve*/) override {
    return fail(Code::invalid, "the test serves nothing");
  }
  Result<std::unique_ptr<io::HttpCall>> call(const io::HttpTarget& /*target*/,
                                             io::Request /*request*/,
                                             Instant /*deadline*/) override {
    return fail(Code::failed, "connection refused");
  }
};

TEST(DeploymentProbe, ForgetsALostDeploymentOnceItIsRemoved) {
  RefusingHttp http;
  tests::LoopWorld host({.http = &http});
  const wire::DeploymentId id{{.high = 1, .low = 1}};
  DeploymentProbe probe(host.world);
  io::Group probes(host.loop.fibers);
  const auto lost_after_a_poll = [&](const wire::Schema& schema) {
    probe.poll(schema, probes);
    host.loop.run_for(std::chrono::seconds(2));
    membership::HealthReport report;
    probe.add_results(report);
    return report.lost_deployments;
  };
  probe.note_failed_attempt(id.text());
  EXPECT_EQ(lost_after_a_poll({.deployments = {{.id = id, .uri = "http://app:9080/"}}}),
            std::vector{id.text()});
  EXPECT_TRUE(lost_after_a_poll({}).empty());
}

TEST(ProbeHistory, VouchesForAnErraticDeploymentOnlyAfterManySuccesses) {
  ProbeHistory history;
  const Instant start{std::chrono::seconds(1)}, later = start + std::chrono::seconds(2);
  history.succeeded(later);
  EXPECT_FALSE(history.is_reached(later));
  history.succeeded(later);
  EXPECT_TRUE(history.is_reached(later));
  history.failed(start, later);
  EXPECT_FALSE(history.is_lost()) << "a later probe has succeeded";
  history.failed(later, later);
  EXPECT_TRUE(history.is_lost());
  for (int i = 0; i < ProbeHistory::successes_needed_after_failure; ++i) {
    EXPECT_FALSE(history.is_reached(later));
    history.succeeded(later);
  }
  EXPECT_TRUE(history.is_reached(later));
}

}  // namespace
}  // namespace perdure::node::deployment_probe_test
