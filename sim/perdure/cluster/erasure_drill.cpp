#include "sim/perdure/cluster/erasure_drill.h"

#include <memory>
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

std::string first_file_with_input(const Fleet& fleet, std::string_view except_in = "") {
  for (Host* node : fleet.hosts()) {
    for (const DiskStore::Entry& entry : node->disk().all_entries()) {
      if (!except_in.empty() && entry.path.starts_with(except_in)) continue;
      if (!entry.is_folder && node->disk().bytes(entry.path).value_or("").contains(erased_input))
        return node->name() + ":" + entry.path;
    }
  }
  return "";
}

// A snapshot stays while the backup uploads it at the set bandwidth, and until the next checkpoint.
void wait_for_uploaded_snapshot(Universe& universe, const Fleet& fleet,
                                Duration checkpoint_interval) {
  const Nanos upload = longest_snapshot_upload(fleet.hosts());
  if (upload == 0) return;
  const Nanos deadline = universe.loop.now() + upload + nanos(checkpoint_interval);
  while (!universe.loop.stopped() && universe.loop.now() < deadline &&
         !first_file_with_input(fleet).empty() &&
         first_file_with_input(fleet, /*except_in=*/"snapshots/").empty())
    (void)universe.run_until(universe.loop.now() + second, [] { return false; });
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
  (void)universe.run_until(universe.loop.now() + nanos(within), [] { return false; });
  wait_for_uploaded_snapshot(universe, fleet, options.checkpoint_every);
  if (universe.loop.stopped()) return false;
  const std::string file = first_file_with_input(fleet);
  if (file.empty()) return comes_to_rest(experiment, fleet);
  experiment.report(
      {.check = "erased", .subject = "disk", .detail = "a purged input is still in " + file});
  return false;
}

}  // namespace perdure::sim
