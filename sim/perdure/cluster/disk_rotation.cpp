#include "sim/perdure/cluster/disk_rotation.h"

#include <fmt/format.h>

#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>
#include <vector>

#include "engine/io/fibers.h"
#include "sim/framework/world/guests.h"
#include "sim/perdure/cluster/faults_at_rest.h"
#include "sim/perdure/workloads/requests.h"

namespace perdure::sim {
namespace {

constexpr std::size_t disks_replaced = 3;
constexpr Duration poll_interval = std::chrono::milliseconds(100);
constexpr Duration poll_timeout = std::chrono::seconds(5);

// Without a spare node, writes wait for the replacement, but the data must survive.
bool lacks_only_a_spare(const Answered& response) {
  return response.body.contains("no_spare") &&
         nlohmann::json::parse(response.body).at("reasons").size() == 1;
}

// Polls each node in turn until it responds with status 200.
bool wait_for(Experiment& experiment, const std::string& client,
              const std::vector<std::string>& nodes, const std::string& target) {
  const auto obstacle = std::make_shared<std::string>("no node has responded");
  const auto poll = [nodes, target, obstacle](io::World& world) {
    for (auto node = nodes.begin(); node != nodes.end();) {
      const Result<Answered> response =
          ask(world, {.authority = *node + ":5122", .method = "GET", .target = target},
              world.fibers.now() + poll_timeout);
      if (response && (response->status == 200 || lacks_only_a_spare(*response))) {
        ++node;
        continue;
      }
      *obstacle = fmt::format("GET {} on {}: {}", target, *node,
                              response ? response->body : response.error().detail);
      if (!world.fibers.sleep_until(world.fibers.now() + poll_interval)) return;
    }
    obstacle->clear();
  };
  experiment.universe().add_host({.name = client, .helper = true}).start(on_shard_0(poll));
  return comes_to_be(experiment, rest_at_most, "liveness.disk-rotation", [&] { return *obstacle; });
}

}  // namespace

bool survives_disk_rotation(Experiment& experiment, const Fleet& fleet) {
  Dice dice = experiment.dice("cluster.disk_rotation");
  const std::vector<Host*>& hosts = fleet.hosts();
  const std::size_t first = dice.below(hosts.size());
  const bool trusts_readiness = dice.below(2) == 0;
  for (std::size_t turn = 0; turn < disks_replaced; ++turn) {
    const std::string client = fmt::format("orchestrator{}", turn);
    const std::string& any_node = fleet.names()[dice.below(hosts.size())];
    const bool may_take = turn > 0 && trusts_readiness
                              ? wait_for(experiment, client, fleet.names(), "/health/ready")
                              : wait_for(experiment, client, {any_node}, "/cluster/safe");
    if (!may_take) return false;
    experiment.universe().recorder.count("check.disks_rotated", 1);
    Host& host = *hosts[(first + turn) % hosts.size()];
    if (host.up()) host.crash(Death::power_loss);
    host.wipe();
    host.restart_after(nanos(poll_interval));
  }
  return comes_to_rest(experiment, fleet);
}

}  // namespace perdure::sim
