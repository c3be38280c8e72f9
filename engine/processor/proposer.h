// engine/processor/proposer.h
//
// How the services of a leader (timers, outbox, expiry) get their records into the log.
#pragma once

#include <vector>

#include "engine/base/result.h"
#include "engine/base/time.h"
#include "engine/io/fibers.h"
#include "engine/wire/command.h"

namespace perdure::processor {

class Proposer {
 public:
  virtual ~Proposer() = default;
  // One record of these, as the leader's own.  Never parks.  Errors: retry_later: the
  // log is busy, try after a pause; fenced: leads no longer; invalid: too large.
  virtual Result<Lsn> propose(std::vector<wire::Command>&&) = 0;
  // Parks.  Errors: fenced, timed_out, cancelled.
  virtual Result<void> wait_applied(Lsn, Instant deadline = io::never) = 0;
  virtual bool is_disk_full() const { return false; }       // The partition takes no new work.
  virtual bool is_cluster_paused() const { return false; }  // Time must change nothing meanwhile.
  // Fetches the rows that these commands read, so that applying them will not hold up other
  // records. Returns whether it has parked. It leaves the commands as they are.
  virtual bool prefetch(std::vector<wire::Command>& /*commands*/) { return false; }
};

// Parks. Error: cancelled.
inline Result<void> wait_while_paused(const Proposer& proposer, io::Fibers& fibers) {
  while (proposer.is_cluster_paused()) {
    TRY_VOID(fibers.sleep_until(fibers.now() + std::chrono::milliseconds(100)));
  }
  return {};
}

}  // namespace perdure::processor
