// engine/processor/changes.h
//
// What a record changed, in the order it did: so a leader need not read the tables after each
// record to know what to do next.  A follower drops it.  Nothing here is truth: a new leader
// starts from the rows, and comes to the same.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "engine/tables/keys.h"
#include "engine/wire/command.h"

namespace perdure::processor {

struct Run {  // an attempt is due: it has just begun, or goes on
  wire::InvocationId id;
  bool is_dispatched = false;  // It has waited in a lane of flow control.
  bool is_awaited = false;     // A caller waits for its result.
};
struct Stored {  // its journal grew by these frames, commands and notifications alike
  wire::InvocationId id;
  std::uint32_t first = 0;  // number of the first; the input is 0
  std::string frames;       // of a large Output, only a reference (tables/payloads.h)
};
struct PauseDetails {
  wire::Target target;
  std::optional<wire::Failure> last_failure;  // absent: an operator asked for the pause
};
struct Stopped {  // no attempt may go on: it ended, suspended, or was paused
  wire::InvocationId id;
  std::vector<PauseDetails> pause =
      {};  // One if it was paused. An optional would enlarge every Change.
};
// How a completed invocation began, for metrics and traces.
struct Origin {
  std::string key, traceparent;
  std::optional<wire::InvocationId> caller;
  bool caller_waits = false;  // it was a call, not a send
  WallTime created, due;
};
struct Completed {
  wire::InvocationId id;
  wire::Outcome outcome;
  WallTime kept_until;  // 1970: nothing was kept
  std::string service, handler;
  std::optional<wire::OutputType> output_type = {};
  std::string stacktrace = {};
  Origin origin = {};
};
struct OutboxGrew {
  std::uint64_t seq = 0;
};
struct TimerAdded {
  tables::Timer timer;
};
struct TimerRemoved {
  tables::Timer timer;
};
struct WillExpire {  // something is in this bucket, to be dropped when it is over
  tables::Bucket bucket = 0;
};
struct LeaderAnnounced {
  Epoch epoch;
  NodeId node;
  std::uint64_t incarnation = 0;
  std::uint32_t features = 0;
};
// A row of a kind that the leader keeps a view of was written or erased.
struct RowChanged {
  std::string key;
  std::optional<std::string> value;  // absent: erased
};
// An invocation that has a slot of flow control has called a handler, and may wait for it.
struct Called {
  wire::InvocationId caller;
};
using Change = std::variant<Run, Stored, Stopped, Completed, OutboxGrew, TimerAdded, TimerRemoved,
                            WillExpire, LeaderAnnounced, RowChanged, Called>;

// What became of the record as a whole.
enum class Verdict {
  applied,
  duplicate,  // its producer's mark, or its request id, says that it was applied before
  fenced,     // of an epoch that is not the announced one
  refused,    // a request from outside the window in which request ids are kept
};
std::string_view name_of(Verdict);

struct Changes {
  Verdict verdict = Verdict::applied;
  bool began = false;     // an Invoke made a new invocation
  WallTime request_time;  // when refused: a request of this time would not have been
  std::vector<Change> list;
  std::size_t index_tail_bytes = 0;  // its size, if it grew
  // If it is not null, it receives the `dormant` rows that the record erases.
  std::vector<std::pair<std::string, std::string>>* departures = nullptr;

  void clear() {
    verdict = Verdict::applied, began = false, request_time = {}, list.clear();
    index_tail_bytes = 0;
  }
};

}  // namespace perdure::processor
