#include "sim/perdure/cluster/lasting_fault.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <set>
#include <utility>
#include <vector>

#include "engine/base/check.h"
#include "engine/log/quorum.h"
#include "sim/framework/bucket/bucket.h"
#include "sim/framework/network/network.h"

namespace perdure::sim {
namespace {

using LastingKind = LastingFault::Kind;

constexpr std::array<std::string_view, 8> refusable_operations = {
    "create", "allocate", "write", "sync", "read", "rename", "remove", "list"};
constexpr std::uint64_t lasting_from_ms_max = 15'000;
constexpr Nanos hold_down_interval = 100 * millisecond;
constexpr std::uint32_t crawl_factor = 3000;
// The node is then up while its status is checked, but does not count as stable yet.
constexpr Nanos steady_at_the_end = 22 * second;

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

// Restarts that earlier faults have scheduled must not end the fault.
void hold_down(Universe& universe, Host& host, bool freezes, Nanos until,
               std::uint32_t frozen_life) {
  if (universe.loop.now() >= until) return;
  if (!freezes) {
    host.crash(Death::power_loss);
  } else if (host.up() && host.incarnation() != frozen_life) {
    host.pause(until - universe.loop.now());
    frozen_life = host.incarnation();
  }
  universe.loop.after(hold_down_interval, Life(), Kind::nemesis, 0, [=, &universe, &host] {
    hold_down(universe, host, freezes, until, frozen_life);
  });
}

void flap(Universe& universe, Host& host, Dice dice, Nanos until) {
  if (universe.loop.now() >= until) return;
  const Nanos away = dice.between(800 * millisecond, 3 * second);
  if (host.up() && dice.below(3) == 0) {
    host.pause(away);
  } else if (host.up()) {
    host.crash(dice.below(2) == 0 ? Death::power_loss : Death::process_crash);
    host.restart_after(away);
  }
  const Nanos next = away + dice.between(3 * second, 6 * second);
  universe.loop.after(next, Life(), Kind::nemesis, 0,
                      [=, &universe, &host] { flap(universe, host, dice, until); });
}

void draw_second_fault(Experiment& experiment, const FleetShape& shape, LastingFault& first) {
  std::vector<std::uint32_t> dispensable;
  for (std::uint32_t i = 0; i < shape.nodes; ++i) {
    if (!first.affects(i) && others_suffice(shape, {first.node, i})) dispensable.push_back(i);
  }
  // After earlier faults, one node and the bucket may have the only copies of trimmed records.
  if (first.hits_bucket() && first.from > Duration()) dispensable.clear();
  Dice dice = experiment.dice("cluster.second_lasting_fault");
  constexpr std::uint64_t kinds = std::to_underlying(LastingKind::disk_refuses);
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
  first.others.push_back({.kind = static_cast<LastingKind>(kind),
                          .node = dispensable[dice.below(dispensable.size())],
                          .refused = first.refused});
}

std::string describe_one(const LastingFault& fault, const Fleet& fleet) {
  const std::string& name = fleet.names()[fault.node];
  switch (fault.kind) {
    case LastingKind::down: return name + " stays down";
    case LastingKind::frozen: return name + " stays frozen";
    case LastingKind::isolated: return name + " stays isolated";
    case LastingKind::disk_hangs: return "the disk of " + name + " hangs";
    case LastingKind::disk_crawls: return "the disk of " + name + " crawls";
    case LastingKind::disk_refuses:
      return fmt::format("the disk of {} refuses to {}", name,
                         refusable_operations.at(std::to_underlying(fault.refused)));
    case LastingKind::link_cut:
      return name + " and " + fleet.names()[fault.peer] + " cannot reach each other";
    case LastingKind::link_cut_one_way:
      return name + " cannot send to " + fleet.names()[fault.peer];
    case LastingKind::deployment_cut: return name + " cannot reach the deployment";
    case LastingKind::flaps: return name + " keeps failing and returning";
    case LastingKind::bucket_down: return "the bucket stays down";
    case LastingKind::bucket_hangs: return "the bucket hangs";
  }
  UNREACHABLE();
}

}  // namespace

std::string LastingFault::describe(const Fleet& fleet) const {
  std::string text = describe_one(*this, fleet);
  for (const LastingFault& other : others) text += ", " + describe_one(other, fleet);
  return text;
}

std::optional<LastingFault> draw_lasting_fault(Experiment& experiment, const FleetShape& shape) {
  std::vector<std::uint32_t> dispensable;
  for (std::uint32_t i = 0; i < shape.nodes; ++i) {
    if (others_suffice(shape, {i})) dispensable.push_back(i);
  }
  Dice dice = experiment.dice("cluster.lasting_fault");
  constexpr std::uint64_t kinds = std::to_underlying(LastingKind::bucket_hangs);
  // There are eight operations to refuse, so that kind is drawn more often.
  std::uint64_t drawn = dice.between(1, kinds + 2);
  if (drawn > kinds) drawn = std::to_underlying(LastingKind::disk_refuses);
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
  LastingFault fault{
      .kind = static_cast<LastingKind>(kind),
      .node = victim,
      .peer = static_cast<std::uint32_t>((victim + 1 + peer % (shape.nodes - 1)) % shape.nodes),
      .refused = static_cast<DiskStore::Operation>(refused),
      .from = std::chrono::milliseconds(from_ms)};
  draw_second_fault(experiment, shape, fault);
  return fault;
}

void inflict(const LastingFault& fault, Universe& universe, const Fleet& fleet, Nanos until) {
  Host& host = *fleet.hosts()[fault.node];
  const Nanos lasts = until - universe.loop.now();
  universe.recorder.count("check.lasting_faults", 1);
  if (universe.recorder.telling())
    universe.recorder.tell_fault(host.life(), "lasting", describe_one(fault, fleet), lasts);
  switch (fault.kind) {
    case LastingKind::down:
    case LastingKind::frozen:
      return hold_down(universe, host, fault.kind == LastingKind::frozen, until, UINT32_MAX);
    case LastingKind::isolated:
      for (Host* other : fleet.hosts()) {
        if (other != &host) universe.network().cut(host, *other, lasts, true, false);
      }
      return;
    case LastingKind::disk_hangs: return host.disk().stall_until(until);
    case LastingKind::disk_crawls: return host.disk().slow(crawl_factor);
    case LastingKind::disk_refuses: {
      // As under a quota, or without free inodes.
      const bool needs_space = fault.refused <= DiskStore::Operation::allocate;
      return host.disk().refuse(fault.refused, needs_space ? Code::full : Code::failed);
    }
    case LastingKind::link_cut:
    case LastingKind::link_cut_one_way:
      return universe.network().cut(host, *fleet.hosts()[fault.peer], lasts,
                                    fault.kind == LastingKind::link_cut, false);
    case LastingKind::deployment_cut:
      for (const auto& other : universe.hosts()) {
        if (other->name() == "handlers") universe.network().cut(host, *other, lasts, true, false);
      }
      return;
    case LastingKind::flaps:
      return flap(universe, host, universe.dice("lasting.flaps", 0), until - steady_at_the_end);
    case LastingKind::bucket_down: return universe.bucket().out_until(until);
    case LastingKind::bucket_hangs: return universe.bucket().hang_until(until);
  }
}

}  // namespace perdure::sim
