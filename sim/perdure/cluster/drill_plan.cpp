#include "sim/perdure/cluster/drill_plan.h"

#include <fmt/format.h>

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

}  // namespace

std::uint32_t copies_max(const FleetShape& shape) {
  return shape.nodes - (shape.splits_roles ? 1 : 0);
}

std::string describe(const DrillPlan& plan) {
  std::string text = plan.copied_bytes > 0 ? fmt::format("{} KiB to copy", plan.copied_bytes >> 10)
                                           : show_all(plan.faults);
  if (plan.distance)
    text +=
        fmt::format(" ({} is {} away)", plan.distance->host, faults::show(plan.distance->delay));
  return text;
}

DrillPlan draw_drill(Dice dice, const FleetShape& shape) {
  using namespace std::chrono_literals;
  enum Theme : std::uint8_t {
    loss,
    loss_without_spare,
    clock,
    slow_deployment,
    slow_syncs,
    themes
  };
  const auto theme = static_cast<Theme>(dice.below(themes));
  const std::vector<std::string> names = shape.names();
  const std::string& node = names[dice.below(names.size())];
  DrillPlan plan;
  if (dice.below(4) == 0 || theme == slow_syncs) {
    plan.distance = {.host = names[dice.below(names.size())],
                     .delay = draw_span(dice, 5ms, 80ms),
                     .lasts = until_drill_ends};
  }
  if (dice.below(10) == 0 && shape.copies < copies_max(shape)) {
    plan.copied_bytes = dice.between(512 << 10, 2 << 20);
  } else if (theme == slow_syncs) {
    plan.lasts = 1s;
    plan.faults = {faults::DiskStall{.host = node, .lasts = draw_span(dice, 50ms, 300ms)}};
  } else if (theme == slow_deployment) {
    plan.lasts = 20s;
    plan.faults = {faults::SlowResponses{
        .host = "handlers", .up_to = draw_span(dice, 3s, 20s), .lasts = plan.lasts}};
  } else if (theme == clock) {
    const Duration size = draw_span(dice, 1ms, std::chrono::years(3));
    plan.faults = {faults::WrongClock{
        .host = node, .by = dice.below(2) == 0 ? size : -size, .lasts = until_drill_ends}};
    if (dice.below(2) == 0)
      plan.faults.emplace_back(
          faults::PowerLoss{.host = node, .restart_after = draw_span(dice, 1ms, 3s)});
  } else {
    plan.faults = {draw_loss(dice, node)};
    if (theme == loss_without_spare) plan.lowers_replication_after = draw_span(dice, 1s, 40s);
  }
  return plan;
}

}  // namespace perdure::sim
