// How many calls in a row one connection to a deployment takes.
//
// Calls that share a connection share writes, and their steps share syncs. That is a gain if all
// connections lead to one process, and a loss if other replicas idle meanwhile. A client cannot see
// which it is, so it tries:
//
//     short turns ──► longer ──► longer ──► the longest, for ten seconds
//        ▲  measure      │          │             │
//        └───────────────┴──────────┴─────────────┘ calls take longer than with short turns
#pragma once

#include <cstddef>
#include <cstdint>

#include "engine/base/time.h"

namespace perdure::http {

class TurnLength {
 public:
  // The length of a turn, as a multiple of the shortest.
  std::uint64_t short_turns() const;
  // The mean duration of a call with short turns.
  Duration usual_call() const { return usual_call_; }

  void call_ended(Instant began, Instant now);

 private:
  void evaluate(Duration mean, Instant now);
  void enter(std::size_t stage, Instant now);

  std::size_t stage_ = 0;
  Instant entered_at_, next_try_;
  std::int64_t calls_ = 0;  // that began in this stage
  Duration total_ = {};     // of their durations
  Duration usual_call_ = {};
  Duration rest_ = {};  // after the last try that failed
};

}  // namespace perdure::http
