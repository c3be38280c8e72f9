#include "sim/perdure/check/obligations.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <iterator>

#include "engine/base/match.h"
#include "sim/perdure/check/true_time.h"

namespace perdure::sim {
namespace {

constexpr Duration harmless_stall_max = std::chrono::milliseconds(300);
// In a larger cluster, two nodes may have no use for their link.
constexpr std::size_t fully_linked_nodes_max = 4;
constexpr std::uint32_t noticed_slowdown_min = 3000;

// Whether the manual promises a verdict on a node under that fault. A milder one may get none.
bool must_be_named(const faults::Fault& fault) {
  if (const auto* const clock = std::get_if<faults::WrongClock>(&fault))
    return std::chrono::abs(clock->by) > clock_offset_max * 2;
  if (const auto* const disk = std::get_if<faults::SlowDisk>(&fault))
    return disk->times >= noticed_slowdown_min;
  using enum faults::Kind;
  constexpr std::array certain = {process_crash, power_loss,    sigterm,    pause,        host_down,
                                  freeze,        flapping_host, disk_stall, disk_refusal, cut};
  return std::ranges::count(certain, kind_of(fault)) > 0;
}

void add_obligations(Obligations& owed, const faults::Fault& fault,
                     const std::vector<std::string>& nodes) {
  const auto is_node = [&](const std::string& host) { return std::ranges::count(nodes, host) > 0; };
  const auto impair = [&](const std::vector<std::string>& hosts) {
    std::ranges::copy_if(hosts, std::inserter(owed.impaired, owed.impaired.end()), is_node);
  };
  const auto break_link = [&](const std::string& from, const std::string& to) {
    if (is_node(from) && is_node(to)) {
      owed.broken_links.insert(std::minmax(from, to));
    } else {
      owed.demoted.insert(is_node(from) ? from : to);
    }
  };
  match(
      fault, [](const faults::DistantHost&) {},
      [&](const faults::BucketOutage&) { owed.is_bucket_impaired = true; },
      [&](const faults::BucketHang&) { owed.is_bucket_impaired = true; },
      [&](const faults::Partition& partition) { impair(faults::names_in(partition.side)); },
      [&](const faults::Bridge&) { impair(nodes); },
      [&](const faults::DiskStall& stall) {
        if (stall.lasts > harmless_stall_max) impair({stall.host});
      },
      [&](const faults::WrongClock& clock) {
        // The drift of the clocks adds to the error, or takes from it.
        if (std::chrono::abs(clock.by) > clock_offset_max / 4) owed.demoted.insert(clock.host);
      },
      [&](const auto& other) {
        if constexpr (requires { other.host; }) {
          impair({other.host});
        } else if constexpr (requires { other.from; }) {
          break_link(other.from, other.to);
        } else {
          impair(nodes);
        }
      });
}

std::size_t count_broken_links(const Obligations& owed, const std::string& node) {
  return static_cast<std::size_t>(std::ranges::count_if(owed.broken_links, [&](const auto& link) {
    return link.first == node || link.second == node;
  }));
}

// All but `named_min`.
Obligations combine(const std::vector<faults::Fault>& active,
                    const std::vector<std::string>& nodes) {
  Obligations owed;
  for (const faults::Fault& fault : active) add_obligations(owed, fault, nodes);
  for (const std::string& node : nodes) {
    if (count_broken_links(owed, node) == nodes.size() - 1) owed.impaired.insert(node);
  }
  std::erase_if(owed.broken_links, [&](const auto& link) {
    return owed.impaired.contains(link.first) || owed.impaired.contains(link.second);
  });
  std::erase_if(owed.demoted, [&](const std::string& node) { return owed.may_exit(node); });
  return owed;
}

}  // namespace

bool Obligations::owes_progress(const std::string& node) const {
  return !impaired.contains(node) && count_broken_links(*this, node) == 0;
}

Obligations obligations_under(const std::vector<faults::Fault>& active,
                              const std::vector<std::string>& nodes) {
  Obligations owed = combine(active, nodes);
  std::vector<faults::Fault> evident;
  std::ranges::copy_if(active, std::back_inserter(evident), must_be_named);
  const Obligations named = combine(evident, nodes);
  std::set<std::string> hosts = named.impaired;
  for (const faults::Fault& fault : evident) {
    if (kind_of(fault) == faults::Kind::wrong_clock) hosts.insert(host_of(fault));
  }
  const bool names_an_end = nodes.size() <= fully_linked_nodes_max && !named.broken_links.empty();
  owed.named_min = std::min(hosts.size() + (names_an_end ? 1 : 0), owed.named_max());
  return owed;
}

bool others_suffice(const FleetShape& shape, const std::set<std::uint32_t>& absent) {
  using membership::NodeRole;
  const auto keeps_a_copy = [&](NodeRole role) {
    return shape.count(role) - shape.count(role, absent) < shape.copies;
  };
  return keeps_a_copy(NodeRole::log) && keeps_a_copy(NodeRole::worker) &&
         2 * shape.count(NodeRole::metadata, absent) > shape.voters() &&
         shape.can_hold_copies(NodeRole::log, absent);
}

bool tolerates(const FleetShape& shape, const std::vector<faults::Fault>& active,
               const std::set<std::string>& lost_disks) {
  const std::vector<std::string> nodes = shape.names();
  const Obligations owed = obligations_under(active, nodes);
  const auto index_of = [&shape](const std::string& node) { return shape.index_of(node); };
  std::set<std::uint32_t> absent;
  for (const auto* const hosts : {&owed.impaired, &owed.demoted, &lost_disks})
    std::ranges::transform(*hosts, std::inserter(absent, absent.end()), index_of);
  const auto can_also_lack = [&](const std::string& node) {
    std::set<std::uint32_t> more = absent;
    return more.insert(index_of(node)).second && others_suffice(shape, more);
  };
  for (const auto& [one, other] : owed.broken_links) {
    if (!can_also_lack(one) && !can_also_lack(other)) return false;
    absent.insert(index_of(can_also_lack(one) ? one : other));
  }
  const auto is_concerned = [&owed](const std::string& node) { return owed.concerns(node); };
  return others_suffice(shape, absent) && !std::ranges::all_of(nodes, is_concerned);
}

std::string show_all(const std::vector<faults::Fault>& active) {
  std::string text;
  for (const faults::Fault& fault : active)
    text += (text.empty() ? "" : ", ") + faults::show(fault);
  return text;
}

}  // namespace perdure::sim
