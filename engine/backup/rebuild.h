// Rebuilds one partition from a snapshot and the log records after it.
//
//     snapshot ─► scratch tables ─► replay ─► two local snapshots
//
// The result is saved as local snapshots, from which the replica then opens its tables as it does
// after any loss of them. There are two, as on every replica whose log is trimmed.
//
// Memory does not grow with the size of the partition.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/backup/cut.h"
#include "engine/io/world.h"
#include "engine/processor/apply.h"
#include "engine/tables/snapshots.h"

namespace perdure::backup {

// The snapshots and committed log records of one partition. fetch() and read() park.
class Source {
 public:
  using Records = std::vector<std::pair<Lsn, std::string>>;

  virtual ~Source() = default;
  // The LSNs from which a rebuild may start, best first. 0 stands for empty tables.
  virtual std::vector<Lsn> bases() const = 0;
  virtual std::uint64_t bytes_of(std::size_t /*index*/) const { return 0; }  // 0: unknown
  // Adds the snapshot bases()[index] to `into`. Error: corrupt, if another should be tried.
  virtual Result<void> fetch(std::size_t index, tables::Snapshots& into) = 0;
  // Consecutive records that start at `from`; none, if the source ends before it.
  virtual Result<Records> read(Lsn from) = 0;
};

struct RebuildTarget {
  std::optional<Lsn> through;  // absent: as far as the source reaches
  bool record_messages = false;
  // Replaces the highest seq that the partition has received from these senders. A sender that has
  // lost records uses their seqs again, and its new messages must not be taken for duplicates.
  std::map<PartitionId, std::uint64_t> received = {};
  // Whether the disk can spare this many more bytes. A running node must keep its reserve.
  std::function<bool(std::uint64_t)> fits = {};
};

struct Rebuilt {
  Lsn applied;
  Epoch epoch;                               // of the last leader in the rebuilt tables
  std::optional<WallTime> last_record = {};  // absent if none was replayed
  Timeline timeline;                         // with RebuildTarget::record_messages
};

// On success, replaces the snapshots in `into`. Parks. Errors: corrupt, if no base is intact or
// records are missing; invalid, for records of a newer release; full, by RebuildTarget::fits; those
// of the source and the disk.
Result<Rebuilt> rebuild(io::World&, const processor::Owner&, Source&, const RebuildTarget&,
                        tables::Snapshots& into);

// Saves the state of a partition that has lost all its data. Parks.
Result<Rebuilt> rebuild_empty(io::World&, const processor::Owner&, tables::Snapshots& into);

// The name of both the column family and the folder in which a partition is rebuilt.
std::string scratch_of(PartitionId);
// Replaces the snapshots in `into` with two of `family`. Parks.
Result<void> save_snapshots(io::Family& family, Lsn applied, tables::Snapshots& into);

// Deletes what interrupted rebuilds of the chosen partitions left on disk. Parks.
Result<void> remove_leftovers(io::World&, const std::function<bool(PartitionId)>& is_chosen);

}  // namespace perdure::backup
