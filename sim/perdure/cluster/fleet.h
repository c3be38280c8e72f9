// sim/perdure/cluster/fleet.h
//
// The servers of one simulated cluster, and what is seen of them from outside of all.
//
//     formed    every host's server is an active node, a voter of the metadata group, and
//               every partition has its replicas and somebody who leads it
//     at rest   formed, and what one replica of a partition has applied, all have; nobody leads
//               two partitions more than another one that could lead one of them
//
// Between events only.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "engine/node/options.h"
#include "engine/wire/features.h"
#include "sim/framework/scenario.h"
#include "sim/framework/world/host.h"
#include "sim/perdure/check/raft_history.h"
#include "sim/perdure/check/replicas.h"

namespace perdure::sim {

// The highest feature level of each earlier release.
inline constexpr std::array released_levels = {wire::births, wire::release_6, wire::release_10};

struct FleetShape {
  std::uint32_t nodes = 3;
  std::uint32_t copies = 2;           // of the log, and of partitions
  std::uint32_t zones = 1;            // that those span
  std::vector<std::uint32_t> shards;  // of each node
  // In which life each node starts with this release; until then it has an earlier feature
  // level.  Empty: there is no upgrade.
  std::vector<std::uint32_t> upgraded_in;
  std::string prefix = "n";  // of the hosts' names
  // With four nodes or more: the second is no worker, the third has no log, and only the first
  // three are metadata members.
  bool splits_roles = false;
  bool restarts_change_settings = false;                 // see restart_settings.h
  std::uint32_t upgraded_from = released_levels.back();  // the feature level before an upgrade
  std::vector<std::uint32_t> missing_roles = {};         // of each node, instead of `splits_roles`
  std::uint32_t regions = 1;                             // that the copies span

  log::Replication replication() const { return {copies, zones, regions}; }
  std::uint32_t voters() const { return count(membership::NodeRole::metadata); }
  // These leave out the nodes with the indexes `absent`.
  std::uint32_t count(membership::NodeRole role, const std::set<std::uint32_t>& absent = {}) const;
  bool can_hold_copies(membership::NodeRole role, const std::set<std::uint32_t>& absent = {}) const;
  std::uint32_t copies_max() const;        // the highest replication that the cluster accepts
  std::vector<std::string> names() const;  // of the hosts
  std::uint32_t index_of(const std::string& name) const;  // `nodes` if there is none
  // Of the node with that index.
  std::uint32_t roles_of(std::uint32_t index) const;
  std::string zone_of(std::uint32_t index) const;
  std::string region_of(std::uint32_t index) const;
};
FleetShape draw_fleet(Experiment& experiment);
// A quarter of these have any number of nodes up to seven, any roles and any replication.
FleetShape draw_any_fleet(Experiment& experiment);

class Fleet {
 public:
  // Called at each start of a host.  It may change the options; false leaves the host idle.
  using Prepare = std::function<bool(Host&, node::Options&)>;
  // Starts them.  Outlived by the experiment; the checkers outlive it.
  Fleet(Experiment& experiment, const FleetShape& shape, const node::Options& options,
        Replicas& replicas, RaftGroup& group, const Prepare& prepare = {});

  const std::vector<Host*>& hosts() const { return hosts_; }
  const std::vector<std::string>& names() const { return names_; }

  // Restarts each node until it runs this release.
  void finish_upgrade() const;

  // Empty: it is so.  Else the first thing that is not, in words.
  std::string unformed() const;
  std::string unrest() const;
  std::string unled() const;  // whoever it is that leads, and whatever else is wrong

  // Of a fleet at rest: who leads something, and is not missed.  The others are enough to choose
  // new leaders, and to write to new loglets.
  std::vector<Host*> leaders_to_spare() const;

 private:
  struct Seen;  // one server that is up
  std::vector<Seen> look() const;

  const FleetShape shape_;
  std::vector<Host*> hosts_;
  std::vector<std::string> names_;
};

}  // namespace perdure::sim
