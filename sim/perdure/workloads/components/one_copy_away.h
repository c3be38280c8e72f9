// sim/perdure/workloads/components/one_copy_away.h
//
// A node that holds copies loses its power while records are on their way to it, and stays away.
// Others of the nodeset are there: one takes its place, is sent all that is not committed, and the
// writer goes on in the same loglet as if nothing had happened.
//
//     liveness.one_copy_away   what was on its way is committed soon, and the writer's log has not
//                              ended for want of a write quorum
#pragma once

#include <optional>
#include <string>

#include "sim/framework/scenario.h"
#include "sim/perdure/workloads/components/log_node.h"

namespace perdure::sim {

class OneCopyAway {
 public:
  OneCopyAway(Experiment& experiment, LogArena& arena) : experiment_(experiment), arena_(arena) {}

  // In fair weather, with one writer, and after a start of all: a connection that has been through
  // a storm may still bring what was sent then, and nothing else before it.
  void run();

 private:
  struct Struck {
    log::Loglet loglet;
    Lsn last;  // that was on its way
    NodeId away;
  };
  void strike(const log::Loglet& loglet, Lsn last);
  Host* one_to_spare(const log::Loglet& loglet);

  Experiment& experiment_;
  LogArena& arena_;
  std::optional<Struck> struck_;
  std::optional<std::string> ended_;
  bool replaced_ = false;
};

}  // namespace perdure::sim
