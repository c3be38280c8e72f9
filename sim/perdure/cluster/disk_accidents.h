// Accidents that last until an operator acts: a disk that is too small, and files that are put back
// from an old copy. The harness calls these functions between events.
//
//     disk-reserve   A server never fills its disk so far that a write fails.
//     old-copy       A node whose whole directory lacks records never serves, however often it
//     starts.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "engine/wal/loglets.h"
#include "sim/framework/disk/disk_store.h"
#include "sim/framework/scenario.h"
#include "sim/framework/tables/tables.h"

namespace perdure::sim {

// Leaves so little free that the workload may use up all that is not reserved.
void shrink_disk(Experiment& experiment, Host& host, std::uint64_t segment_bytes);
// The same, but the file system does not show the limit.
void set_quota(Experiment& experiment, Host& host, std::uint64_t segment_bytes);
void check_disk_reserve(Experiment& experiment, Host& host);
void enlarge_disk(Experiment& experiment, Host& host);

// What a snapshot of a running node's volume has.
class VolumeSnapshot {
 public:
  explicit VolumeSnapshot(Host& host);
  // The volume with all that the node has acknowledged. It takes the host down.
  static VolumeSnapshot take_out(Host& host);

  // Whether `host` still has that volume, and has stored log records since.
  bool is_outdated_on(Host& host) const;

  // These take the host down.
  void put_back(Host& host) const;
  // Makes one file old, missing or shorter. The disk then counts as damaged.
  void spoil_one_file(Host& host, Dice dice) const;

 private:
  DiskStore disk_;
  TableStore tables_;
  std::uint64_t wipes_;
  std::optional<std::vector<wal::LogletState>> loglets_;  // absent if the node was not serving
};

// Nodes start with empty directories, at about the same time and however many they are. Each gets
// its volume back after some seconds, unless the cluster has admitted the empty one in its place.
class EmptyStarts {
 public:
  EmptyStarts(Experiment& experiment, std::vector<Host*> hosts, std::size_t count);
  void end();  // for all of them, now

 private:
  struct Accident {
    Host& host;
    std::optional<VolumeSnapshot> volume = {};  // while it is out
    bool is_over = false;

    void begin(Universe& universe);
    void end();
  };
  std::vector<std::shared_ptr<Accident>> accidents_;
};

// Starts the host again and again for a while. Returns false after a finding.
bool stays_refused(Experiment& experiment, Host& host);

}  // namespace perdure::sim
