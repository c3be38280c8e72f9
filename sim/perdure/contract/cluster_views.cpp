// What status, probes and metrics say about a healthy cluster, compared with how it was set up.
#include <fmt/format.h>

#include <map>

#include "engine/base/number.h"
#include "sim/perdure/check/obligations.h"
#include "sim/perdure/contract/cases.h"

namespace perdure::sim::contract {
namespace {

constexpr Rule passes_probes = {"monitoring.md#liveness-and-readiness",
                                "A healthy node is live and ready."};
constexpr Rule shows_status = {"monitoring.md#cluster-status",
                               "Status has the nodes, the placement and the logs."};
constexpr Rule shows_gauges = {"monitoring.md#metrics", "The gauges agree with the status."};
constexpr Rule shows_replication = {"cluster.md#choose-the-replication",
                                    "The replication is the one that was set."};
constexpr Rule is_safe = {"recovery.md#a-lost-disk",
                          "A healthy cluster is safe if writes go on without any one node."};

// Null if the series is missing.
Json gauge_in(const std::string& metrics, const std::string& series) {
  const std::size_t line = metrics.find("\nperdure_" + series + " ");
  if (line == std::string::npos) return nullptr;
  const std::size_t begin = metrics.find(' ', line) + 1;
  return Json::parse(metrics.substr(begin, metrics.find('\n', begin) - begin));
}

void check_node(Session& s, const std::string& name, const Json& status) {
  const Json node = item_with(status.at("nodes"), "name", name);
  s.expect_members(shows_status, node,
                   {{"state", "active"}, {"health", "alive"}, {"node", name + ":5122"}});
  std::map<std::string, int> modes = {{"leader", 0}, {"follower", 0}, {"broken", 0}};
  for (const Json& replica : status.at("partitions")) {
    if (replica.at("node") == node.at("id")) ++modes[replica.at("mode")];
  }
  for (const char* probe : {"GET /health", "GET /health/live", "GET /health/ready"})
    s.expect_status(passes_probes, s.node_port(probe, name), 200);
  const std::string metrics = s.node_port("GET /metrics", name).body;
  Json promised = {{"live", 1},
                   {"ready", 1},
                   {"data_loss_reports", 0},
                   {R"(cluster_nodes{health="alive"})", s.setup().shape.nodes}};
  for (const auto& [mode, count] : modes)
    promised[fmt::format(R"(partitions{{mode="{}"}})", mode)] = count;
  Json observed;
  for (const auto& [series, value] : promised.items()) observed[series] = gauge_in(metrics, series);
  s.expect_equal(shows_gauges, observed, promised);
}

}  // namespace

void check_cluster_views(Session& s) {
  const Setup& setup = s.setup();
  const FleetShape& shape = setup.shape;
  const std::string& asked = setup.nodes[s.below(setup.nodes.size())];
  const Json status = s.node_port("GET /cluster/status", asked).json;
  s.expect_members(shows_status, status,
                   {{"cluster", setup.options.cluster_name}, {"paused", false}});
  s.expect_equal(shows_status, status.at("nodes").size(), shape.nodes);
  for (const std::string& node : setup.nodes) check_node(s, node, status);

  const std::string replication =
      fmt::format("{{{}node: {}}}", shape.zones > 1 ? fmt::format("zone: {}, ", shape.zones) : "",
                  shape.copies);
  const Json placement = s.node_port("GET /cluster/partitions", asked).json;
  const Json logs = s.node_port("GET /cluster/logs", asked).json.at("logs");
  s.expect_equal(shows_replication, placement.at("replication"), replication);
  s.expect_equal(shows_status, status.at("partitions").size(), logs.size() * shape.copies);
  for (const Json& line : placement.at("partitions")) {
    const Json open = item_with(logs, "partition", line.at("id")).at("loglets").back();
    s.expect_members(shows_replication, open,
                     {{"replication", replication}, {"sequencer", line.at("leader")}});
    Json leaders = Json::array();
    for (const Json& replica : status.at("partitions")) {
      if (replica.at("id") == line.at("id") && replica.at("mode") == "leader")
        leaders.push_back(replica.at("node"));
    }
    s.expect_equal(shows_status, leaders, Json::array({line.at("leader")}));
  }
  bool has_spare = true;
  for (std::uint32_t node = 0; node < shape.nodes; ++node)
    has_spare &= others_suffice(shape, {node});
  s.eventually(
      is_safe, [&] { return s.node_port("GET /cluster/safe", asked).json.at("status"); },
      has_spare ? "safe" : "unsafe", std::chrono::seconds(5));

  s.admin_ok("GET /health");
  s.admin_ok("GET /openapi");
  if (s.one_in(4)) s.admin_ok("POST /export");
  s.expect_members(shows_status, s.admin_ok("GET /version"),
                   {{"min_admin_api_version", 2}, {"max_admin_api_version", 4}});
  s.expect_members(shows_status, s.admin_ok("GET /console/series?window=1m"),
                   {{"window_ms", 60'000}});
  const Json health = s.admin_ok("GET /cluster-health");
  s.expect_equal(shows_status, health.at("metadata_cluster_health").at("members").size(),
                 shape.voters());
}

}  // namespace perdure::sim::contract
