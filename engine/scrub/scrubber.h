// Reads everything that a shard stores, at a limited rate, so that corruption is repaired while
// other copies exist.
//
//     corrupt      repair                                      done by
//     a segment    append its live frames again, and retire    wal::Wal::evacuate()
//                  it; another node supplies a corrupt record
//     tables       rebuild them from a snapshot, another       replica/table_recovery.h
//                  node or the bucket, and the log
//     a snapshot   take new ones until it is no longer kept    replica::Checkpointer
//
// A pass visits each WAL stream and each partition. One that is corrupt or unreadable is visited
// again, after a pause that doubles from one second up to the interval, until it verifies.
//
// Invariants
//   - Data counts as corrupt only if two reads in a row say so. Any other error changes nothing.
//   - The scrubber deletes nothing. In particular it never lowers the number of snapshots, from
//     which a replica concludes whether its log may have been trimmed.
//   - It asks for no snapshot of corrupt tables, which would displace an intact one.
//   - Where tables would be dropped because other replicas exist, it first asks one of them.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "engine/cluster/cluster_state.h"
#include "engine/io/world.h"
#include "engine/log/servers.h"
#include "engine/replica/checkpointer.h"
#include "engine/replica/replicas.h"
#include "engine/rpc/rpc.h"
#include "engine/scrub/throttle.h"
#include "engine/tables/snapshots.h"
#include "engine/wal/wal.h"

namespace perdure::scrub {

struct Options {
  Duration every = {};                 // from the start of one pass to the start of the next
  std::uint64_t bytes_per_second = 0;  // of this shard
};

class Scrubber {
 public:
  // All outlive the scrubber's fiber.
  struct Needs {
    io::World& world;
    rpc::Rpc& rpc;
    NodeId node;
    const cluster::ClusterState& state;
    const std::map<std::uint32_t, std::unique_ptr<wal::Wal>>& wals;  // by stream
    log::Servers& log_servers;
    replica::Replicas& replicas;
    replica::Checkpointer& checkpointer;
  };

  Scrubber(const Needs& needs, Options options);

  void start();
  void stop() { group_.stop(); }  // parks

 private:
  struct Target {
    enum class Kind { stream, partition } kind;
    std::uint64_t number;
    friend auto operator<=>(const Target&, const Target&) = default;
  };
  // Of a target that has not verified since.
  struct Trouble {
    Instant retry_at;
    Duration pause = {};
    bool corrupt = false;
    Lsn applied;  // by the replica, when its tables were found corrupt
  };
  // The first error of each kind among the files of a target.
  struct Findings {
    std::optional<Error> corruption, error;
  };

  // scrubber.cpp
  void run();
  std::deque<Target> targets();
  Result<void> visit(Target target);
  // Runs `read`, and again if it reports corruption. Returns whether it did so twice.
  Result<bool> is_corrupt(Findings& findings, const std::function<Result<void>()>& read);
  void report(Target target, std::string_view what, const Error& why);

  // streams.cpp
  Result<void> scrub_stream(Target target);
  Result<std::string> fetch_copy(LogletId loglet, Offset offset);

  // partitions.cpp
  Result<void> scrub_partition(Target target);
  Result<Findings> verify_snapshots(PartitionId partition);
  Result<void> verify_blocks(const tables::SnapshotManifest& snapshot, const std::string& folder);
  Result<Findings> verify_tables(PartitionId partition);
  Result<void> repair_tables(PartitionId partition, Lsn applied);
  replica::Replica* open_replica(PartitionId partition) const;

  const Needs needs_;
  const Options options_;
  Throttle throttle_;
  const std::unique_ptr<io::Disk> disk_;  // throttled
  std::map<Target, Trouble> troubles_;
  io::Group group_;
};

}  // namespace perdure::scrub
