// sim/perdure/check/copy_words.h
//
// What nodes say of their copies of loglets, held against their disks in the moment in which
// they say it.  Others build on it: a record is committed, a loglet has ended.
//
//   log-disk   "I hold up to 8": 8 is durable there, and so is all before it that is not
//              settled (committed, or trimmed)
//              "it is sealed": the seal is durable there
//              what the log calls durable is
//              rot in the middle of a log is no end of it: nobody starts with that
//              a file that goes leaves nothing behind that is not durable elsewhere: records that
//              are wanted, seals, trims, ends
//
//     n1's log ──► "up to 8" ──► writer          n1's disk   [ 5 | 6 | 8 ]
//                     └──────────── held against ────────────────► 7 is missing
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "sim/framework/world/loop.h"
#include "sim/perdure/check/durable_copies.h"

namespace perdure::sim {

class CopyWords {
 public:
  using Report = std::function<void(Finding)>;
  using DiskOf = std::function<const DiskStore&(NodeId)>;
  // Up to there a copy may lack what it likes: who wrote the loglet was told of a commit, or
  // it is trimmed.
  using Settled = std::function<Offset(LogletId)>;
  CopyWords(Report report, DiskOf disk_of, Settled settled)
      : report_(std::move(report)), disk_of_(std::move(disk_of)), settled_(std::move(settled)) {}

  // A frame to a writer; an answer to a question.  Others than those about copies say nothing.
  void told(NodeId by, std::string_view frame);
  void answered(NodeId by, std::string_view question, std::string_view answer);
  // Its log says that all before it is durable.
  void durable(NodeId by, wal::Position up_to);
  // Its log is about to rename or remove a file.
  void lets_go(NodeId by, std::string_view path);
  void starts(NodeId node) { nodes_.erase(node); }
  // It goes on as if its log were whole.
  void starts_with_rot(NodeId node);

  // For whoever spoils a disk.
  const DurableCopies& look(NodeId node);

 private:
  void fail(NodeId by, LogletId loglet, std::string detail);
  void check_gone(NodeId by, LogletId id, const DurableCopies::Copy& with,
                  const DurableCopies::Copy* without);

  const Report report_;
  const DiskOf disk_of_;
  const Settled settled_;
  std::map<NodeId, DurableCopies> nodes_;
};

}  // namespace perdure::sim
