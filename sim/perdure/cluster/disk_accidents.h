// Files that are put back from an old copy. The harness calls these functions between events.
//
//     old-copy   A node whose whole directory lacks records never serves, however often it starts.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "engine/cluster/write_marks.h"
#include "engine/wal/loglets.h"
#include "sim/framework/disk/disk_store.h"
#include "sim/framework/scenario.h"
#include "sim/framework/tables/tables.h"

namespace perdure::sim {

bool is_serving(Host& host);
bool counts_disk_as_full(Host& host);
// Runs until no node acts on a measurement of its disk. A disk that shrank just then would refuse
// the ballast, which is no failure of the reserve.
void await_disk_measurements(Universe& universe, std::span<Host* const> hosts);
void enlarge_disk(Experiment& experiment, Host& host);

// What a snapshot of a running node's volume has.
class VolumeSnapshot {
 public:
  explicit VolumeSnapshot(Host& host);
  // The volume with all that the node has acknowledged. It takes the host down.
  static VolumeSnapshot take_out(Host& host);

  // Whether `host` still has that volume, and has stored log records since.
  bool is_outdated_on(Host& host) const;
  // The last stream of the node's log, if it has several and that one has a later write mark.
  std::optional<std::uint32_t> last_log_if_outdated(Host& host) const;
  // Whether that running member of the metadata group has stored a later write mark of the node.
  bool is_known_as_outdated_by(Host& member) const;
  // Of the metadata group, as the node knew it. 0 if it was not serving, or is no member.
  std::size_t voters() const { return voters_; }
  // It is of the first node, from before it had a second voter. It is then a cluster by itself.
  bool is_own_cluster() const { return is_own_cluster_; }
  const DiskStore& disk() const { return disk_; }

  // These take the host down.
  void put_back(Host& host) const;
  // Only that stream of the log and the file of write marks, so other shards find nothing wrong.
  void put_back_log(Host& host, std::uint32_t stream) const;
  // Makes one file old, missing or shorter, and says how. An old file of the log may bring its
  // whole stream with it. That stream must have a later write mark on one of the cluster's `hosts`:
  // until then, nothing tells it from a log that lost power earlier. The disk then counts as
  // damaged.
  std::string spoil_one_file(Host& host, std::span<Host* const> hosts, Dice dice) const;

 private:
  // The streams of which that running member of the metadata group has stored a later write mark.
  std::vector<std::uint32_t> later_streams_on(Host& member) const;
  bool has_outdated_log(const std::string& folder, std::span<Host* const> hosts) const;

  DiskStore disk_;
  TableStore tables_;
  std::uint64_t wipes_;
  std::optional<std::vector<wal::LogletState>> loglets_;  // absent if the node was not serving
  NodeId node_;
  cluster::WriteMarks marks_;
  std::size_t voters_ = 0;
  bool is_from_first_start_ = false, is_own_cluster_ = false;
};

// Starts the host again and again for a while. Returns false after a finding.
bool stays_refused(Experiment& experiment, Host& host);
// The same for a snapshot that is its own cluster, which may serve until another node connects.
bool is_refused_soon(Experiment& experiment, Host& host);

}  // namespace perdure::sim
