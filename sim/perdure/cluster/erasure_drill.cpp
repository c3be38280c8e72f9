#include "sim/perdure/cluster/erasure_drill.h"

#include <map>
#include <memory>
#include <set>
#include <string>

#include "engine/io/fibers.h"
#include "sim/framework/disk/disk_store.h"
#include "sim/framework/world/guests.h"
#include "sim/perdure/check/idle_cluster.h"
#include "sim/perdure/cluster/drill_deployments.h"
#include "sim/perdure/cluster/settling.h"
#include "sim/perdure/cluster/shard_view.h"

namespace perdure::sim {
namespace {

constexpr std::string_view erased_input = "q7Zk2VxN9bTfLw4RmYc8";
constexpr Duration drilled_erasure_max = std::chrono::minutes(2);

std::string first_file_with_input(Host& node, std::string_view except_in = "") {
  for (const DiskStore::Entry& entry : node.disk().all_entries()) {
    if (!except_in.empty() && entry.path.starts_with(except_in)) continue;
    if (!entry.is_folder && node.disk().bytes(entry.path).value_or("").contains(erased_input))
      return node.name() + ":" + entry.path;
  }
  return "";
}

std::string first_file_with_input(const Fleet& fleet, std::string_view except_in = "") {
  for (Host* node : fleet.hosts()) {
    if (std::string file = first_file_with_input(*node, except_in); !file.empty()) return file;
  }
  return "";
}

// Waits for `within`, and returns a file that has kept the input for longer, or "". A snapshot may
// stay while the backup uploads it at the set bandwidth, and until the next checkpoint.
std::string file_erased_late(Universe& universe, const Fleet& fleet, Duration within,
                             Duration checkpoint_interval) {
  const Nanos due = universe.loop.now() + nanos(within);
  const Nanos checkpoint = nanos(checkpoint_interval);
  const auto late_uploaders = std::make_shared<std::set<std::string>>();
  universe.recorder.observe([late_uploaders, due, checkpoint](const TraceEvent& event) {
    if (event.name == "backup.snapshot.uploaded" && event.at + checkpoint >= due)
      late_uploaders->emplace(event.host);
  });
  (void)universe.run_until(due, [] { return false; });
  if (std::string file = first_file_with_input(fleet, /*except_in=*/"snapshots/"); !file.empty())
    return file;
  std::map<std::string, std::string> snapshots_by_node;
  for (Host* node : fleet.hosts()) {
    if (std::string file = first_file_with_input(*node); !file.empty())
      snapshots_by_node[node->name()] = std::move(file);
  }
  const Nanos deadline = due + longest_snapshot_upload(fleet.hosts()) + checkpoint;
  while (!universe.loop.stopped() && universe.loop.now() < deadline &&
         !first_file_with_input(fleet).empty())
    (void)universe.run_until(universe.loop.now() + second, [] { return false; });
  for (const auto& [node, file] : snapshots_by_node) {
    if (!late_uploaders->contains(node)) return file;
  }
  return first_file_with_input(fleet);
}

// Returns once the input is purged.
bool call_and_purge(io::World& world, const std::string& node, Duration kept_for) {
  const Instant deadline = world.fibers.now() + rest_at_most + kept_for;
  const auto call = ask_until_answered(
      world,
      {.authority = node + ":8080",
       .method = "POST",
       .target = "/Erased/call",
       .headers = {{"content-type", "text/plain"}, {"idempotency-key", "erased"}},
       .body = std::string(erased_input)},
      deadline);
  if (!call || call->status != 200 || !world.fibers.sleep_until(world.fibers.now() + kept_for))
    return false;
  // It is not found if the response to an earlier try was lost.
  const auto purge = ask_until_answered(world,
                                        {.authority = node + ":9070",
                                         .method = "PATCH",
                                         .target = "/invocations/" + call->invocation + "/purge"},
                                        deadline);
  return purge && (purge->status == 200 || purge->status == 404);
}

}  // namespace

bool erases_purged_input(Experiment& experiment, const Fleet& fleet) {
  const node::Options options = shards_on(*fleet.hosts().front()).front().options();
  const Duration within = options.erase_within;
  if (within > drilled_erasure_max) return true;
  const auto complete = [](io::World&, io::Exchange& exchange) { complete_invocation(exchange); };
  if (deploy_stub(experiment, fleet, "erased",
                  {.service = "Erased",
                   .max_attempts = 1'000'000,
                   .retry_interval = std::chrono::milliseconds(100),
                   .invoke = complete}) == nullptr)
    return false;
  Universe& universe = experiment.universe();
  const Duration kept_for(experiment.dice("cluster.erasure").below(nanos(within)));
  const auto is_purged = std::make_shared<bool>(false);
  universe.add_host({.name = "eraser", .helper = true})
      .start(on_shard_0([node = fleet.names().front(), kept_for, is_purged](io::World& world) {
        *is_purged = call_and_purge(world, node, kept_for);
      }));
  if (!comes_to_be(experiment, rest_at_most + kept_for, "liveness.served",
                   [&] { return *is_purged ? "" : "a call or its purge fails"; }))
    return false;
  if (!first_file_with_input(fleet).empty()) universe.recorder.count("check.erasures", 1);
  const std::string file = file_erased_late(universe, fleet, within, options.checkpoint_every);
  if (universe.loop.stopped()) return false;
  if (file.empty()) return comes_to_rest(experiment, fleet);
  experiment.report(
      {.check = "erased", .subject = "disk", .detail = "a purged input is still in " + file});
  return false;
}

}  // namespace perdure::sim
