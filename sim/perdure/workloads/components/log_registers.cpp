#include "sim/perdure/workloads/components/log_registers.h"

#include <algorithm>

#include "engine/io/fibers.h"
#include "engine/io/random.h"

namespace perdure::sim {
namespace {

std::set<NodeId> dead_throughout(const DeadNodes& before, const DeadNodes& now) {
  std::set<NodeId> dead;
  for (const auto& [node, incarnation] : now) {
    if (before.contains(node) && before.at(node) == incarnation) dead.insert(node);
  }
  return dead;
}

}  // namespace

Result<std::vector<std::uint64_t>> LogRegisters::swap(
    const std::vector<log::ChainChange>& changes) {
  for (const log::ChainChange& change : changes) {
    const log::VersionedChain& held = chains[change.partition];
    if (held.version == change.expected_version) continue;
    const log::Loglet& open = change.chain.loglets.back();
    const bool is_seal = change.chain.sealed_tail != Lsn(0);  // Several readers may try that.
    if (!is_seal && !held.chain.loglets.empty() && held.chain.loglets.back() == open)
      history.swap_refused(change.partition, open.sequencer, change.expected_version);
    return fail(Code::conflict, "the chain has another version");
  }
  std::vector<std::uint64_t> versions;
  for (const log::ChainChange& change : changes) {
    log::VersionedChain& held = chains[change.partition];
    history.chain_changed(change.partition, held.version + 1, held.chain, change.chain);
    const log::Loglet& open = change.chain.loglets.back();
    if (held.chain.loglets.empty() || held.chain.loglets.back().id != open.id) {
      history.loglet_added(
          open, dead_throughout(dead_at_opening[{open.sequencer, change.partition}], dead_nodes()));
    }
    held = {.version = held.version + 1, .chain = change.chain};
    versions.push_back(held.version);
  }
  return versions;
}

// Mostly short, sometimes as long as it gets.
Result<void> LogChains::travel() {
  const auto most = static_cast<std::uint64_t>(registers_.delay_most.count());
  const std::uint64_t span = world_.random.below("registers.slow", 10) == 0 ? most : most / 20;
  const auto delay = Duration(static_cast<Duration::rep>(
      world_.random.below("registers.delay", std::max<std::uint64_t>(span, 1))));
  return world_.fibers.sleep_until(world_.fibers.now() + delay);
}

Result<std::vector<log::VersionedChain>> LogChains::read(
    const std::vector<PartitionId>& partitions) {
  TRY_VOID(travel());
  std::vector<log::VersionedChain> found;
  for (const PartitionId partition : partitions) found.push_back(registers_.chains[partition]);
  TRY_VOID(travel());
  return found;
}

Result<std::vector<std::uint64_t>> LogChains::swap(const std::vector<log::ChainChange>& changes) {
  TRY_VOID(travel());
  auto swapped = registers_.swap(changes);
  TRY_VOID(travel());
  const double coin = static_cast<double>(world_.random.draw("registers.lose") >> 11) * 0x1.0p-53;
  if (coin < registers_.lose_answers) {
    return fail(Code::timed_out, "the response was lost; outcome unknown");
  }
  return swapped;
}

Result<log::VersionedChain> LogChains::wait_newer(PartitionId partition, std::uint64_t seen,
                                                  Instant deadline) {
  while (registers_.chains[partition].version <= seen) {
    if (world_.fibers.now() >= deadline) return fail(Code::timed_out, "nothing newer");
    const auto look_again =
        std::chrono::milliseconds(10 + world_.random.below("registers.poll", 60));
    TRY_VOID(world_.fibers.sleep_until(std::min(deadline, world_.fibers.now() + look_again)));
  }
  // News travel as answers do: who is told late goes by what was.
  const log::VersionedChain news = registers_.chains[partition];
  TRY_VOID(travel());
  return news;
}

}  // namespace perdure::sim
