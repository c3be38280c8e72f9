#include "sim/perdure/cluster/disk_rotation.h"

#include <fmt/format.h>

#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>
#include <vector>

#include "engine/io/fibers.h"
#include "sim/framework/world/guests.h"
#include "sim/perdure/check/properties.h"
#include "sim/perdure/workloads/requests.h"

namespace perdure::sim {
namespace {

constexpr Duration poll_interval = std::chrono::milliseconds(100);
constexpr Duration poll_timeout = std::chrono::seconds(5);

// Without a spare node, writes wait for the replacement, but the data must survive.
bool lacks_only_a_spare(const Answered& response) {
  return response.body.contains("no_spare") &&
         nlohmann::json::parse(response.body).at("reasons").size() == 1;
}

// A disk that fills quickly becomes critical without a report that it is full.
bool has_any_disk_filled(const Universe& universe) {
  const auto& marks = universe.recorder.marks();
  return marks.contains("node.disk.full") || marks.contains("node.disk.critical");
}

// Polls each node in turn until it responds with status 200. Returns false if it was cancelled.
bool wait_for(io::World& world, RotationProgress& progress, const std::vector<std::string>& nodes,
              const std::string& target) {
  for (auto node = nodes.begin(); node != nodes.end() && !progress.is_cancelled;) {
    const Result<Answered> response =
        ask(world, {.authority = *node + ":5122", .method = "GET", .target = target},
            world.fibers.now() + poll_timeout);
    if (response && (response->status == 200 || lacks_only_a_spare(*response))) {
      ++node;
      continue;
    }
    progress.obstacle = fmt::format("GET {} on {}: {}", target, *node,
                                    response ? response->body : response.error().detail);
    if (!world.fibers.sleep_until(world.fibers.now() + poll_interval)) return false;
  }
  return !progress.is_cancelled;
}

void replace_disk_soon(Universe& universe, Host& host) {
  universe.loop.after(0, Life(), Kind::nemesis, 0, [&universe, &host] {
    universe.recorder.count("check.disks_rotated", 1);
    universe.recorder.count(property::its_word, 1);
    if (host.up()) host.crash(Death::power_loss);
    host.wipe();
    host.restart_after(nanos(poll_interval));
  });
}

}  // namespace

std::shared_ptr<RotationProgress> start_disk_rotation(Experiment& experiment, const Fleet& fleet,
                                                      std::size_t first, std::uint32_t disks) {
  Universe& universe = experiment.universe();
  auto progress = std::make_shared<RotationProgress>();
  const auto rotate = [=, &experiment, &universe, &fleet](io::World& world) {
    Dice dice = experiment.dice("cluster.disk_rotation");
    const std::vector<std::string>& nodes = fleet.names();
    const bool trusts_readiness = dice.below(2) == 0;
    for (std::uint32_t turn = 0;; ++turn) {
      bool may_take =
          turn > 0 && trusts_readiness && wait_for(world, *progress, nodes, "/health/ready");
      // The manual says that readiness does not wait for all copies beside a full disk.
      if (!may_take || has_any_disk_filled(universe))
        may_take = wait_for(world, *progress, {nodes[dice.below(nodes.size())]}, "/cluster/safe");
      if (!may_take || turn == disks) break;
      replace_disk_soon(universe, *fleet.hosts()[(first + turn) % nodes.size()]);
      ++progress->replaced;
      if (!world.fibers.sleep_until(world.fibers.now() + std::chrono::milliseconds(1))) break;
    }
    progress->obstacle.clear();
  };
  universe
      .add_host({.name = fmt::format("orchestrator{}", universe.hosts().size()), .helper = true})
      .start(on_shard_0(rotate));
  return progress;
}

}  // namespace perdure::sim
