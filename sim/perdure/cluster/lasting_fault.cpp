#include "sim/perdure/cluster/lasting_fault.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <string>
#include <type_traits>
#include <utility>

#include "engine/base/check.h"
#include "sim/framework/world/choices.h"
#include "sim/framework/world/random.h"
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

constexpr std::uint64_t alias_kinds = std::to_underlying(LastingAlias::bucket_hangs);
constexpr const auto& refusable_operations = faults::DiskRefusal::operations;
constexpr std::uint64_t lasting_from_ms_max = 15'000;
constexpr std::uint32_t crawl_factor = 3000;

struct AliasTarget {
  std::string node, peer, refused;
};

std::vector<faults::Fault> faults_of(LastingAlias alias, const AliasTarget& target,
                                     const FleetShape& shape) {
  const std::string& node = target.node;
  constexpr Duration lasts = faults::for_ever;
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
    case flaps: return {faults::FlappingHost{.host = node, .lasts = lasts}};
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

bool goes_on_under(const FleetShape& shape, const LastingFaults& lasting,
                   const std::set<std::string>& lost_disks = {}) {
  const Obligations owed = obligations_under(lasting.faults, shape.names());
  // After earlier faults, one node and the bucket may have the only copies of trimmed records.
  const bool needs_bucket =
      lasting.alone_after > Duration() && (owed.named_max() > 0 || !lost_disks.empty());
  return !(owed.is_bucket_impaired && needs_bucket) && tolerates(shape, lasting.faults, lost_disks);
}

bool add_if_tolerated(const FleetShape& shape, const std::vector<faults::Fault>& more,
                      LastingFaults& lasting) {
  LastingFaults all = lasting;
  std::ranges::copy(more, std::back_inserter(all.faults));
  if (!goes_on_under(shape, all)) return false;
  lasting = std::move(all);
  return true;
}

// The indexes of the nodes that the cluster can do without, beside the faults that it has.
std::vector<std::uint32_t> dispensable_nodes(const FleetShape& shape,
                                             const LastingFaults& lasting) {
  const std::vector<std::string> names = shape.names();
  const Obligations owed = obligations_under(lasting.faults, names);
  std::vector<std::uint32_t> dispensable;
  for (std::uint32_t i = 0; i < shape.nodes; ++i) {
    if (!owed.concerns(names[i]) && goes_on_under(shape, lasting, {names[i]}))
      dispensable.push_back(i);
  }
  return dispensable;
}

struct AliasNumbers {
  std::uint64_t kind = 0, node = 0, peer = 0, refused = 0;
};

void add_alias(Experiment& experiment, const FleetShape& shape, AliasNumbers alias,
               LastingFaults& lasting) {
  if (alias.kind == 0) return;
  const std::vector<std::uint32_t> dispensable = dispensable_nodes(shape, lasting);
  if (alias.kind <= alias_kinds && alias.refused < refusable_operations.size() &&
      !dispensable.empty()) {
    const std::uint32_t victim = dispensable[alias.node % dispensable.size()];
    const std::vector<std::string> names = shape.names();
    const AliasTarget target{
        .node = names[victim],
        .peer = names[(victim + 1 + alias.peer % (shape.nodes - 1)) % shape.nodes],
        .refused = std::string(refusable_operations.at(alias.refused))};
    if (add_if_tolerated(shape, faults_of(static_cast<LastingAlias>(alias.kind), target, shape),
                         lasting))
      return;
  }
  if (experiment.explores()) return;
  experiment.report({.check = "harness.plan",
                     .subject = "file",
                     .detail = fmt::format("lasting_fault and lasting_second_fault must be 1 to "
                                           "{}, and lasting_refusal 0 to {}. The "
                                           "cluster must be able to do without a node for each",
                                           alias_kinds, refusable_operations.size() - 1)});
}

LastingFaults draw_numbered_faults(Experiment& experiment, const FleetShape& shape,
                                   Duration chaos) {
  Dice dice = experiment.dice("cluster.lasting_fault");
  // There are eight operations to refuse, so that kind is drawn more often.
  std::uint64_t drawn = dice.between(1, alias_kinds + 2);
  if (drawn > alias_kinds) drawn = std::to_underlying(LastingAlias::disk_refuses);
  AliasNumbers alias{
      .kind = experiment.alias("limit.lasting_fault", dice.below(2) == 0 ? drawn : 0),
      .node = experiment.alias("limit.lasting_node", dice.below(shape.nodes)),
      .peer = experiment.alias("limit.lasting_peer", dice.below(shape.nodes)),
      .refused =
          experiment.alias("limit.lasting_refusal", dice.below(refusable_operations.size()))};
  const std::chrono::milliseconds early(dice.below(4) == 0 ? 0
                                                           : dice.between(1, lasting_from_ms_max));
  const Duration in_a_file = alias.kind > 0 ? Duration() : chaos;
  LastingFaults lasting{.alone_after = experiment.setting_ms(
                            "limit.lasting_from_ms", experiment.explores() ? early : in_a_file)};
  add_alias(experiment, shape, alias, lasting);
  Dice again = experiment.dice("cluster.second_lasting_fault");
  const bool has_second = again.below(4) != 0 && alias.kind > 0;
  alias.kind = experiment.alias("limit.lasting_second_fault",
                                has_second ? again.between(1, alias_kinds) : 0);
  alias.node = again.below(shape.nodes);
  add_alias(experiment, shape, alias, lasting);
  return lasting;
}

// These have a size, which is drawn over orders of magnitude.
void draw_sized_faults(Experiment& experiment, const FleetShape& shape, LastingFaults& lasting) {
  Dice dice = experiment.dice("cluster.sized_lasting_faults");
  AddressedRandom random(experiment.universe().seed(), stream_id("cluster.sized_lasting_faults"));
  const auto draw = [&]<class Each>(std::type_identity<Each> /*kind*/, std::uint64_t one_in) {
    faults::Drawer drawer(random, Each::name, faults::Profile::rough);
    Each fault = Each::draw(drawer, {.nodes = shape.names()});
    fault.lasts = faults::for_ever;
    if (dice.below(one_in) == 0) add_if_tolerated(shape, {fault}, lasting);
  };
  if (shape.nodes > 2) draw(std::type_identity<faults::WrongClock>(), 12);
  draw(std::type_identity<faults::DistantHost>(), lasting.faults.empty() ? 40 : 6);
}

// With a round trip between regions for each row or record, no request meets the deadline of the
// check. A real server always has the usual sizes.
void keep_usual_batches(Experiment& experiment) {
  for (const char* knob :
       {"query.result_piece_bytes", "routing.scan_piece_bytes", "routing.keys_of_a_read",
        "routing.attempts_of_a_piece", "processor.pending_records_max", "log.window_records",
        "log.window_bytes", "log.read_bytes", "log.served_bytes"})
    CHECK(experiment.choices().force(fmt::format("knob.{}#0", knob), choice_positions - 1));
}

}  // namespace

