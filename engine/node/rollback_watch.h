// Finds out whether a data directory has gone back in time, this node's or another's.
// engine/cluster/write_marks.h has the decisions. The functions are in the order of a start, and
// all but the last park.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "engine/cluster/layout.h"
#include "engine/cluster/write_marks.h"
#include "engine/io/fibers.h"
#include "engine/io/world.h"
#include "engine/node/shard.h"
#include "engine/wal/wal.h"

namespace perdure::node {

// Opens a stream of the WAL. Error: corrupt, if it is older than the rest of the directory.
Result<std::unique_ptr<wal::Wal>> open_whole_stream(const io::World& world,
                                                    const cluster::Layout& layout,
                                                    std::uint32_t first_stream,
                                                    std::uint32_t stream,
                                                    const wal::Options& options);

// The same check for a stream that is open.
Result<void> check_stream_is_whole(io::Disk& disk, const cluster::Layout& layout,
                                   std::uint32_t first_stream, std::uint32_t stream,
                                   const wal::Wal& wal);

// The write marks of all streams of a starting node, which its shards report to shard 0. The node
// registers only after they have passed, so that a refused start leaves the cluster as it was.
class MarksAtStart {
 public:
  explicit MarksAtStart(io::Fibers& fibers) : received_(fibers) {}

  static std::string report_of(const Shard::Rooms& r);
  void receive(std::string_view report);
  // Waits for all streams. Errors: as check_write_marks().
  Result<void> check(Shard::Rooms& r);
  bool has_passed() const { return has_passed_; }
  // The same for the marks that another node knows, at any time. Once check() has passed, the other
  // shards raise their marks, so only those of shard 0 are compared.
  Result<void> check_against(Shard::Rooms& r, const cluster::WriteMarks& known);

 private:
  Result<std::vector<cluster::StreamMarks>> wait_for_all(const Shard::Rooms& r);

  bool has_passed_ = false;
  std::map<std::uint32_t, cluster::StreamMarks> streams_;
  io::Event received_;
};

// Error: invalid, if the cluster has seen later writes of this shard's streams.
Result<void> check_write_marks(Shard::Rooms& r);

// Reports the committed records in this shard's log that the cluster has gone on without.
// Precondition: no replica is open. Error: invalid, if the tables contain such records, or if
// check_write_marks() found that the metadata store has gone back.
Result<void> check_for_lost_records(Shard::Rooms& r);

// Starts the fibers that publish write marks, and that look for lost records after a failover.
void start_rollback_watch(Shard::Rooms& r);

}  // namespace perdure::node
