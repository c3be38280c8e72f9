#include "sim/tools/service_test/stuck.h"

#include <fmt/format.h>

#include <algorithm>

#include "sim/tools/service_test/text.h"

namespace perdure::sim::service_test {
namespace {

bool may_stay_unfinished(const Workload& workload, const Invocation& invocation) {
  return std::ranges::any_of(workload.allow_unfinished, [&](const std::string& name) {
    return name == invocation.target.service || name == invocation.handler();
  });
}

}  // namespace

bool report_deadlock(SimulatedCluster& cluster, const Waits& waits) {
  const Waits::List cycle = waits.find_cycle();
  if (cycle.empty()) return false;
  std::vector<std::string> objects;
  for (const Invocation* member : cycle) {
    const wire::Target& target = member->target;
    const std::string object =
        target.key.empty() ? target.service : printable(target.service + "/" + target.key, 60);
    if (objects.empty() || objects.back() != object) objects.push_back(object);
  }
  if (objects.size() == 1 || objects.back() != objects.front()) objects.push_back(objects.front());
  cluster.timeline().report(
      {.check = "deadlock",
       .subject = cycle.front()->handler(),
       .detail = fmt::format("these wait for one another: {}{}",
                             printable(fmt::format("{}", fmt::join(objects, " → ")), 400),
                             waits.describe(cycle))},
      cycle);
  return true;
}

bool report_unfinished(SimulatedCluster& cluster, const Waits& waits, const Invocation* awaited) {
  if (cluster.proxy().report_upgrade_mismatches() || report_deadlock(cluster, waits)) return true;
  Waits::List chain = awaited ? waits.chain_from(*awaited) : Waits::List();
  const bool in_background = chain.empty();
  for (const auto& [number, invocation] : cluster.invocations().unfinished()) {
    if (!chain.empty()) break;
    chain = waits.chain_from(*invocation);
    if (may_stay_unfinished(cluster.workload(), *chain.back())) chain.clear();
  }
  if (chain.empty()) return false;
  const Invocation& cause = *chain.back();
  std::string detail = fmt::format("{} never finishes: nothing that is left can wake it{}",
                                   cause.name(), waits.describe(chain));
  if (cluster.workload().manual_time) {
    detail += "\nTime is manual, so sleeps and retry delays end only when the test advances it.";
  } else if (waits.awaits_awakeable(cause) && !cluster.workload().external) {
    detail += "\nNothing outside can reach the simulated cluster, so a handler must complete it.";
  }
  if (in_background) {
    detail += fmt::format("\nIf it is meant to wait, pass --allow-unfinished {}.", cause.handler());
  }
  cluster.timeline().report(
      {.check = "never-finishes", .subject = cause.handler(), .detail = detail}, {&cause});
  return true;
}

// A loop that has not ended yet may still end, so this is no proof of a bug.
void report_step_limit(SimulatedCluster& cluster, const Waits& waits, const Invocation* awaited) {
  if (cluster.proxy().report_upgrade_mismatches() || report_deadlock(cluster, waits)) return;
  const Invocation& last = *cluster.proxy().over_limit();
  std::string detail =
      cluster.proxy().attempts() >= 10 * std::uint64_t{cluster.workload().steps_max}
          ? fmt::format("the run had not ended after {} steps, the last of them at {}",
                        cluster.proxy().attempts(), last.name())
          : fmt::format("{} had not finished after {} steps", last.name(),
                        cluster.workload().steps_max);
  if (awaited != nullptr) {
    const Waits::List chain = waits.chain_from(*awaited);
    // A client that is stuck elsewhere is the likelier bug, while a recurring timer used the steps.
    if (!std::holds_alternative<tables::Active>(chain.back()->status)) {
      detail += waits.describe(chain);
    }
  }
  cluster.timeline().report(
      {.check = "unknown.never-finishes",
       .subject = last.handler(),
       .detail = detail + "\nIt may loop for ever. If it only needs more steps, raise "
                          "--max-steps."},
      {&last});
}

}  // namespace perdure::sim::service_test
