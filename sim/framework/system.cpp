#include "sim/framework/system.h"

#include <algorithm>

namespace perdure::sim {
namespace {

std::vector<Scenario>& all_scenarios() {
  static std::vector<Scenario> all(system_under_test().scenarios.begin(),
                                   system_under_test().scenarios.end());
  return all;
}

}  // namespace

const SystemUnderTest& system_under_test() {
  static const SystemUnderTest described = [] {
    SystemUnderTest system;
    if (perdure_describe_system != nullptr) perdure_describe_system(system);
    return system;
  }();
  return described;
}

std::span<const Scenario> scenarios() { return all_scenarios(); }

void add_scenarios(std::vector<Scenario> own) {
  std::vector<Scenario>& all = all_scenarios();
  all.insert(all.begin(), own.begin(), own.end());
}

std::span<const ScenarioText> scenario_texts() { return system_under_test().scenario_files; }

std::string scenario_of_seed(const std::string& name, std::uint64_t seed) {
  const std::span<const std::string_view> mix = system_under_test().mix;
  if (name != every_server || mix.empty()) return name;
  if (const std::optional<Variant> variant = Variant::of_seed(seed)) seed = variant->base;
  return std::string(mix[seed % mix.size()]);
}

std::uint64_t share_of_seeds(std::string_view scenario) {
  return static_cast<std::uint64_t>(std::ranges::count(system_under_test().mix, scenario));
}

std::string_view default_scenario() {
  if (scenarios().empty()) return {};
  const std::string_view first = scenarios().front().name;
  return share_of_seeds(first) > 0 ? every_server : first;
}

}  // namespace perdure::sim
