// sim/perdure/check/trims.h
//
// What a log has let go of, two machines have in their tables: one, where the log has one copy.
//
//     n1 has laid down a checkpoint, and its log ends behind 57 ─► tables of n1, n2, n3 at
//     60, 57, 12 ─► two of them know what was there: right
//     the plan changes ─► of the replicas that it leaves the same must be true, or a newcomer
//     was taken for somebody who has caught up
//
// Who is alone has two snapshots that reach that far, one of which may turn out damaged.  No
// snapshot says of itself that it reaches further than the tables that it was taken of.
//
// Looked up on the machines, not asked; one less for each whose disk or tables were lost.  The
// rule: docs/design/cluster.md.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "sim/framework/world/universe.h"
#include "sim/perdure/check/history.h"

namespace perdure::sim {

class Trims {
 public:
  // Of hosts started with node_guest(), whose logs have so many copies.  Outlives the run.
  Trims(Universe& universe, History::Report report, std::uint32_t copies);

  // A snapshot in the bucket counts as one more machine.  `newest` gives its LSN, or 0.
  void count_bucket(std::function<Lsn(PartitionId)> newest) { in_bucket_ = std::move(newest); }
  void stop() { stopped_ = true; }  // other clusters are about to start
  // Begins again with the hosts that are added from now on.
  void follow_next_cluster();

  std::uint64_t looked() const { return looked_; }  // at trim points and plans that were new

 private:
  std::vector<Host*> servers() const;
  void look_at_logs(Host& leader, bool is_new);
  void look_at_snapshot(Host&, PartitionId, Lsn says);
  void check_synced(Host&, PartitionId, Lsn applied);
  void look_at_plan();
  // "n1 60, n2 12", when too few of these have it; else empty.
  std::string too_few(PartitionId partition, const std::vector<Host*>& hosts) const;
  // "snapshots 40, 57", when there are too few; else empty.
  std::string too_few_snapshots(PartitionId partition, Host& host) const;
  void report(PartitionId partition, std::string_view what, std::string_view tables);

  Universe& universe_;
  const History::Report report_;
  const std::uint32_t copies_;
  std::map<PartitionId, Lsn> trimmed_;  // as far as it was seen
  std::map<NodeId, Host*> nodes_;       // who they were when they were last seen
  std::uint64_t plan_ = 0;              // the version that was looked at
  std::uint64_t looked_ = 0;
  std::function<Lsn(PartitionId)> in_bucket_;
  bool stopped_ = false;
  std::size_t first_host_ = 0;
};

}  // namespace perdure::sim
