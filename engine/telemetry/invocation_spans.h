// The spans of invocations and their steps, recorded by the partition's leader.
//
//     ingress Cart/checkout                 request_span.h
//     └─ invoke Cart/checkout               derived id; exported when the invocation completes
//        ├─ attempt Cart/checkout           attempt_observer.h; parent of the handler's own spans
//        ├─ run charge, sleep, ...          steps
//        └─ call Stock/reserve              derived id; exported together with its child
//           └─ invoke Stock/reserve
//
// Only spans with derived ids have children here, and the leader that completes an invocation
// builds those from its row. A failover therefore loses the attempts and steps that were open, but
// leaves no other span without its parent.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "engine/base/usage.h"
#include "engine/io/trace.h"
#include "engine/telemetry/completion.h"
#include "engine/telemetry/tracer.h"
#include "engine/wire/command.h"

namespace perdure::telemetry {

class InvocationSpans {
 public:
  // Per shard. Steps beyond these limits get no span, and are counted as dropped.
  static constexpr std::size_t invocations_max = 20'000;
  static constexpr std::size_t steps_max = 40'000;

  InvocationSpans(Tracer& tracer, io::Trace& trace) : tracer_(tracer), trace_(trace) {}

  // `context` is that of the invocation's span. Opens the steps that `journal` leaves unfinished.
  void attempt_started(PartitionId partition, const wire::InvocationId& id,
                       const TraceContext& context, std::string_view journal);
  void proposed(const wire::InvocationId& id, const wire::Command& command);
  // Ends the runs that are still open, because they do not outlive their attempt.
  void attempt_ended(const wire::InvocationId& id, const std::optional<std::string>& error);
  void stored(const wire::InvocationId& id, std::string_view frames);
  void completed(const Completion& completion);
  void drop_partition(PartitionId partition);

  std::size_t open_invocations() const { return open_.size(); }

 private:
  struct Step {
    std::string name;
    UnixNanos start = 0;
    bool is_run = false;
  };
  using Steps = std::map<std::uint32_t, Step>;  // by completion id
  struct Open {
    PartitionId partition;
    TraceContext context;
    UnixNanos first_attempt = 0;
    Steps steps = {};
  };
  using Invocations = std::map<wire::InvocationId, Open>;

  void open_step(Open& open, wire::MessageType type, std::string_view payload);
  void end_step(Invocations::iterator invocation, std::uint32_t completion_id,
                std::optional<std::string> error);
  Invocations::iterator forget(Invocations::iterator invocation);

  Tracer& tracer_;
  io::Trace& trace_;
  Usage<"telemetry.open_invocations", Invocations> open_;
  Usage<"telemetry.open_steps"> steps_;  // of all open invocations
};

}  // namespace perdure::telemetry
