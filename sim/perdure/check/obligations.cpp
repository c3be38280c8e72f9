#include "sim/perdure/check/obligations.h"

#include <algorithm>
#include <chrono>

#include "engine/base/match.h"
#include "sim/perdure/check/true_time.h"

namespace perdure::sim {
namespace {

constexpr Duration harmless_stall_max = std::chrono::milliseconds(300);
// In a larger cluster, two nodes may have no use for their link.
constexpr std::size_t fully_linked_nodes_max = 4;

void add_obligations(Obligations& owed, const faults::Fault& fault,
                     const std::vector<std::string>& nodes) {
  const auto is_node = [&](const std::string& host) { return std::ranges::count(nodes, host) > 0; };
  match(
      fault, [](const faults::DistantHost&) {},
      [&](const faults::BucketOutage&) { owed.is_bucket_impaired = true; },
      [&](const faults::BucketHang&) { owed.is_bucket_impaired = true; },
      [&](const faults::DiskStall& stall) {
        if (stall.lasts > harmless_stall_max) owed.impaired.insert(stall.host);
      },
      [&](const faults::WrongClock& clock) {
        // The drift of the clocks adds to the error, or takes from it.
        if (std::chrono::abs(clock.by) > clock_offset_max / 4) owed.demoted.insert(clock.host);
        if (std::chrono::abs(clock.by) > clock_offset_max * 2) ++owed.named_min;
      },
      [&](const faults::Cut& cut) {
        if (is_node(cut.from) && is_node(cut.to)) {
          owed.broken_links.insert(std::minmax(cut.from, cut.to));
        } else {
          owed.demoted.insert(is_node(cut.from) ? cut.from : cut.to);
        }
      },
      [&](const auto& other) {
        if constexpr (requires { other.host; }) {
          if (is_node(other.host)) owed.impaired.insert(other.host);
        } else {
          owed.impaired.insert(nodes.begin(), nodes.end());
        }
      });
}

std::size_t count_broken_links(const Obligations& owed, const std::string& node) {
  return static_cast<std::size_t>(std::ranges::count_if(owed.broken_links, [&](const auto& link) {
    return link.first == node || link.second == node;
  }));
}

}  // namespace

bool Obligations::owes_progress(const std::string& node) const {
  return !impaired.contains(node) && count_broken_links(*this, node) == 0;
}

Obligations obligations_under(const std::vector<faults::Fault>& active,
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
  owed.named_min += owed.impaired.size();
  if (nodes.size() <= fully_linked_nodes_max && !owed.broken_links.empty()) ++owed.named_min;
  owed.named_min = std::min(owed.named_min, owed.named_max());
  return owed;
}

std::string show_all(const std::vector<faults::Fault>& active) {
  std::string text;
  for (const faults::Fault& fault : active)
    text += (text.empty() ? "" : ", ") + faults::show(fault);
  return text;
}

}  // namespace perdure::sim
