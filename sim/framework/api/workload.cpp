// Simulation::add_workload(). The time and the random numbers of an operation depend only on its
// client and its number, so removing one leaves the others as they were.
#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <set>
#include <utility>

#include "sim/framework/api/run.h"
#include "sim/framework/world/random.h"

namespace perdure::framework {
namespace {

constexpr std::uint32_t clients_limit = 100, operations_limit = 100'000;
constexpr std::uint64_t gap_limit_ms = 24 * 3'600'000;
constexpr std::uint64_t operation_entities = std::uint64_t{1} << 63;  // No shard has this bit.

struct PlannedOperation {
  Step step;
  sim::Nanos at = 0;
};

// Half of the operations follow the previous one at once, so that they come in bursts.
std::vector<PlannedOperation> plan_client(sim::Experiment& experiment,
                                          const std::set<std::string>& skipped,
                                          std::uint32_t client, std::uint64_t operations,
                                          sim::Nanos mean_gap) {
  sim::Dice dice = experiment.universe().dice("workload.gap", client);
  std::vector<PlannedOperation> planned;
  sim::Nanos at = 0;
  for (std::uint32_t number = 1; number <= operations; ++number) {
    if (dice.chance(0.5)) at += dice.between(0, 4 * mean_gap);
    if (skipped.contains(fmt::format("c{}-{}", client, number))) continue;
    planned.push_back({.step = {.client = client, .number = number}, .at = at});
  }
  return planned;
}

void run_operation(sim::Universe& universe, io::Process& process, Step step,
                   const std::function<void(io::Process&, Step)>& operation) {
  sim::AddressedRandom random(universe.seed() ^ universe.salt(),
                              operation_entities | std::uint64_t{step.client} << 32 | step.number,
                              &universe.salt());
  io::Process own = {.clock = process.clock,
                     .disk = process.disk,
                     .fibers = process.fibers,
                     .names = process.names,
                     .random = random,
                     .streams = process.streams,
                     .trace = process.trace};
  operation(own, step);
}

}  // namespace

void Simulation::add_workload(std::function<void(io::Process&, Step)> operation,
                              WorkloadSize size) {
  if (!run_.is_setting_up("add_workload")) return;
  if (std::exchange(run_.has_workload, true)) {
    return run_.misuse("add_workload() was called twice; let one function choose the operation");
  }
  sim::Experiment& experiment = run_.experiment;
  const auto count = [&](std::string_view name, std::uint32_t most, std::uint32_t limit) {
    const bool is_valid = most >= 1 && most <= limit;
    const std::uint64_t value =
        is_valid ? experiment.setting(name, experiment.dice(name).between((most + 3) / 4, most))
                 : most;
    if (value >= 1 && value <= limit) return value;
    run_.misuse(fmt::format("{} is {}, but must be from 1 to {}", name, value, limit));
    return std::uint64_t{1};
  };
  const std::uint64_t clients = count("workload.clients", size.clients_max, clients_limit);
  const std::uint64_t operations =
      count("workload.operations", size.operations_max, operations_limit);
  const std::uint64_t gap_ms = experiment.setting(
      "workload.gap_ms", sim::nanos(run_.scenario.faults_for) / operations / sim::millisecond);
  if (gap_ms > gap_limit_ms) {
    return run_.misuse(
        fmt::format("workload.gap_ms is {}, but may be at most {}", gap_ms, gap_limit_ms));
  }
  const std::set<std::string> skipped(run_.plan.skipped.begin(), run_.plan.skipped.end());
  // All clients call the same object, so they share what it has captured.
  const auto shared = std::make_shared<decltype(operation)>(std::move(operation));
  for (std::uint32_t client = 1; client <= clients; ++client) {
    std::vector planned =
        plan_client(experiment, skipped, client, operations, gap_ms * sim::millisecond);
    if (!planned.empty())
      run_.last_operation_at = std::max(run_.last_operation_at, planned.back().at);
    add_client(fmt::format("client{}", client),
               [&universe = run_.universe(), shared, planned](io::Process& process) {
                 for (const auto& [step, at] : planned) {
                   const Duration wait(at - std::min(at, universe.loop.now()));
                   if (!process.fibers.sleep_until(process.fibers.now() + wait)) return;
                   run_operation(universe, process, step, *shared);
                 }
               });
    if (run_.universe().loop.stopped()) return;  // The name was taken.
    for (const PlannedOperation& each : planned)
      run_.members.back().operations_at.push_back(each.at);
  }
}

}  // namespace perdure::framework
