#include "sim/perdure/cluster/full_cluster.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "engine/base/bytes.h"
#include "engine/io/fibers.h"
#include "engine/io/random.h"
#include "engine/node/rooms.h"
#include "sim/framework/world/guests.h"
#include "sim/perdure/cluster/disk_accidents.h"
#include "sim/perdure/cluster/faults_at_rest.h"
#include "sim/perdure/cluster/node_guest.h"
#include "sim/perdure/workloads/requests.h"

namespace perdure::sim {
namespace {

constexpr std::size_t filler_bytes = 16 << 10;
constexpr Duration filler_pause = std::chrono::milliseconds(50);
constexpr Duration purge_pause = std::chrono::seconds(2);
constexpr Duration filler_timeout = std::chrono::seconds(15);
constexpr Duration filled_and_purged_at_most = std::chrono::minutes(5);

class FullClusterClient {
 public:
  FullClusterClient(io::World& world, const std::vector<std::string>& nodes, std::string& awaited)
      : world_(world), nodes_(nodes), awaited_(awaited) {}

  void run() {
    awaited_ = "no call is refused for a full disk";
    while (!send(any_node(), filler_bytes).contains("disk is full")) {
      if (!pause(filler_pause)) return;
    }
    // A call that was still running has to be purged by a later job.
    do {
      (void)request(any_node() + ":9070", "POST", "/jobs",
                    R"({"action":"purge","filter":"idempotency_key LIKE 'fill%'"})");
      if (!pause(purge_pause)) return;
    } while (!std::ranges::all_of(nodes_, [this](const std::string& node) { return works(node); }));
    awaited_.clear();
  }

 private:
  bool works(const std::string& node) {
    std::string refusal = request(node + ":5122", "GET", "/health/ready", "");
    if (refusal.empty()) refusal = send(node, 1);
    if (!refusal.empty()) awaited_ = fmt::format("after the purge, {} says: {}", node, refusal);
    return refusal.empty();
  }

  std::string send(const std::string& node, std::size_t bytes) {
    std::string body;  // It must not compress.
    while (body.size() < bytes) body += fmt::format("{:x}", hash64("filler", ++calls_));
    return request(node + ":8080", "POST", "/Echo/echo/send", std::move(body),
                   fmt::format("fill{}", calls_));
  }

  // Returns why it failed, or nothing.
  std::string request(std::string authority, std::string method, std::string target,
                      std::string body, const std::string& idempotency_key = "") {
    io::Headers headers = {
        {"content-type", idempotency_key.empty() ? "application/json" : "text/plain"}};
    if (!idempotency_key.empty()) headers.push_back({"idempotency-key", idempotency_key});
    const Result<Answered> response = ask(world_,
                                          {.authority = std::move(authority),
                                           .method = std::move(method),
                                           .target = std::move(target),
                                           .headers = std::move(headers),
                                           .body = std::move(body)},
                                          world_.fibers.now() + filler_timeout);
    if (!response) return response.error().detail;
    return response->status / 100 == 2 ? ""
                                       : fmt::format("{} {}", response->status, response->body);
  }

  const std::string& any_node() {
    return nodes_[world_.random.below("filler.node", nodes_.size())];
  }
  bool pause(Duration span) {
    return world_.fibers.sleep_until(world_.fibers.now() + span).has_value();
  }

  io::World& world_;
  const std::vector<std::string>& nodes_;
  std::string& awaited_;
  std::uint64_t calls_ = 0;
};

}  // namespace

bool recovers_by_purge(Experiment& experiment, const Fleet& fleet) {
  Universe& universe = experiment.universe();
  universe.recorder.count("check.full_clusters", 1);
  std::uint64_t failed_writes = 0;
  for (Host* node : fleet.hosts()) {
    failed_writes += node->disk().writes_beyond_capacity();
    node->disk().leave_free(2 * rooms_on(*node).front()->state->disk().reserve_bytes);
  }
  const auto awaited = std::make_shared<std::string>("the client has not started");
  universe.add_host({.name = "filler", .helper = true})
      .start(on_shard_0([nodes = fleet.names(), awaited](io::World& world) {
        FullClusterClient(world, nodes, *awaited).run();
      }));
  if (!comes_to_be(experiment, filled_and_purged_at_most, "liveness.purge",
                   [&] { return *awaited; }))
    return false;
  for (Host* node : fleet.hosts()) failed_writes -= node->disk().writes_beyond_capacity();
  if (!comes_to_be(experiment, Duration(), "disk-reserve",
                   [&] { return failed_writes == 0 ? "" : "a write has found no space"; }))
    return false;
  // The faults that follow assume that every node has space for all replicas.
  for (Host* node : fleet.hosts()) enlarge_disk(experiment, *node);
  return stops_moving_replicas(experiment, fleet);
}

}  // namespace perdure::sim
