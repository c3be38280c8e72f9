#include "engine/metadata/metadata_chains.h"

#include <string>

#include "engine/io/clock.h"
#include "engine/metadata/metadata_update.h"
#include "engine/metadata/parallel_reads.h"
#include "engine/wire/codec.h"

namespace perdure::metadata {
namespace {

constexpr Duration chain_patience = std::chrono::seconds(30);

}  // namespace

std::string chain_key(PartitionId partition) { return "chain/" + std::to_string(partition.raw()); }

Result<log::VersionedChain> chain_of(const Versioned& found) {
  log::VersionedChain chain{.version = found.version};
  if (found.version > 0) {
    TRY(decoded, wire::decode<log::Chain>(found.value));
    TRY_VOID(log::check_chain(decoded));
    chain.chain = std::move(decoded);
  }
  return chain;
}

Result<std::vector<log::VersionedChain>> MetadataChains::read(
    const std::vector<PartitionId>& partitions) {
  std::vector<log::VersionedChain> chains(partitions.size());
  const auto read_chain = [&](std::size_t i) -> Result<void> {
    TRY(found, metadata_.get(chain_key(partitions[i]), world_.clock.steady() + chain_patience));
    TRY(chain, chain_of(found));
    chains[i] = std::move(chain);
    return {};
  };
  TRY_VOID(io::in_parallel(world_.fibers, parallel_reads, partitions.size(), read_chain));
  return chains;
}

Result<std::vector<std::uint64_t>> MetadataChains::swap(
    const std::vector<log::ChainChange>& changes) {
  Proposal proposal = new_proposal(world_);
  std::vector<std::uint64_t> versions;
  for (const log::ChainChange& change : changes) {
    proposal.writes.push_back({.key = chain_key(change.partition),
                               .expected = change.expected_version,
                               .value = wire::encode(change.chain)});
    versions.push_back(change.expected_version + 1);
  }
  TRY_VOID(metadata_.compare_and_set(std::move(proposal), world_.clock.steady() + chain_patience));
  return versions;
}

Result<log::VersionedChain> MetadataChains::wait_newer(PartitionId partition, std::uint64_t seen,
                                                       Instant deadline) {
  TRY(found, metadata_.wait_newer(chain_key(partition), seen, deadline));
  return chain_of(found);
}

}  // namespace perdure::metadata
