// sim/perdure/workloads/components/disk_losses.h
//
// Takes disks from the nodes of a log, for good, within what its copies can bear: so many over a
// run, one after the other, each when the copies of the one before are whole again.
//
//     wiped    the node comes back with an empty disk, and says so
//     rotten   a frame in the middle of its log does not verify any more: the node must refuse
//              to start with it, and then its disk is wiped as well
//     rotting  nothing old verifies, while the node runs: until its process ends, and the disk
//              with it, nobody may be told what stands there now
//
// A wiped node is asked for the end of a loglet before its copies are back: now and then others
// who have them are away just then, so that without its word no f-majority is left.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "sim/framework/world/universe.h"
#include "sim/perdure/workloads/components/log_node.h"

namespace perdure::sim {

class DiskLosses {
 public:
  DiskLosses(Universe& universe, LogArena& arena, std::vector<std::string> hosts, Dice dice)
      : universe_(universe), arena_(arena), hosts_(std::move(hosts)), dice_(dice) {}

  // So many within that time from now; fewer where the budget says no.
  void plan(std::uint64_t count, Duration chaos);
  void replace_disk(Host& host, Duration restart_after);  // now, whatever the budget says

 private:
  void lose_one();
  bool may_lose(const Host& host) const;
  void wipe(Host& host);
  bool flip_a_bit(DiskStore& disk, const DurableCopies::Spot& spot);
  bool spoil(Host& host);
  bool spoil_while_it_runs(Host& host);
  void wipe_when_refused(Host& host);
  void take_others_away(const Host& wiped);
  void tell(const Host& host, std::string_view what);

  Universe& universe_;
  LogArena& arena_;
  const std::vector<std::string> hosts_;
  Dice dice_;
  const Host* rotting_ = nullptr;
};

}  // namespace perdure::sim
