// Derives from the active faults what each node of a cluster owes, by docs/user/cluster.md. Checks
// ask this, and have no excuses of their own.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "faults/fault.h"
#include "sim/perdure/cluster/fleet.h"

namespace perdure::sim {

struct Obligations {
  // These nodes owe no progress, and may exit.
  std::set<std::string> impaired;
  // These must serve, but may be called sick and lose their partitions.
  std::set<std::string> demoted;
  // The cluster may do without either end of each, but not without both.
  std::set<std::pair<std::string, std::string>> broken_links;
  bool is_bucket_impaired = false;
  // How many nodes the status must name once the cluster has had time to notice.
  std::size_t named_min = 0;

  bool may_exit(const std::string& node) const { return impaired.contains(node); }
  bool owes_progress(const std::string& node) const;
  // Whether a fault justifies a verdict on the node, or a takeover from it.
  bool concerns(const std::string& node) const {
    return !owes_progress(node) || demoted.contains(node);
  }
  std::size_t named_max() const { return impaired.size() + demoted.size() + broken_links.size(); }
};

// Precondition: the nodes that are not impaired suffice for the replication and the metadata group.
Obligations obligations_under(const std::vector<faults::Fault>& active,
                              const std::vector<std::string>& nodes);

// Whether the nodes without those indexes have a copy of all data, and can write to the logs and
// change the metadata.
bool others_suffice(const FleetShape& shape, const std::set<std::uint32_t>& absent);
// Whether they do so without the nodes that the faults concern, and without those disks.
bool tolerates(const FleetShape& shape, const std::vector<faults::Fault>& active,
               const std::set<std::string>& lost_disks = {});

std::string show_all(const std::vector<faults::Fault>& active);

}  // namespace perdure::sim
