// Injects `empty_volume`, `old_volume` and `spoiled_file`, under load and beside the other faults.
//
// No cluster can tell a majority of old copies from its own past, or a copy from the current volume
// before it has heard of a later write (docs/user/recovery.md). A snapshot is therefore used only
// after each other member of the metadata group has stored a later write mark, and only while the
// old copies are a minority.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "sim/framework/scenario.h"
#include "sim/perdure/cluster/checked_cluster.h"
#include "sim/perdure/cluster/small_disks.h"

namespace perdure::sim {

// It must outlive the experiment's events.
class WrongVolumes {
 public:
  enum class Volume : std::uint8_t { empty, old, spoiled };
  struct Mistake {
    Volume volume = Volume::empty;
    Duration age = {}, lasts = {};
  };

  WrongVolumes(Experiment& experiment, CheckedCluster& cluster, SmallDisks& small_disks);
  void begin(Host& host, Mistake mistake);  // unless the host has one already
  void end();                               // for all of them, now

 private:
  class Accident;

  Experiment& experiment_;
  Replicas& replicas_;
  SmallDisks& small_disks_;
  std::vector<Host*> members_;             // of the metadata group
  std::multiset<std::size_t> old_copies_;  // for each that is in use, the voters that it knows
  std::map<std::string, std::shared_ptr<Accident>> accidents_;  // by host
};

}  // namespace perdure::sim
