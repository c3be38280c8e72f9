#include "sim/framework/old_fields.h"

#include <algorithm>
#include <string>

#include "sim/framework/old_names.h"
#include "sim/framework/scenario.pb.h"

namespace perdure::sim {
namespace {

std::unexpected<Error> both_names(const std::string& former, const std::string& current) {
  return fail(Code::invalid, "'" + former + "' is the former name of '" + current +
                                 "'; give only '" + current + "'");
}

Result<void> upgrade_faults(text::Scenario& scenario) {
  if (!scenario.weather().empty() && !scenario.background_faults().empty()) {
    return both_names("weather", "background_faults");
  }
  for (const text::Weather& former : scenario.weather()) {
    text::BackgroundFault& current = *scenario.add_background_faults();
    current.set_name(former.name());
    current.set_value(former.value());
  }
  if (!scenario.has_mishaps()) return {};
  if (scenario.has_point_faults()) return both_names("mishaps", "point_faults");
  text::PointFaults& faults = *scenario.mutable_point_faults();  // present even when empty
  for (const text::Mishap& former : scenario.mishaps().mishap()) {
    text::PointFault& current = *faults.add_fault();
    current.set_kind(former.kind());
    current.set_where(former.where());
    current.set_ordinal(former.ordinal());
  }
  return {};
}

template <class Stop>
Result<void> upgrade_stop(Stop& stop) {
  if (!stop.has_patience_ms()) return {};
  if (stop.has_kill_after_ms()) return both_names("patience_ms", "kill_after_ms");
  stop.set_kill_after_ms(stop.patience_ms());
  return {};
}

Result<void> upgrade_nemesis(text::Scenario& scenario) {
  for (text::Nemesis& nemesis : *scenario.mutable_nemesis()) {
    text::Op& op = *nemesis.mutable_op();
    if (op.has_sigterm()) TRY_VOID(upgrade_stop(*op.mutable_sigterm()));
    if (op.has_rolling_restart()) TRY_VOID(upgrade_stop(*op.mutable_rolling_restart()));
  }
  return {};
}

Result<void> upgrade_mix(text::Workload& workload) {
  for (text::Mix& mix : *workload.mutable_mix()) {
    if (!mix.has_verb()) continue;
    if (mix.has_operation()) return both_names("verb", "operation");
    mix.set_operation(mix.verb());
  }
  return {};
}

Result<void> check_limits(const text::Scenario& scenario) {
  const auto qualified = [](const text::Limit& limit) {
    return limit.name().contains('.') ? limit.name() : "limit." + limit.name();
  };
  for (const text::Limit& former : scenario.limit()) {
    const std::string name = current_setting_name(qualified(former));
    if (name == qualified(former)) continue;
    const auto current = std::ranges::find(scenario.limit(), name, qualified);
    if (current != scenario.limit().end()) return both_names(former.name(), current->name());
  }
  return {};
}

}  // namespace

Result<void> upgrade_old_fields(text::Scenario& scenario) {
  if (scenario.has_story()) {
    if (scenario.has_description()) return both_names("story", "description");
    scenario.set_description(scenario.story());
  }
  TRY_VOID(upgrade_faults(scenario));
  TRY_VOID(upgrade_nemesis(scenario));
  TRY_VOID(upgrade_mix(*scenario.mutable_workload()));
  return check_limits(scenario);
}

}  // namespace perdure::sim
