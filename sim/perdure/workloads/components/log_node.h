// sim/perdure/workloads/components/log_node.h
//
// A host that has log servers, readers and writers, and nothing else: what log_cluster runs
// on every machine.  Its writers fight for the partitions while there is chaos; afterwards
// one is left to them.
#pragma once

#include <functional>
#include <map>
#include <set>

#include "engine/log/log.h"
#include "engine/log/reader.h"
#include "sim/framework/scenario.h"
#include "sim/framework/world/host.h"
#include "sim/perdure/check/copy_words.h"
#include "sim/perdure/check/disk_memory.h"
#include "sim/perdure/check/log_history.h"
#include "sim/perdure/workloads/components/log_registers.h"

namespace perdure::sim {

constexpr Duration log_sweep_every = std::chrono::seconds(5);

enum class Rot { unseen, refused };

// What all hosts share, outside of each.
struct LogArena {
  LogHistory& history;
  DiskMemory& disks;
  CopyWords& words;
  LogRegisters& registers;
  std::uint32_t partitions = 1;
  log::Replication replication = {};
  std::uint32_t nodeset_size = 0;
  wal::Options wal = {};
  bool may_be_full = false;  // the streams have a limit that is met
  std::uint32_t window_records = 64;
  Duration term_most = std::chrono::seconds(8);   // of a writer, during chaos
  Duration rest_most = std::chrono::seconds(12);  // of who does not write
  double trims = 0.02;                            // after a record
  std::uint32_t trim_keeps = 20;                  // records, at most
  std::uint32_t large_record_bytes = 6000;        // at most, of one in fifty
  Duration reader_patience = std::chrono::seconds(2);

  bool calm = false;     // only `heir` writes from now on
  bool quiet = false;    // and no more than its probes
  bool resting = false;  // and nobody appends any more
  NodeId heir = {};
  std::map<PartitionId, Lsn> probes = {};  // the heir's last records, acknowledged
  std::map<std::pair<NodeId, PartitionId>, Lsn> read_up_to = {};  // by readers that live
  std::map<NodeId, std::set<PartitionId>> scrubbed = {};          // since that node lost its disk
  std::map<NodeId, const wal::Wal*> streams = {};                 // of those that run
  std::set<NodeId> full = {};                                     // whose have no room for a while
  std::map<NodeId, Rot> rotten = {};                              // a start must find it
  // Told when records of the heir are on their way, up to there; and when a log has ended.
  std::function<void(const log::Loglet&, Lsn last)> in_flight = {};
  std::function<void(const log::Loglet&, const Error& why)> ended = {};
  std::uint64_t next_reader = 1, next_token = 1;
  std::map<std::uint64_t, Duration> slept = {};  // by each reader, between its batches
  // For a sweep, hosts act as whole nodes do: readers do not dawdle, a writer leaves a loglet whose
  // member has lost its disk and scrubs beside its writes, and a replaced writer goes on until its
  // log has ended.
  bool is_prompt = false;
  bool wants_renewal = false;  // The next writer that has records in flight renews its loglet.
  std::uint32_t small_record_bytes = 300;  // at most
};

Factory log_node(Host& host, LogArena& arena);

}  // namespace perdure::sim
