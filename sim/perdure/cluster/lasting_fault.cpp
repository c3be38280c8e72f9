#include "sim/perdure/cluster/lasting_fault.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>

#include "engine/base/check.h"
#include "engine/log/quorum.h"
#include "sim/perdure/check/liveness.h"
#include "sim/perdure/check/obligations.h"

namespace perdure::sim {
namespace {

// The values of the limits `lasting_fault` and `lasting_second_fault`.
enum class LastingAlias : std::uint8_t {
  down = 1,
  frozen = 2,
  isolated = 3,  // from the other nodes, but not from clients
  disk_hangs = 4,
  disk_crawls = 5,
  disk_refuses = 6,
  link_cut = 7,
  link_cut_one_way = 8,
  deployment_cut = 9,
  flaps = 10,
  bucket_down = 11,
  bucket_hangs = 12,
};

constexpr const auto& refusable_operations = faults::DiskRefusal::operations;
constexpr std::uint64_t lasting_from_ms_max = 15'000;
constexpr std::uint32_t crawl_factor = 3000;
// The node is then up while its status is checked, but does not count as stable yet.
constexpr Duration steady_at_the_end = std::chrono::seconds(22);

struct AliasTarget {
  std::string node, peer, refused;
  Duration lasts;
};

std::vector<faults::Fault> faults_of(LastingAlias alias, const AliasTarget& target,
                                     const FleetShape& shape) {
  const std::string& node = target.node;
  const Duration lasts = target.lasts;
  const auto cut = [&](std::string to, bool both_ways) {
    return faults::Cut{.from = node, .to = std::move(to), .both_ways = both_ways, .lasts = lasts};
  };
  using enum LastingAlias;
  switch (alias) {
    case down: return {faults::HostDown{.host = node, .lasts = lasts}};
    case frozen: return {faults::Freeze{.host = node, .lasts = lasts}};
    case disk_hangs: return {faults::DiskStall{.host = node, .lasts = lasts}};
    case disk_crawls:
      return {faults::SlowDisk{.host = node, .times = crawl_factor, .lasts = lasts}};
    case disk_refuses:
      return {faults::DiskRefusal{.host = node, .operation = target.refused, .lasts = lasts}};
    case link_cut: return {cut(target.peer, true)};
    case link_cut_one_way: return {cut(target.peer, false)};
    case deployment_cut: return {cut("handlers", true)};
    case flaps: return {faults::FlappingHost{.host = node, .lasts = lasts - steady_at_the_end}};
    case bucket_down: return {faults::BucketOutage{.lasts = lasts}};
    case bucket_hangs: return {faults::BucketHang{.lasts = lasts}};
    case isolated: break;
  }
  std::vector<faults::Fault> cuts;
  for (const std::string& other : shape.names()) {
    if (other != node) cuts.emplace_back(cut(other, true));
  }
  return cuts;
}

void add_second_fault(Experiment& experiment, const FleetShape& shape, std::uint32_t first_node,
                      AliasTarget target, LastingFaults& lasting) {
  const std::vector<std::string> names = shape.names();
  const Obligations owed = obligations_under(lasting.faults, names);
  std::vector<std::uint32_t> dispensable;
  for (std::uint32_t i = 0; i < shape.nodes; ++i) {
    if (!owed.concerns(names[i]) && others_suffice(shape, {first_node, i}))
      dispensable.push_back(i);
  }
  // After earlier faults, one node and the bucket may have the only copies of trimmed records.
  if (owed.is_bucket_impaired && lasting.from > Duration()) dispensable.clear();
  Dice dice = experiment.dice("cluster.second_lasting_fault");
  constexpr std::uint64_t kinds = std::to_underlying(LastingAlias::disk_refuses);
  const std::uint64_t kind =
      experiment.extra("limit.lasting_second_fault",
                       dispensable.empty() || dice.below(4) == 0 ? 0 : dice.between(1, kinds));
  if (kind == 0) return;
  if (kind > kinds || dispensable.empty()) {
    return experiment.report(
        {.check = "harness.plan",
         .subject = "file",
         .detail = fmt::format("lasting_second_fault must be 1 to {}, and the cluster must be able "
                               "to do without two of its nodes",
                               kinds)});
  }
  target.node = names[dispensable[dice.below(dispensable.size())]];
  std::ranges::move(faults_of(static_cast<LastingAlias>(kind), target, shape),
                    std::back_inserter(lasting.faults));
}

}  // namespace

bool others_suffice(const FleetShape& shape, const std::set<std::uint32_t>& absent) {
  std::vector<log::Member> servers;
  log::Nodes present;
  for (std::uint32_t i = 0; i < shape.nodes; ++i) {
    if ((shape.roles_of(i) & std::to_underlying(membership::NodeRole::log)) == 0) continue;
    servers.push_back({.node = NodeId(i + 1), .zone = shape.zone_of(i)});
    if (!absent.contains(i)) present.push_back(NodeId(i + 1));
  }
  return shape.copies > absent.size() && shape.voters() > 2 * absent.size() &&
         log::is_write_quorum(servers, {.copies = shape.copies, .zones = shape.zones}, present);
}

std::optional<LastingFaults> draw_lasting_faults(Experiment& experiment, const FleetShape& shape) {
  std::vector<std::uint32_t> dispensable;
  for (std::uint32_t i = 0; i < shape.nodes; ++i) {
    if (others_suffice(shape, {i})) dispensable.push_back(i);
  }
  Dice dice = experiment.dice("cluster.lasting_fault");
  constexpr std::uint64_t kinds = std::to_underlying(LastingAlias::bucket_hangs);
  // There are eight operations to refuse, so that kind is drawn more often.
  std::uint64_t drawn = dice.between(1, kinds + 2);
  if (drawn > kinds) drawn = std::to_underlying(LastingAlias::disk_refuses);
  const std::uint64_t kind = experiment.extra(
      "limit.lasting_fault", dice.below(2) == 0 && !dispensable.empty() ? drawn : 0);
  const std::uint64_t node = experiment.extra("limit.lasting_node", dice.below(shape.nodes));
  const std::uint64_t peer = experiment.extra("limit.lasting_peer", dice.below(shape.nodes));
  const std::uint64_t refused =
      experiment.extra("limit.lasting_refusal", dice.below(refusable_operations.size()));
  const std::uint64_t from_ms = experiment.extra(
      "limit.lasting_from_ms", dice.below(4) == 0 ? 0 : dice.between(1, lasting_from_ms_max));
  if (kind == 0) return std::nullopt;
  if (kind > kinds || refused >= refusable_operations.size() || dispensable.empty()) {
    experiment.report(
        {.check = "harness.plan",
         .subject = "file",
         .detail = fmt::format("lasting_fault must be 1 to {} and lasting_refusal 0 to {}, and the "
                               "cluster must be able to do without one of its nodes",
                               kinds, refusable_operations.size() - 1)});
    return std::nullopt;
  }
  CHECK(shape.nodes > 1);
  const std::uint32_t victim = dispensable[node % dispensable.size()];
  const std::vector<std::string> names = shape.names();
  const Duration from = std::chrono::milliseconds(from_ms);
  const AliasTarget target{.node = names[victim],
                           .peer = names[(victim + 1 + peer % (shape.nodes - 1)) % shape.nodes],
                           .refused = std::string(refusable_operations.at(refused)),
                           .lasts = liveness_check_time(from)};
  LastingFaults lasting{.faults = faults_of(static_cast<LastingAlias>(kind), target, shape),
                        .from = from};
  add_second_fault(experiment, shape, victim, target, lasting);
  return lasting;
}

}  // namespace perdure::sim
