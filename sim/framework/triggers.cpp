#include "sim/framework/triggers.h"

#include <algorithm>
#include <vector>

#include "engine/base/check.h"
#include "sim/framework/system.h"
#include "sim/framework/world/probes.h"

namespace perdure::sim {
namespace {

constexpr unsigned trigger_shift = 56, number_shift = 48;

}  // namespace

std::span<const Trigger> triggers() {
  static const std::vector<Trigger> with_probes = [] {
    const std::span<const Trigger> chosen = system_under_test().triggers;
    std::vector<Trigger> all(chosen.begin(), chosen.end());
    for (const std::string_view mark : probe_marks()) all.push_back({.mark = mark, .nth_max = 2});
    CHECK(all.size() <= UINT64_MAX >> trigger_shift);  // A variant's seed has the position.
    return all;
  }();
  return with_probes;
}

faults::Schedule draw_fault_at(Dice& dice, std::string_view mark, std::uint64_t nth,
                               std::span<const std::string> nodes,
                               const std::set<faults::Kind>& forbidden) {
  const auto span = [&dice](std::uint64_t least_us, std::uint64_t most_us) {
    return Duration(std::chrono::microseconds(dice.log_between(least_us, most_us)));
  };
  const std::string self = "$self";
  const Duration after = dice.below(2) == 0 ? Duration() : span(20, 5000);
  const Duration lasts = span(300'000, 4'000'000);  // often long enough for a failover
  const bool both_ways = dice.below(3) != 0;
  const bool breaking = dice.below(2) == 0;
  const std::string& any = nodes[dice.below(nodes.size())];
  std::vector<faults::Fault> drawn;
  switch (dice.below(nodes.size() == 1 ? 7 : 12)) {
    case 0: drawn = {faults::ProcessCrash{.host = self, .restart_after = lasts / 4}}; break;
    case 1:
    case 2: drawn = {faults::PowerLoss{.host = self, .restart_after = lasts / 2}}; break;
    case 3: drawn = {faults::Blackout{.restart_after = lasts / 8}}; break;
    case 4: drawn = {faults::DiskStall{.host = self, .lasts = lasts}}; break;
    case 5:
      drawn = {faults::Sigterm{.host = self, .patience = 4 * lasts, .restart_after = lasts / 4}};
      break;
    case 6:
    case 7: drawn = {faults::Pause{.host = self, .lasts = lasts}}; break;
    case 8: drawn = {faults::PowerLoss{.host = any, .restart_after = lasts}}; break;
    case 9:
      for (const std::string& node : nodes) {
        drawn.emplace_back(faults::ResetConnections{.from = self, .to = node});
      }
      break;
    default:  // Clients and handlers still reach the node, which may believe that it leads.
      for (const std::string& node : nodes) {
        drawn.emplace_back(faults::Cut{.from = self,
                                       .to = node,
                                       .both_ways = both_ways,
                                       .breaking = breaking,
                                       .lasts = lasts});
      }
  }
  faults::Schedule schedule;
  for (faults::Fault& fault : drawn) {
    if (forbidden.contains(kind_of(fault))) continue;
    schedule.push_back(
        {.at = after, .on_mark = std::string(mark), .nth = nth, .fault = std::move(fault)});
  }
  return schedule;
}

std::uint64_t Variant::seed() const {
  CHECK(base <= base_max);
  CHECK(trigger < triggers().size());
  CHECK(number <= number_max);
  return std::uint64_t{trigger + 1} << trigger_shift | number << number_shift | base;
}

std::optional<Variant> Variant::of_seed(std::uint64_t seed) {
  const std::uint64_t trigger = seed >> trigger_shift;
  if (trigger == 0 || trigger > triggers().size()) return std::nullopt;
  return Variant{.base = seed & base_max,
                 .trigger = trigger - 1,
                 .number = (seed >> number_shift) & number_max};
}

}  // namespace perdure::sim
