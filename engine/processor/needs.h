// engine/processor/needs.h
//
// What a partition's leader needs of others, in its own words.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "engine/base/ids.h"
#include "engine/base/result.h"
#include "engine/base/time.h"
#include "engine/wire/ids.h"
#include "engine/wire/schedule.h"

namespace perdure::wire {
struct Schema;
struct EffectiveOptions;
}  // namespace perdure::wire

namespace perdure::processor {

struct Completed;  // changes.h
struct PauseDetails;

// Who runs the handlers.  Called in the turn in which a record was applied; may propose,
// may not park.  What a record changed is told in its order, then applied().
class Handlers {
 public:
  virtual ~Handlers() = default;
  virtual void start(PartitionId, const wire::InvocationId&) = 0;  // again: no matter
  // Its journal grew by these frames, the first of which has this number.
  virtual void stored(const wire::InvocationId&, std::uint32_t first, std::string_view frames) = 0;
  virtual void stop(const wire::InvocationId&) = 0;  // it ended, suspended or was paused
  // An operator wants it paused.  True: its handler runs; it is asked to suspend, and once it
  // has, a Pause is proposed.  False: no handler runs, so the Pause can be appended at once.
  virtual bool ask_to_pause(const wire::InvocationId&) = 0;
  virtual void take_pause_back(const wire::InvocationId&) = 0;
  // A record that was proposed for this invocation came back, whatever became of it.
  virtual void applied(const wire::InvocationId&) = 0;
  virtual void drop_partition(PartitionId) = 0;  // this node leads it no longer
  virtual void completed(const Completed&) {}    // after stop()
  virtual void paused(const wire::InvocationId&, const PauseDetails&) {}  // the same
  // Gives the run a trace context, if tracing is on.
  virtual void begin_trace(const std::string& /*schedule*/, wire::ScheduledRun& /*run*/) {}

  // The latest schema that this node has seen, valid until the caller parks. Null: there is none.
  virtual const wire::Schema* schema() { return nullptr; }
  // The server's settings for what the schema leaves open. Null: the built-in ones.
  virtual const wire::EffectiveOptions* handler_defaults() const { return nullptr; }
  virtual bool is_cluster_paused() const { return false; }  // No handler starts meanwhile.
  // Whether the disks of the partition take a record of this size. Error: full.
  virtual Result<void> check_disks(PartitionId, std::size_t /*bytes*/, bool /*is_new_work*/) const {
    return {};
  }
  // Parks until schema() has every change that was made before this call.
  virtual Result<void> catch_up_schema(Instant /*deadline*/) { return {}; }
  // Parks until schema() has at least this version. Errors: timed_out; cancelled, also if the
  // schema never changes.
  virtual Result<void> wait_for_schema(std::uint64_t /*version*/, Instant /*deadline*/) {
    return fail(Code::cancelled, "the schema never changes");
  }

  // --- for flow control ---
  struct Capacity {
    std::size_t limit = SIZE_MAX;  // of attempts on this shard
    std::size_t used = 0;          // attempts that run or wait for their turn
    std::size_t dispatched = 0;    // those of start_dispatched() that wait
  };
  virtual Capacity capacity() const { return {}; }
  // Like start(), for an invocation that has waited its turn in a lane already.
  virtual void start_dispatched(PartitionId partition, const wire::InvocationId& id) {
    start(partition, id);
  }
  // Like start(), for an invocation whose result a caller waits for.
  virtual void start_awaited(PartitionId partition, const wire::InvocationId& id) {
    start(partition, id);
  }
  // Asks the handler to suspend, if it has been silent since `before` and runs no step. Returns
  // whether it was asked.
  virtual bool suspend_if_idle(const wire::InvocationId&, Instant /*before*/) { return false; }
  struct FlowLoad {
    std::uint64_t waiting = 0;          // invocations in lanes
    std::uint64_t lanes = 0;            // each takes memory
    std::uint64_t slots = 0;            // invocations that run, or wait for a permit
    std::uint64_t permit_requests = 0;  // that this partition has not granted yet
    // Null, or valid until the next report.
    const std::map<std::string, std::size_t>* lanes_by_service = nullptr;
  };
  virtual void report_flow(PartitionId, const FlowLoad&) {}

  // --- for backlogs (overflow.h) ---
  // While this is true, an invocation that has not come from a lane needs start_if_place().
  virtual bool is_backlog_contended() const { return false; }
  // False: the invocation must wait in a lane.
  virtual bool start_if_place(PartitionId partition, const wire::InvocationId& id,
                              std::string_view /*service*/, bool /*is_awaited*/) {
    start(partition, id);
    return true;
  }
  // Returns zero if such an invocation is to get a slot now, and otherwise when to ask again.
  virtual Duration take_turn(PartitionId, std::string_view /*service*/, bool /*has_scope*/,
                             bool /*has_started*/) {
    return {};
  }
  // Whether the disks take a record of an attempt now. `is_last`: it stores no further step.
  // Error: full.
  virtual Result<void> admit_step(PartitionId partition, const wire::InvocationId&,
                                  std::size_t bytes, bool /*is_last*/) {
    return check_disks(partition, bytes, /*is_new_work=*/false);
  }
};

class Outbound {
 public:
  virtual ~Outbound() = default;
  // Parks until the record (without its stamp) is applied by that partition, which may be
  // the sender itself.  Called for one record a destination at a time; the same again
  // after an error.  Errors: any; invalid is kept and tried again, too.
  virtual Result<void> deliver(PartitionId to, const std::string& record) = 0;
};

}  // namespace perdure::processor
