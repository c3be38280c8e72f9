// A fault that does not heal while the cluster is checked. It hits nodes that the cluster can do
// without, by the manual; the other nodes are the core. sim/perdure/check/liveness.h has the
// checks.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "sim/framework/disk/disk_store.h"
#include "sim/framework/scenario.h"
#include "sim/perdure/cluster/fleet.h"

namespace perdure::sim {

struct LastingFault {
  // Scenario files use these numbers, in the limit `lasting_fault`.
  enum class Kind : std::uint8_t {
    down = 1,
    frozen = 2,
    isolated = 3,  // from the other nodes, but not from clients
    disk_hangs = 4,
    disk_crawls = 5,
    disk_refuses = 6,
    link_cut = 7,
    link_cut_one_way = 8,
    deployment_cut = 9,  // from the host "handlers"
    flaps = 10,          // It crashes or freezes every few seconds.
    bucket_down = 11,    // These two hit no node.
    bucket_hangs = 12,
  };

  Kind kind = Kind::down;
  std::uint32_t node = 0;  // an index into the fleet
  std::uint32_t peer = 0;  // the other end of a link
  DiskStore::Operation refused = DiskStore::Operation::write;
  Duration from = {};  // since the other faults began, which end then

  // Faults of other nodes at the same time, of the kinds `down` to `disk_refuses`.
  std::vector<LastingFault> others = {};

  bool cuts_link() const { return kind == Kind::link_cut || kind == Kind::link_cut_one_way; }
  bool hits_bucket() const { return kind == Kind::bucket_down || kind == Kind::bucket_hangs; }
  // The cluster may blame either end of a link.
  bool affects(std::size_t index) const { return hits(index) || (cuts_link() && index == peer); }
  bool hits(std::size_t index) const {
    return (index == node && !hits_bucket()) ||
           std::ranges::count(others, index, &LastingFault::node) > 0;
  }
  std::string describe(const Fleet& fleet) const;
};

// Half of the clusters that can do without a node get one, which is a third of all.
std::optional<LastingFault> draw_lasting_fault(Experiment& experiment, const FleetShape& shape);

// Between events. The fault ends at `until`, when Experiment::heal() must follow.
void inflict(const LastingFault& fault, Universe& universe, const Fleet& fleet, Nanos until);

}  // namespace perdure::sim