std::optional<LastingFaults> add_lasting_faults(Experiment& experiment, const FleetShape& shape,
                                                Duration chaos) {
  LastingFaults drawn = draw_numbered_faults(experiment, shape, chaos);
  Duration begin = drawn.alone_after;
  if (experiment.explores()) {
    draw_sized_faults(experiment, shape, drawn);
    Dice dice = experiment.dice("cluster.lasting_begin");
    if (dice.below(2) == 0)
      begin = std::chrono::milliseconds(dice.between(0, nanos(begin) / millisecond));
  }
  for (const faults::Fault& fault : drawn.faults)
    experiment.add_fault({.at = begin, .fault = fault});

  LastingFaults lasting{.alone_after = drawn.alone_after};
  for (const faults::Misfortune& each : experiment.named_faults()) {
    if (!lasts_for_ever(each.fault)) continue;
    lasting.faults.push_back(each.fault);
    if (kind_of(each.fault) == faults::Kind::distant_host) keep_usual_batches(experiment);
    lasting.alone_after = std::max(lasting.alone_after, each.at);
  }
  if (lasting.faults.empty()) return std::nullopt;
  experiment.budget().allow_lasting([&shape, lasting](const std::set<std::string>& lost_disks) {
    return goes_on_under(shape, lasting, lost_disks);
  });
  return lasting;
}

}  // namespace perdure::sim
