#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "engine/log/quorum.h"
#include "sim/perdure/cluster/fleet.h"
#include "sim/perdure/cluster/restart_settings.h"

namespace perdure::sim {
namespace {

// Such a node would store no data. The scenario `stateful_set` has those.
constexpr std::uint64_t all_data_roles = 7;
constexpr std::uint64_t metadata_role = std::to_underlying(membership::NodeRole::metadata);

// Most users upgrade from the last release.
std::uint32_t draw_upgraded_from(Experiment& experiment) {
  Dice dice = experiment.dice("cluster.old_level");
  const std::uint32_t drawn = dice.chance(0.6)
                                  ? released_levels.back()
                                  : released_levels[dice.below(released_levels.size() - 1)];
  const std::uint64_t level = experiment.setting("limit.upgrade_from", drawn);
  if (std::ranges::count(released_levels, level) > 0) return static_cast<std::uint32_t>(level);
  experiment.report({.check = "harness.plan",
                     .subject = "file",
                     .detail = fmt::format("upgrade_from is {}, which is not the feature level of "
                                           "an earlier release; use one of {}",
                                           level, fmt::join(released_levels, ", "))});
  return drawn;
}

// The limit has a decimal digit for each node but the first, which creates the cluster.
void draw_missing_roles(Experiment& experiment, bool is_unusual, FleetShape& shape) {
  Dice dice = experiment.dice("cluster.missing_roles");
  const bool has_some = is_unusual && dice.below(3) != 0;
  const bool has_one_voter = experiment.dice("cluster.one_voter").below(4) == 0;
  std::uint64_t digits = 0;
  for (std::uint32_t i = 1; has_some && i < shape.nodes; ++i)
    digits = 10 * digits + (has_one_voter ? metadata_role : dice.below(all_data_roles));
  digits = experiment.setting("limit.missing_roles", digits);
  if (digits == 0) return;
  shape.missing_roles.resize(shape.nodes);
  for (std::uint32_t i = shape.nodes - 1; i > 0 && digits % 10 < all_data_roles; --i, digits /= 10)
    shape.missing_roles[i] = static_cast<std::uint32_t>(digits % 10);
  if (digits == 0) return;
  experiment.report(
      {.check = "harness.plan",
       .subject = "file",
       .detail = "missing_roles needs one digit from 0 to 6 for each node but the first"});
}

void fit_replication_to_roles(FleetShape& shape) {
  using membership::NodeRole;
  while (!shape.can_hold_copies(NodeRole::log) || !shape.can_hold_copies(NodeRole::worker))
    shape.regions = std::min(shape.regions, --shape.zones);
}

FleetShape draw_shape_of(Experiment& experiment, bool is_unusual) {
  Dice dice = experiment.dice("cluster.shape"), any = experiment.dice("cluster.unusual_shape");
  const auto setting = [&](std::string_view name, std::uint64_t usual, std::uint64_t least,
                           std::uint64_t most, std::uint64_t drawn_max) {
    const std::uint64_t drawn = is_unusual ? any.between(least, std::min(most, drawn_max)) : usual;
    return static_cast<std::uint32_t>(std::clamp(experiment.setting(name, drawn), least, most));
  };
  FleetShape shape;
  const bool splits =
      experiment.extra("limit.split_roles",
                       experiment.dice("cluster.roles").below(4) == 0 && !is_unusual) != 0;
  const std::uint64_t nodes = dice.below(4) == 0 ? 5 : 3;
  shape.nodes = setting("cluster.nodes", splits ? 4 : nodes, 2, 9, 7);
  shape.splits_roles = splits && shape.nodes >= 4;
  draw_missing_roles(experiment, is_unusual, shape);
  shape.restarts_change_settings = draw_restarts_change_settings(experiment);
  const std::uint64_t copies = dice.below(8) == 0 ? 1 : 2 + dice.below(2);
  shape.copies = setting("cluster.replication", copies, 1, shape.copies_max(), 7);
  const std::uint64_t zones = shape.copies > 1 && dice.below(4) == 0 ? 2 : 1;
  shape.zones = setting("limit.zones", zones, 1, shape.copies, 3);
  shape.regions = setting("limit.regions", 1, 1, shape.zones, 3);
  fit_replication_to_roles(shape);
  const std::uint32_t shards_max = setting("cluster.shards", 1 + dice.below(2), 1, UINT32_MAX, 2);
  for (std::uint32_t i = 0; i < shape.nodes; ++i)
    shape.shards.push_back(static_cast<std::uint32_t>(1 + dice.below(shards_max)));
  const bool upgrades = experiment.setting("limit.upgrades", dice.below(5) == 0 ? 1 : 0) != 0;
  for (std::uint32_t i = 0; upgrades && i < shape.nodes; ++i)
    shape.upgraded_in.push_back(static_cast<std::uint32_t>(1 + dice.below(3)));
  shape.upgraded_from = draw_upgraded_from(experiment);
  return shape;
}

}  // namespace

std::uint32_t FleetShape::roles_of(std::uint32_t index) const {
  using enum membership::NodeRole;
  if (!missing_roles.empty()) return membership::every_role & ~missing_roles.at(index);
  if (!splits_roles || index == 0) return membership::every_role;
  const membership::NodeRole missing = index == 1 ? worker : index == 2 ? log : metadata;
  return membership::every_role & ~static_cast<std::uint32_t>(missing);
}

std::vector<std::string> FleetShape::names() const {
  std::vector<std::string> all;
  all.reserve(nodes);
  for (std::uint32_t i = 0; i < nodes; ++i) all.push_back(fmt::format("{}{}", prefix, i + 1));
  return all;
}

std::uint32_t FleetShape::index_of(const std::string& name) const {
  const std::vector<std::string> all = names();
  return static_cast<std::uint32_t>(std::ranges::find(all, name) - all.begin());
}

std::string FleetShape::zone_of(std::uint32_t index) const {
  return fmt::format("z{}", index % std::max(zones, 2U));
}

std::string FleetShape::region_of(std::uint32_t index) const {
  return regions > 1 ? fmt::format("r{}", index % zones % regions) : "";
}

std::uint32_t FleetShape::count(membership::NodeRole role,
                                const std::set<std::uint32_t>& absent) const {
  std::uint32_t found = 0;
  for (std::uint32_t i = 0; i < nodes; ++i)
    found += (roles_of(i) & std::to_underlying(role)) != 0 && !absent.contains(i) ? 1 : 0;
  return found;
}

bool FleetShape::can_hold_copies(membership::NodeRole role,
                                 const std::set<std::uint32_t>& absent) const {
  std::vector<log::Member> members;
  log::Nodes present;
  for (std::uint32_t i = 0; i < nodes; ++i) {
    if ((roles_of(i) & std::to_underlying(role)) == 0) continue;
    members.push_back({.node = NodeId(i + 1), .zone = zone_of(i), .region = region_of(i)});
    if (!absent.contains(i)) present.push_back(NodeId(i + 1));
  }
  return log::is_write_quorum(members, replication(), present);
}

std::uint32_t FleetShape::copies_max() const {
  return std::min(count(membership::NodeRole::log), count(membership::NodeRole::worker));
}

FleetShape draw_fleet(Experiment& experiment) { return draw_shape_of(experiment, false); }

FleetShape draw_any_fleet(Experiment& experiment) {
  return draw_shape_of(
      experiment, experiment.explores() && experiment.dice("cluster.is_unusual").below(4) == 0);
}

}  // namespace perdure::sim
