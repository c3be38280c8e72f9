// engine/invoker/invoker.h
//
// Runs handlers for the partitions that this shard leads: one attempt at a time each,
// over HTTP, in the service protocol.  The tables say who should run; the invoker keeps
// nothing that a new leader could not derive.
//
//     processor ── start(id) ───────►│          │──── HTTP ────► handler
//               ── stored(id, …) ───►│ Invoker  │◄─── commands ──────┘
//               ── applied(id) ─────►│          │
//               ── stop(id) ────────►│          │──── Journal::propose ───► the log
//
// The contract with who calls it (on one shard, from any fiber, nothing parks):
//
//   start     it should run.  Again while it does: nothing happens; while it waits for its
//             next try: it waits no longer.
//   stored    its journal grew: the frames, commands and notifications alike, exactly as
//             appended, and the number of the first.  Only for what start() was called for.
//   applied   a record that Journal::propose() took has been read back and applied,
//             whether it had an effect or was refused.  Once for each, in order, after
//             stored() and stop() of the same record.
//   stop      it should not run now: ended, suspended, paused, killed.  What it says
//             from here on is not heard; what it proposed before may still be applied.
//   drop_partition   this node leads it no longer, or it is going away.
//
//     a new attempt begins only when everything the last one proposed is applied
//     in flight <= attempts_max; at bytes_max only a deployment below its share begins (shares.h)
//     few read large journals at a time: nobody knows before what they will hold
//
// After a Suspend was applied without a stop(), what the handler waits for was there
// already, and the next attempt begins by itself.
//
// Waiting invocations (for a slot, a retry, their proposals) are a row in memory each,
// without a fiber; with nothing to do nothing runs here.  Slots are given first come,
// first served over all partitions.  When there is none left, or no bytes, the queue is sorted
// by deployment and service, and handlers that have been silent are asked to suspend: callers must
// not starve those they wait for.
//
// Not here: serverless targets (engine/serverless), and the signing of requests
// (net/request_signer.h). Read next: attempt.cpp, conversation.h.  Protocol:
// engine/wire/service_protocol.h.
#pragma once

#include <deque>
#include <map>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/base/usage.h"
#include "engine/invoker/attempt.h"
#include "engine/invoker/live.h"
#include "engine/invoker/needs.h"
#include "engine/invoker/options.h"
#include "engine/io/fibers.h"
#include "engine/io/world.h"

namespace perdure::invoker {

// What people may ask of an invocation that should run; as in sys_invocation_state.
struct InvocationState {
  wire::InvocationId id;
  PartitionId partition;
  bool in_flight = false;
  std::uint32_t attempts = 0;  // since this node leads; the first one counts
  std::uint32_t failures = 0;  // since its last stored command
  WallTime last_start;         // of an attempt; the epoch: none yet
  std::optional<WallTime> next_retry;
  std::optional<AttemptFailure> last_failure;
  std::optional<wire::DeploymentId> last_deployment;
  std::string last_server;
  std::optional<wire::Future> awaiting = {};  // as the running handler has said
};

class Invoker {
 public:
  Invoker(io::World&, Options, Journal&, Schemas&);
  ~Invoker();  // shut_down() came before
  Invoker(const Invoker&) = delete;
  Invoker& operator=(const Invoker&) = delete;

  void start(PartitionId, const wire::InvocationId&);
  // The same for an invocation that flow control has dispatched. Such invocations get every second
  // slot, however many others wait.
  void start_dispatched(PartitionId, const wire::InvocationId&);
  // The same for one whose result a caller waits for, so that it passes a backlog of sends.
  void start_awaited(PartitionId, const wire::InvocationId&);
  // Others cannot free their memory or slots before this invocation has ended. Its attempts pass
  // the queue, and a few of them may begin although the memory for attempts is used up.
  void hurry(const wire::InvocationId&);
  // While this is true, the caller uses start_if_place() for what has not come from a lane.
  bool is_backlog_contended() const { return shared_.backlogs.is_contended(waiting()); }
  // False: the service has its share of the memory, and the invocation must wait on disk.
  bool start_if_place(PartitionId, const wire::InvocationId&, std::string_view service,
                      bool is_awaited);
  bool has_place_for_send(std::string_view service) const;
  Duration take_turn(const Backlogs::Head&);  // see Backlogs
  const Backlogs& backlogs() const { return shared_.backlogs; }
  void stored(const wire::InvocationId&, std::uint32_t index, std::string_view frames);
  void applied(const wire::InvocationId&);
  void stop(const wire::InvocationId&);
  void drop_partition(PartitionId);

  // An operator wants it paused, but no step of it may be done twice: so the handler is asked to
  // suspend, and when it has suspended or failed, a Pause is proposed.  If it ends first, nothing
  // is.  start() and a cancel take the wish back, too.  False: no handler runs that could be asked.
  bool ask_to_pause(const wire::InvocationId&);
  void take_pause_back(const wire::InvocationId&);

  // See Attempt::suspend_if_idle().
  bool suspend_if_idle(const wire::InvocationId&, Instant before);

