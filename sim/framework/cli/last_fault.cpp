#include "sim/framework/cli/last_fault.h"

#include <algorithm>
#include <ranges>

#include "sim/framework/cli/told.h"
#include "sim/framework/trace/departure.h"
#include "sim/framework/trace/view.h"

namespace perdure::sim::cli {
namespace {

// Removes the fault that the trace shows with this text. Returns false if the plan has none.
bool remove_fault(Plan& plan, std::string_view shown) {
  if (plan.branch && !plan.branch->fault.empty()) {
    if (!shown.starts_with("second fault ")) return false;
    plan.branch = Plan::Branch{};
    return true;
  }
  const auto is_shown = [shown](const faults::Mishap& fault) { return show(fault) == shown; };
  if (plan.mishaps && std::erase_if(*plan.mishaps, is_shown) > 0) return true;
  for (auto each = plan.misfortunes.end(); each != plan.misfortunes.begin();) {
    const std::string text = show((--each)->fault);
    const std::size_t self = text.find("$self");  // The trace has the host's name instead.
    if (self == std::string::npos ? text != shown : !shown.starts_with(text.substr(0, self)))
      continue;
    plan.misfortunes.erase(each);
    return true;
  }
  return false;
}

}  // namespace

void compare_without_last_fault(const OneSeed& seed, trace::Story& story) {
  if (story.about.passed() || !seed.plan.no_chance) return;
  const auto injected = trace::chosen(story, {.kinds = {trace::What::fault}});
  OneSeed without = seed;
  for (const std::uint64_t number : std::views::reverse(injected)) {
    if (!remove_fault(without.plan, story.text(story.moment(number).detail))) continue;
    return trace::add_departure(story, number, *tell(without));
  }
}

}  // namespace perdure::sim::cli
