#include "sim/perdure/workloads/procedures/redial.h"

#include "engine/io/peers.h"

namespace perdure::sim {

void redial_restarted_hosts(Universe& universe) {
  universe.recorder.observe([&universe](const TraceEvent& event) {
    if (event.name != "wal.opened") return;
    Host& returned = universe.host(event.host);
    for (const auto& host : universe.hosts()) {
      if (!host->up() || host.get() == &returned) continue;
      Shard& theirs = host->shard(0);
      theirs.post([&theirs, node = returned.node()] { theirs.world().peers.redial(node); });
      Shard& ours = returned.shard(0);
      ours.post([&ours, node = host->node()] { ours.world().peers.open_link({node, 0}); });
    }
  });
}

}  // namespace perdure::sim
