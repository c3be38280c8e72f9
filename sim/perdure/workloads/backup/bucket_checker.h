// Checks the bucket after each change, from outside of every node.
//
//     backup-consistent   every restore point of the original cluster is a consistent cut
//     backup-complete     every object that a listed restore point needs is in the bucket
//     backup-monotonic    a catalog is replaced only by its successor, and no other object changes
//     backup-log          an archived record is the one that was applied at its LSN
//     restore-isolated    a restored cluster never changes an object of the original
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "engine/backup/format.h"
#include "sim/framework/world/universe.h"
#include "sim/perdure/workloads/backup/ledger.h"

namespace perdure::sim {

class BucketChecker {
 public:
  // The first cluster to write a catalog is the original, whose history is in `ledger`.
  BucketChecker(Universe& universe, const Ledger& ledger, History::Report report);

  std::uint64_t original() const { return original_; }  // 0: not yet known
  const backup::Catalog* catalog(std::uint64_t cluster) const;
  // Every point that the original has published, by number.
  const std::map<std::uint64_t, backup::Point>& published() const { return published_; }
  // A time that only one of the original's points from `earliest` on can serve, with its number.
  std::optional<std::pair<WallTime, std::uint64_t>> draw_time(Dice& dice, WallTime earliest) const;
  // In the catalog of that cluster, which is the original if it is 0. LSN 0 if there is none.
  Lsn newest_snapshot(PartitionId partition, std::uint64_t cluster = 0) const;
  // Reports `restore-isolated` if a restored cluster may not write or delete this object.
  void check_isolated(std::string_view key) const;

  // Damages the newest snapshot of each partition that the original's latest point can do without.
  void damage_newest_snapshots();
  // Damages or deletes one object that the original's latest point needs.
  void damage_one(Dice& dice);
  void lose_catalog();  // the original's
  bool was_damaged() const { return was_damaged_; }
  std::string unrepaired() const;  // such an object that the latest point still needs
  // The last version of the original's catalog before that was damaged, or null.
  const backup::Catalog* lost_catalog() const { return lost_catalog_ ? &*lost_catalog_ : nullptr; }
  // The objects of that cluster that no restore point needs.
  std::vector<std::string> garbage(std::uint64_t cluster) const;
  std::string leftover(std::uint64_t cluster) const;  // the first of them; empty if there is none

 private:
  void changed(std::string_view key, const std::string* bytes);
  void catalog_written(const std::string& key, const std::string& bytes);
  void segment_written(const std::string& key, const std::string& bytes);
  // Deliberate damage is not the server's fault, so these two include what it has removed.
  bool has(const std::string& key) const;
  std::set<std::string> list(const std::string& prefix) const;
  std::vector<std::vector<std::string>> needed_by_kind() const;  // by the original's latest point
  // The listed points, and those of the window, of which a run without a gap counts as one.
  std::vector<backup::Point> needed_points(const backup::Catalog&) const;
  // If a key is given, only what its deletion may have taken.
  void check_complete(const backup::Catalog&, std::string_view deleted = {});
  std::string missing_log(const backup::Keys&, PartitionId, Lsn from, Lsn cut) const;
  // The keys of a snapshot's manifest and files.
  std::vector<std::string> keys_of(const backup::Keys&, PartitionId,
                                   const backup::SnapshotRef&) const;
  void fail(const char* check, std::string detail) const;

  Universe& universe_;
  const Ledger& ledger_;
  const History::Report report_;
  std::uint64_t original_ = 0;
  std::set<std::string> damaged_;
  bool was_damaged_ = false;
  std::optional<backup::Catalog> lost_catalog_;
  std::map<std::uint64_t, backup::Catalog> catalogs_;
  std::map<std::uint64_t, backup::Point> published_;
  std::map<std::string, std::uint64_t, std::less<>> hashes_;  // of all that was ever written
  std::map<std::string, backup::StoredManifest> manifests_;
};

}  // namespace perdure::sim
