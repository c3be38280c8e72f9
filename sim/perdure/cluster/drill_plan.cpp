#include "sim/perdure/cluster/drill_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>

#include "sim/perdure/check/obligations.h"

namespace perdure::sim {
namespace {

constexpr Duration until_drill_ends = std::chrono::hours(24);

Duration draw_span(Dice& dice, Duration low, Duration high) {
  return std::chrono::milliseconds(
      dice.log_between(nanos(low) / millisecond, nanos(high) / millisecond));
}

faults::Fault draw_loss(Dice& dice, const std::string& node) {
  switch (dice.below(4)) {
    case 0: return faults::HostDown{.host = node, .lasts = until_drill_ends};
    case 1: return faults::Freeze{.host = node, .lasts = until_drill_ends};
    case 2: return faults::ProcessCrash{.host = node, .restart_after = until_drill_ends};
    default:
      return faults::Sigterm{
          .host = node, .patience = std::chrono::seconds(5), .restart_after = until_drill_ends};
  }
}

// What hangs does so until its planned end, so these outlast the drill's faults only a little.
faults::Fault draw_defect(Dice& dice, const std::string& node, const std::string& peer) {
  constexpr Duration lasts = std::chrono::seconds(30);
  if (dice.below(3) == 0) return faults::DiskStall{.host = node, .lasts = lasts};
  return faults::Cut{.from = node, .to = peer, .both_ways = dice.below(2) == 0, .lasts = lasts};
}

faults::Fault draw_wrong_clock(Dice& dice, const std::string& node) {
  const Duration size = draw_span(dice, std::chrono::milliseconds(1), std::chrono::years(3));
  return faults::WrongClock{
      .host = node, .by = dice.below(2) == 0 ? size : -size, .lasts = until_drill_ends};
}

std::vector<std::string> voters_of(const FleetShape& shape) {
  std::vector<std::string> voters = shape.names();
  std::erase_if(voters, [&shape](const std::string& node) {
    return shape.count(membership::NodeRole::metadata, {shape.index_of(node)}) == shape.voters();
  });
  return voters;
}

// All nodes lose power, and the one with the wrong clock starts long before the others.
std::vector<faults::Fault> draw_early_start(Dice& dice, const FleetShape& shape,
                                            const std::string& first) {
  std::vector<faults::Fault> drawn = {draw_wrong_clock(dice, first)};
  for (const std::string& node : shape.names()) {
    const Duration delay = draw_span(dice, std::chrono::seconds(4), std::chrono::seconds(10));
    drawn.emplace_back(
        faults::PowerLoss{.host = node, .restart_after = node == first ? Duration() : delay});
  }
  return drawn;
}

}  // namespace

std::string describe(const DrillPlan& plan) {
  std::string text = plan.copied_bytes > 0 ? fmt::format("{} KiB to copy", plan.copied_bytes >> 10)
                                           : show_all(plan.faults);
  if (plan.raises_replication) text += " after a raise of the replication";
  if (plan.distance)
    text +=
        fmt::format(" ({} is {} away)", plan.distance->host, faults::show(plan.distance->delay));
  return text;
}

DrillPlan draw_drill(Dice dice, const FleetShape& shape, const std::string& deployment) {
  using namespace std::chrono_literals;
  enum Theme : std::uint8_t {
    loss,
    loss_without_spare,
    clock,
    slow_deployment,
    slow_syncs,
    defect,
    themes
  };
  const auto theme = static_cast<Theme>(dice.below(themes));
  const std::vector<std::string> names = shape.names();
  const std::string& node = names[dice.below(names.size())];
  const std::string& peer =
      names[(shape.index_of(node) + dice.between(1, shape.nodes - 1)) % shape.nodes];
  DrillPlan plan;
  if (dice.below(4) == 0 || theme == slow_syncs) {
    plan.distance = {.host = names[dice.below(names.size())],
                     .delay = draw_span(dice, 5ms, 80ms),
                     .lasts = until_drill_ends};
  }
  std::vector<std::string> voters = voters_of(shape);
  if (voters.size() == 1 && shape.nodes > 2 && shape.copies > 1 && dice.below(2) == 0) {
    plan.faults = draw_early_start(dice, shape, voters.front());
    return plan;
  }
  FleetShape raised = shape;
  ++raised.copies;
  if (dice.below(shape.copies == 1 ? 2 : 10) == 0 && raised.copies <= shape.copies_max() &&
      raised.voters() >= 3 &&
      std::ranges::all_of(names, [&](const auto& each) { return tolerates(raised, {}, {each}); })) {
    plan.raises_replication = true;
    plan.faults = {draw_loss(dice, node)};
    return plan;
  }
  if (dice.below(10) == 0 && shape.copies < shape.copies_max()) {
    plan.copied_bytes = dice.between(512 << 10, 2 << 20);
    if (dice.below(4) == 0)
      plan.distance = {.host = node, .delay = 80ms, .lasts = until_drill_ends};
  } else if (theme == slow_syncs) {
    plan.lasts = 1s;
    plan.faults = {faults::DiskStall{.host = node, .lasts = draw_span(dice, 50ms, 300ms)}};
  } else if (theme == slow_deployment) {
    plan.lasts = 20s;
    plan.faults = {faults::SlowResponses{
        .host = deployment, .up_to = draw_span(dice, 3s, 20s), .lasts = plan.lasts}};
  } else if (theme == clock && shape.nodes > 2) {
    plan.faults = {draw_wrong_clock(dice, node)};
    if (dice.below(2) == 0)
      plan.faults.emplace_back(
          faults::PowerLoss{.host = node, .restart_after = draw_span(dice, 1ms, 3s)});
  } else if (theme == defect) {
    plan.faults = {draw_defect(dice, node, peer)};
  } else {
    plan.faults = {draw_loss(dice, node)};
    if (theme == loss_without_spare) plan.lowers_replication_after = draw_span(dice, 1s, 40s);
  }
  if (!plan.faults.empty() && !plan.lowers_replication_after && dice.below(4) == 0) {
    plan.faults.push_back(draw_loss(dice, peer));
    // Then no node has kept the time, and one clock is missing.
    if (theme == clock && dice.below(2) == 0) plan.faults.emplace_back(faults::Blackout());
    plan.lasts = std::max(plan.lasts, DrillPlan().lasts);
  }
  if (plan.faults.empty()) return plan;
  if (theme == loss && voters.size() == 3 && plan.faults.size() == 1 &&
      std::erase(voters, node) > 0 && dice.below(2) == 0)
    plan.removed_by_mistake = voters[dice.below(voters.size())];
  return plan;
}

}  // namespace perdure::sim
