// One partition, pieced together from the data directories that survived and, if there is one, the
// cluster's backup. It is the source of a rebuild during `perdure cluster recover`.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "engine/backup/rebuild.h"
#include "net/tools/log_directory.h"

namespace perdure::tools {

struct Survivor {
  io::Disk& disk;  // does not write to the directory
  LogDirectory& logs;
};

class SurvivorSource final : public backup::Source {
 public:
  struct Backup {
    std::unique_ptr<backup::Source> source;
    Lsn from, cut;  // it has the records in (from, cut]
  };
  // Parks.
  static Result<std::unique_ptr<SurvivorSource>> open(io::Trace&, const std::vector<Survivor>&,
                                                      PartitionId, log::Chain,
                                                      std::optional<Backup>);

  // Those that reach furthest come first, and among them the oldest, which leaves the most room to
  // move the cut back.
  std::vector<Lsn> bases() const override;
  Result<void> fetch(std::size_t index, tables::Snapshots& into) override;
  Result<Records> read(Lsn from) override;

  // A rebuild from a snapshot after the backup's cut cannot be moved back to that cut.
  bool starts_after_backup() const {
    return backup_ && !bases_.empty() && bases_.front().lsn > backup_->cut;
  }
  void order_bases(bool backup_first);  // then those at or before the cut come before all others

  // The last record that is known to have existed.
  Lsn last_known() const { return last_known_; }
  // A survivor holds a loglet that the surviving metadata does not list.
  bool has_outdated_chain() const { return has_outdated_chain_; }

 private:
  struct Base {
    Lsn lsn, reaches;
    io::Disk* disk = nullptr;  // null: of the backup, or empty tables
    std::string folder;
    tables::SnapshotManifest manifest;
    std::size_t backup_index = 0;
  };
  // Consecutive records of one loglet on one survivor.
  struct Run {
    Lsn first, last;
    const log::Loglet* loglet = nullptr;
    wal::Wal* wal = nullptr;
  };

  SurvivorSource(PartitionId partition, log::Chain chain, std::optional<Backup> backup)
      : partition_(partition), chain_(std::move(chain)), backup_(std::move(backup)) {}
  void find_records(const std::vector<Survivor>&);
  Result<void> find_bases(io::Trace&, const std::vector<Survivor>&);
  Lsn reach_of(Lsn base) const;

  const PartitionId partition_;
  const log::Chain chain_;
  const std::optional<Backup> backup_;
  std::vector<Run> runs_;  // sorted by `first`
  std::vector<Base> bases_;
  Lsn last_known_;
  bool has_outdated_chain_ = false;
};

}  // namespace perdure::tools
