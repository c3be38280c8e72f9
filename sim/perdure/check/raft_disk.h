// sim/perdure/check/raft_disk.h
//
// What a member of a Raft group takes for durable, against what its disk holds so that a power loss
// cannot take it.  A promise made too early does harm only if the power goes in that very moment;
// here it is seen when it is made.
//
//     raft-durability   the last entry that it counts as on its disk is there, or a whole snapshot
//                       that stands for it; so is the ballot behind each of its words      RAFT-5
//
// What was durable once stays known.  Not here: what is left after a crash (raft_history.h).
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>

#include "engine/raft/raft.h"
#include "sim/framework/disk/disk_store.h"
#include "sim/perdure/check/segment_frames.h"

namespace perdure::sim {

class RaftDisk {
 public:
  // Of the WAL in that folder.  Borrows the disk.
  RaftDisk(const DiskStore& disk, std::string folder) : disk_(disk), folder_(std::move(folder)) {}

  // What is missing, in words; or nothing.
  std::string lacks_entry(const raft::Raft&);
  std::string lacks_ballot(const raft::Envelope& said);

 private:
  bool has_entry(const raft::Raft&) const;
  bool has_ballot(const raft::Envelope&) const;
  void read_on();
  void see(LogletId, std::string_view frame);

  const DiskStore& disk_;
  const std::string folder_;
  std::map<std::string, SegmentFrames> segments_;  // by name
  std::set<std::pair<Index, Term>> entries_;
  Index snapshot_last_;
  raft::Ballot ballot_;  // the latest
};

}  // namespace perdure::sim
