// engine/replica/trim_point.h
//
// How far a leader may trim its partition's log.  Decisions without I/O; trimming.cpp gathers the
// facts and carries them out.
//
//     trim point <= the LSN that the leader's snapshots make unnecessary
//     copies > 1  =>  trim point <= the checkpoint of another replica, or a snapshot in the bucket
//     a short log =>  the same for every other replica, so that no copy is lost by a trim
//     free space  =>  trim point <= what each replica on a usable node has applied
//     backups on  =>  trim point <= the archived LSN, unless space is running out
//
// While a replica moves there are more replicas than copies, and the second rule must hold
// whichever of them is removed (cluster/removal.h).  A full log does not wait for the extra ones.
// Nor does any log while too few replicas are present for a removal.
//
// Fixtures: tests/engine/replica/trim_point.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "engine/base/ids.h"
#include "engine/base/time.h"
#include "engine/log/chain.h"
#include "engine/membership/nodes.h"

namespace perdure::replica {

// Beyond this, an absent third replica no longer holds back the log.
inline constexpr std::uint64_t kept_for_all_replicas_bytes = 1U << 30;

struct TrimFacts {
  Lsn unneeded;  // by the leader's own snapshots
  std::uint32_t copies = 1;
  bool log_is_full = false;
  std::vector<Lsn> checkpoints;      // of the other replicas; 0 for one that did not answer
  std::optional<Lsn> archived = {};  // absent: the log is not kept for an archive
  Lsn in_bucket = {};                // the newest verified snapshot there
  std::uint64_t log_bytes = 0;       // live in the WAL stream
  bool is_short_of_space = false;    // The log threatens to fill the disk of some node.
  bool is_any_disk_full = false;
  Duration archive_delay = {};
  std::size_t absent = 0;  // of the other replicas: their nodes are down or excluded
  // The lowest applied LSN of the others that are present; 0 while one fetches a snapshot.
  std::optional<Lsn> applied_by_present = {};
};

// A bucket that is down must not fill a disk, which would move leaders or refuse work.
bool waits_for_archive(const TrimFacts&);
Lsn safe_trim_point(const TrimFacts&);

// Whether trimming to `safe` changes anything in a log that is trimmed to `current`.
bool needs_trim(Lsn safe, Lsn current, const log::Chain&);

// The last record of which a draining or removed node has a copy, or 0.  The open loglet does not
// count: the leader soon replaces it with one on other nodes.
Lsn last_on_leaving_nodes(const log::Chain&, const membership::Nodes&);
// The same for records that have fewer copies, or span fewer zones or regions, than are wanted now.
Lsn last_below_replication(const log::Chain& chain, log::Replication wanted);

}  // namespace perdure::replica