  // A person does not want to wait for the next retry.  False: it waits for none.
  bool retry_now(const wire::InvocationId&);

  // Before a planned change of the partition's leader (handover.h). Returns whether the change
  // would now repeat no step, or `limit` has passed since the first call. The caller polls. Parks
  // briefly.
  bool prepare_handover(PartitionId, Duration limit);
  // Parks until the attempts that run now have finished their steps. Others begin as usual.
  void wait_for_steps(Instant deadline);
  // Before shut_down(): begins no more attempts, and parks until the others have stored their
  // steps.
  void finish_attempts(Instant deadline);

  // Ends all attempts and waits for their fibers.  Nothing starts afterwards.
  void shut_down();

  std::optional<InvocationState> find(const wire::InvocationId&) const;
  // Of one partition, in order of ids, from `after` on (not included).
  std::vector<InvocationState> list(PartitionId, std::optional<wire::InvocationId> after,
                                    std::size_t limit) const;
  // Some deployments to which an attempt could not connect since the last call, or which did not
  // begin to respond, but no serverless ones.
  std::set<wire::DeploymentId> take_unreached() { return std::exchange(shared_.unreached, {}); }
  FailureLog& failure_log() { return shared_.failures; }
  std::size_t in_flight() const { return running_.size(); }
  std::size_t queued() const { return queue_.size() + shared_.shares.waiting(); }
  // Without those that are counted for their service, which limits them by itself.
  std::size_t queued_dispatched() const { return dispatched_ - shared_.backlogs.dispatched(); }
  std::size_t attempts_max() const { return options_.attempts_max; }
  // The same, or fewer if memory runs out first: those that run, and those that could still begin.
  std::size_t attempts_that_fit() const;
  // Invocations are queued because slots or memory are used up.
  bool is_saturated() const { return starved(); }
  std::size_t retrying() const { return retries_.size(); }
  std::size_t backlog() const { return live_.size(); }  // invocations in any phase
  std::uint64_t bytes_held() const { return shared_.bytes_held; }

  void check_invariants() const;  // walks

 private:
  using Lives = std::map<wire::InvocationId, Live>;

  std::size_t waiting() const { return live_.size() - running_.size(); }
  bool has_full_reader() const { return reading_ - shared_.small_readers < options_.readers_max; }
  bool has_reader() const {
    return has_full_reader() || shared_.small_readers < shared_.small_readers_allowed;
  }
  Live* find_live(const wire::InvocationId&);
  Live* find_queued(const wire::InvocationId&);
  void start(PartitionId, const wire::InvocationId&, bool is_dispatched, bool is_awaited);
  void enqueue(Live&);
  void leave_queue(Live&);
  std::size_t place_in_queue(const Live&) const;
  void begin_queued();
  void begin_urgent();
  bool begin_next();
  void begin(Live&);
  void follow_schema();
  void sort_queue();
  void was_read();
  void run(const wire::InvocationId&, std::uint64_t token, bool reads_small);
  void settle(Live&, const AttemptEnd&);
  void settled(Live&);
  void take_off(Live&);
  void free_slot(Live&);
  void wait_until(Live&, Instant);
  void erase(Live&);
  Load load() const {
    return {.attempts = running_.size(),
            .bytes = shared_.bytes_held,
            .deployments = callable_deployments_};
  }
  bool has_slot() const { return shared_.shares.open_to_all(load()); }
  bool waits_for_memory() const;
  bool starved() const { return queued() > 0 && (!has_slot() || waits_for_memory()); }

  void watch();
  void ask_idle_to_suspend();
  void ask_callers_to_suspend();
  void ensure_watch();

  // --- invoker_handover.cpp ---
  bool wind_down(std::optional<PartitionId>, Instant deadline);
  void release_held(PartitionId);
  void expire_handovers();

  io::World& world_;
  const Options options_;
  Shared shared_;
  Usage<"invoker.invocations", Lives> live_;
  Usage<"invoker.queue", std::deque<wire::InvocationId>> queue_;  // some of whom may have left it
  Usage<"invoker.retries", std::set<std::pair<Instant, wire::InvocationId>>> retries_;
  Usage<"invoker.urgent", std::deque<wire::InvocationId>> urgent_;  // They are queued as usual too.
  std::size_t running_urgently_ = 0;
  std::vector<Live*> running_;              // in no order
  Usage<"invoker.journal_reads"> reading_;  // their journals; some of them may have been stopped
  Usage<"invoker.dispatched"> dispatched_;  // queued, with Live::is_dispatched
  Usage<"invoker.awaited"> awaited_;        // queued, with Live::is_awaited
  std::uint64_t tokens_ = 0;
  Instant next_ask_, next_ask_of_callers_;  // to suspend
  bool watching_ = false;
  bool sorting_ = false;
  bool expires_handovers_ = false;
  std::uint64_t schema_version_ = 0;      // by which the queue was sorted
  std::size_t callable_deployments_ = 0;  // in that schema
  bool has_several_services_ = false;     // likewise
  io::Event watched_;                     // retries_ or queue_ changed
  io::Group fibers_;
};

}  // namespace perdure::invoker
