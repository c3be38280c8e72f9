// engine/reads/runner.h
//
// Runs shared handlers against the replicas of this shard.  It has an invoker of its own, so a read
// reaches its deployment exactly as an invocation does, and stands in for the processor:
//
//     run() ── start ──► Invoker ── HTTP ──► handler
//       ▲                   │ read:     the ReadJournal, and the replica's state
//       └───────────────────┘ propose:  commands for the ReadJournal instead of the log
//
// Invariant: the rows that one read sees never go back to an earlier LSN, even if the replica is
// reopened from a snapshot in between.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <variant>
#include <vector>

#include "engine/base/usage.h"
#include "engine/invoker/invoker.h"
#include "engine/reads/read_journal.h"
#include "engine/routing/partitions.h"

namespace perdure::reads {

using Outcome = std::variant<ingress::Answer, Fallback>;

class Runner final : private invoker::Journal {
 public:
  Runner(io::World& world, routing::Partitions& partitions, invoker::Schemas& schemas,
         const invoker::Options& options);

  // Parks.  The replica must have applied `index`.  Error: cancelled.
  Result<Outcome> run(const wire::Invoke& invoke, Lsn index, Instant deadline);
  void stop();  // parks; reads that are running fall back
  void check_invariants() const { invoker_.check_invariants(); }

 private:
  struct Running {
    wire::InvocationId id;
    wire::Target target;
    ReadJournal journal;
    Lsn seen;  // the rows must be at least this new
    io::Event changed;
    std::deque<std::vector<wire::Command>> proposed = {};
    std::optional<Outcome> outcome = {};

    void end(Outcome result);
  };

  Result<invoker::Replay> read(const wire::InvocationId& id,
                               std::uint64_t state_bytes_max) override;
  Result<void> propose(const wire::InvocationId& id,
                       std::vector<wire::Command>&& commands) override;

  Result<void> wait_for_outcome(Running& running, Instant deadline);
  void take_proposal(Running& running);
  Result<wire::NotificationResult> look_up(Running& running, const LookUp& wanted);
  template <class Use>
  auto with_replica(Running& running, Use use);

  io::World& world_;
  routing::Partitions& partitions_;
  const std::size_t journal_bytes_max_;
  Usage<"reads.running", std::map<wire::InvocationId, std::shared_ptr<Running>>> running_;
  bool stopped_ = false;
  invoker::Invoker invoker_;
};

}  // namespace perdure::reads
