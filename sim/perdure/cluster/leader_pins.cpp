#include "sim/perdure/cluster/leader_pins.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>
#include <utility>

#include "engine/io/fibers.h"
#include "engine/io/random.h"
#include "sim/framework/world/guests.h"
#include "sim/perdure/cluster/settling.h"
#include "sim/perdure/workloads/requests.h"

namespace perdure::sim {
namespace {

constexpr Duration pin_request_timeout = std::chrono::seconds(5);
constexpr Duration pin_poll = std::chrono::milliseconds(100);

}  // namespace

LeaderPins::LeaderPins(Experiment& experiment, std::vector<std::string> nodes)
    : experiment_(experiment), nodes_(std::move(nodes)) {
  experiment.universe()
      .add_host({.name = "leader_pins", .helper = true})
      .start(on_shard_0([this](io::World& world) { run(world); }));
}

bool LeaderPins::release() {
  is_released_ = true;
  return comes_to_be(experiment_, rest_at_most, "liveness.at-rest",
                     [this] { return is_done_ ? "" : "the leaders cannot be unpinned"; });
}

void LeaderPins::run(io::World& world) {
  for (bool is_pinned = false; !is_done_;) {
    if (is_released_) {
      is_done_ = make_all(world, false);
    } else if (!is_pinned) {
      is_pinned = make_all(world, true);
    }
    if (!world.fibers.sleep_until(world.fibers.now() + pin_poll)) return;
  }
}

bool LeaderPins::make_all(io::World& world, bool pinned) {
  const std::string authority = nodes_[world.random.below("pins.node", nodes_.size())] + ":5122";
  const auto request = [&](std::string method, const std::string& path) {
    return ask(world,
               {.authority = authority,
                .method = std::move(method),
                .target = "/cluster/partitions" + path},
               world.fibers.now() + pin_request_timeout);
  };
  const Result<Answered> placement = request("GET", "");
  if (!placement || placement->status != 200) return false;
  const nlohmann::json partitions = nlohmann::json::parse(placement->body).at("partitions");
  bool were_all = !partitions.empty();
  for (const nlohmann::json& partition : partitions) {
    if ((partition.at("pinned") != 0) == pinned) continue;
    were_all = false;
    const std::string id = partition.at("id").dump(), leader = partition.at("leader").dump();
    (void)request("POST", pinned ? fmt::format("/{}/pin/{}", id, leader) : "/" + id + "/unpin");
  }
  return were_all;
}

}  // namespace perdure::sim
