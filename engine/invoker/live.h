// engine/invoker/live.h
//
// What the leader knows of an invocation that should run, beyond the tables.
//
//             start()                slot free
//     (none) ────────► queued ─────────────────► running ── handler ends ──► settling
//                        ▲                          │          or fails          │
//                        │                          └──────── stop() ───────────►│
//                        ├───── wanted, due ◄──────── everything proposed is back ┤
//                        └── waiting ◄─ wanted, later ──────┘      not wanted: (none)
//
//     a new attempt begins only when outstanding = 0
//     attempt != null  only while running
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "engine/base/ids.h"
#include "engine/base/time.h"
#include "engine/invoker/backlogs.h"
#include "engine/invoker/failure.h"
#include "engine/invoker/retry.h"
#include "engine/invoker/shares.h"
#include "engine/wire/ids.h"

namespace perdure::invoker {

class Attempt;

enum class Phase : std::uint8_t { queued, running, settling, waiting };

struct Live {
  PartitionId partition;
  wire::InvocationId id;
  RetryState retry;

  Phase phase = Phase::queued;
  bool wanted = true;
  bool to_pause = false;            // when the attempt that runs has suspended or failed
  bool is_held = false;             // while waiting: for the end of a handover (handover.h)
  bool is_dispatched = false;       // while queued: it has waited its turn in a lane already
  bool is_awaited = false;          // while queued: a caller waits for its result
  std::uint64_t token = 0;          // of the attempt that counts; grows with each
  std::uint32_t outstanding = 0;    // proposals that have not come back
  std::uint32_t entries_known = 0;  // of its journal: a replay that is shorter is stale
  Attempt* attempt = nullptr;
  std::size_t slot = 0;  // while running
  Slot share = {};       // while running
  std::optional<Instant> retry_at;
  // Of the last failed attempt. Its retry policy still applies if the deployment is deleted.
  std::unique_ptr<const wire::EffectiveOptions> last_options = nullptr;

  // For people.
  std::uint32_t attempts = 0;  // begun since this node leads
  WallTime last_start;
  std::optional<WallTime> next_retry;
  std::optional<AttemptFailure> last_failure;
  std::optional<wire::DeploymentId> last_deployment;
  std::string last_server;           // x-restate-server of its answer
  bool is_failure_recorded = false;  // the history has `last_failure`

  bool reads_small = false;      // while running: it counts against Options::small_readers_max
  bool is_urgent = false;        // see Invoker::hurry()
  bool runs_urgently = false;    // while running: it has begun ahead of its turn
  bool has_new_cancel = false;   // It was stored after the last attempt began, so no retry waits.
  Backlogs::Place backlog = {};  // while it does not run
};

}  // namespace perdure::invoker
