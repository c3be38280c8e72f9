// sim/perdure/model/lifecycle_rules.h
//
// How one record may change the stage of an invocation: a specification that shares no code with
// the processor.
//
//     absent ─► scheduled ─► queued ─► running ◄─► suspended
//                                       │  ▲          │
//                                       ▼  │          │
//                                      paused ◄───────┘      any live stage ─► completed ─► absent
//
// An invocation that flow control holds back is queued until its first slot, and running after it.
// Each change needs a cause in the record, and an operator's command must have its effect.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "sim/perdure/check/replicas.h"

namespace perdure::sim {

enum class Stage { absent, scheduled, queued, running, suspended, paused, completed };
std::string_view name_of(Stage stage);

struct InvocationState {
  Nanos since = 0;
  Lsn lsn;
  Lsn entered;  // this stage
  Stage stage = Stage::absent;
  std::size_t generation = 0;               // from 1
  std::uint32_t entries = 0, commands = 0;  // of its journal
  std::chrono::milliseconds retention{0}, failure_retention{0};
  bool is_kept_unbegun = false;  // if it is killed or cancelled before it begins
  bool fences_attempts = false;  // false while the cluster runs a release that cannot
  WallTime due;                  // while scheduled
  WallTime kept_until;           // once completed; 1970 if nothing is kept
  wire::Outcome outcome;
  bool waits_for_slot = false;  // of flow control

  bool is_live() const { return stage != Stage::absent && stage != Stage::completed; }
  bool waits_for_lock() const { return stage == Stage::queued && !waits_for_slot; }
  bool may_have_attempt() const { return stage == Stage::running && !waits_for_slot; }
  bool has_begun() const {
    return stage == Stage::running || stage == Stage::suspended || stage == Stage::paused;
  }
};

struct Transition {
  const wire::InvocationId& id;
  const InvocationState& before;
  const InvocationState& after;
  const CommittedRecord& committed;
  WallTime latest;                   // of all records of the partition so far; clocks may step back
  std::uint32_t first_commands = 1;  // at its creation: the input, and what a restart has copied
};

// The rest of a sentence that begins with the invocation's id; empty if no rule is broken.
std::string broken_lifecycle_rule(const Transition& transition);

// The invocations of the command's own partition that it names.
std::vector<wire::InvocationId> subjects_of(const wire::Command& command);

}  // namespace perdure::sim
