#include "sim/perdure/cluster/full_cluster.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "engine/base/bytes.h"
#include "engine/io/fibers.h"
#include "engine/io/random.h"
#include "sim/framework/world/guests.h"
#include "sim/framework/world/ledger.h"
#include "sim/perdure/cluster/disk_accidents.h"
#include "sim/perdure/cluster/settling.h"
#include "sim/perdure/cluster/shard_view.h"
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

  // Returns whether a disk became full.
  bool fill(Duration within) {
    awaited_ = "no call is refused for a full disk";
    const Instant deadline = world_.fibers.now() + within;
    while (!send(any_node(), filler_bytes).contains("disk is full")) {
      if (!pause(filler_pause) || world_.fibers.now() > deadline) return false;
    }
    return true;
  }

  void run() {
    if (!fill(filled_and_purged_at_most)) return;
    // A call that was still running needs a later job. Each adds to the metadata, so they get
    // rarer.
    Duration wait = purge_pause;
    do {
      (void)request(any_node() + ":9070", "POST", "/jobs",
                    R"({"action":"purge","filter":"idempotency_key LIKE 'fill%'"})");
      if (!pause(wait += purge_pause)) return;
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
  std::uint64_t calls_ = world_.random.below("filler.keys", 1 << 30);
};

// A purge frees only what the calls have taken. The metadata's log does not shrink with the small
// segments of a simulation, and the WAL may keep four times its size.
std::uint64_t space_to_fill(Host& node) {
  const ShardView first = shards_on(node).front();
  return 2 * first.state()->disk().reserve_bytes + 4 * first.wals().begin()->second->live_bytes();
}

std::string largest_files(const Fleet& fleet) {
  std::map<std::string, std::uint64_t> bytes;
  for (Host* node : fleet.hosts()) {
    for (const DiskStore::ListedFile& file : node->disk().all_files())
      bytes[node->name() + ":" + kind_of_file(file.path)] += file.bytes;
  }
  std::erase_if(bytes, [](const auto& kind) { return kind.second < 4 * filler_bytes; });
  return fmt::format("\nbytes by kind of file: {}", bytes);
}

Host& add_filler(Universe& universe) {
  return universe.add_host(
      {.name = fmt::format("filler{}", universe.hosts().size()), .helper = true});
}

}  // namespace

void start_filling(Experiment& experiment, const Fleet& fleet, SmallDisks& disks, Duration lasts) {
  for (Host* node : fleet.hosts()) {
    if (is_serving(*node))
      disks.shrink(*node, {.free_bytes = space_to_fill(*node), .lasts = lasts});
  }
  add_filler(experiment.universe()).start(on_shard_0([&fleet, lasts](io::World& world) {
    std::string awaited;
    FullClusterClient(world, fleet.names(), awaited).fill(lasts);
  }));
}

bool recovers_by_purge(Experiment& experiment, const Fleet& fleet) {
  Universe& universe = experiment.universe();
  universe.recorder.count("check.full_clusters", 1);
  // A disk's size follows from what it holds, so a replacement must have its replicas first.
  if (!stops_moving_replicas(experiment, fleet)) return false;
  await_disk_measurements(universe, fleet.hosts());
  std::uint64_t failed_writes = 0;
  for (Host* node : fleet.hosts()) {
    failed_writes += node->disk().writes_beyond_capacity();
    node->disk().leave_free(space_to_fill(*node));
  }
  const auto awaited = std::make_shared<std::string>("the client has not started");
  add_filler(universe).start(on_shard_0([nodes = fleet.names(), awaited](io::World& world) {
    FullClusterClient(world, nodes, *awaited).run();
  }));
  const auto still_wrong = [&] { return awaited->empty() ? "" : *awaited + largest_files(fleet); };
  if (!comes_to_be(experiment, filled_and_purged_at_most, "liveness.purge", still_wrong))
    return false;
  for (Host* node : fleet.hosts()) failed_writes -= node->disk().writes_beyond_capacity();
  // The reserve assumes that snapshots link to the tables' files. Fake tables copy them.
  if (universe.rocks() && failed_writes != 0) {
    experiment.report(
        {.check = "disk-reserve", .subject = "disk", .detail = "a write has found no space"});
    return false;
  }
  // The faults that follow assume that every node has space for all replicas.
  for (Host* node : fleet.hosts()) enlarge_disk(experiment, *node);
  return stops_moving_replicas(experiment, fleet);
}

}  // namespace perdure::sim
