#include "sim/perdure/check/removed_copies.h"
#include "engine/metadata/metadata_chains.h"
#include "sim/perdure/cluster/shard_view.h"

#include <fmt/format.h>

#include <algorithm>

namespace perdure::sim {
namespace {

void check_chains_in(Universe& universe, const metadata::MetadataState& state,
                     std::uint64_t partitions) {
  const auto nodes = wire::decode<membership::Nodes>(state.get(membership::nodes_key).value);
  CHECK(nodes.has_value());
  const auto was_removed = [&](const log::Member& copy) { return nodes->was_removed(copy.node); };
  for (std::uint64_t partition = 0; partition < partitions; ++partition) {
    const auto found = metadata::chain_of(state.get(metadata::chain_key(PartitionId(partition))));
    CHECK(found.has_value());
    for (const log::Loglet& loglet : found->chain.loglets) {
      if (!std::ranges::all_of(loglet.nodeset, was_removed)) continue;
      return universe.loop.report(
          {.check = "removed-last-copy",
           .subject = "loglet",
           .detail = fmt::format("the chain of partition {} still has loglet {}, but every node of "
                                 "its nodeset was removed",
                                 partition, loglet.id.raw())});
    }
  }
}

}  // namespace

void check_removed_copies(Universe& universe) {
  universe.recorder.count("check.removals", 1);
  for (const auto& host : universe.hosts()) {
    const auto shards = shards_on(*host);
    if (shards.empty() || !shards[0].metadata_member()) continue;
    check_chains_in(universe, shards[0].metadata_member()->state(), shards[0].layout().partitions);
  }
}

}  // namespace perdure::sim
