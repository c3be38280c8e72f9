// What one shard records about invocations for operators: metrics by handler, the history for the
// console, and spans if tracing is on. Nothing here affects what an invocation does, and only
// stop() parks.
//
//     ingress ── RequestSpan ──────┐
//     invoker ── AttemptObserver ──┼──► Telemetry ──► io::Trace, Series, Exporter
//     leader ─── completed() ──────┘
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>

#include "engine/io/world.h"
#include "engine/telemetry/completion.h"
#include "engine/telemetry/handler_metrics.h"
#include "engine/telemetry/invocation_spans.h"
#include "engine/telemetry/options.h"
#include "engine/telemetry/series.h"
#include "engine/telemetry/tracer.h"
#include "engine/wire/invocation.h"

namespace perdure::telemetry {

class Telemetry {
 public:
  struct Needs {
    io::World& world;
    HandlerMetrics::CurrentSchema schema;
    // Whether every node can read a stored trace context that includes a tracestate.
    std::function<bool()> may_store_tracestate;
  };
  Telemetry(Needs needs, const TracingOptions& tracing);

  void start();
  void stop();

  // An invocation that no request starts.
  struct Triggered {
    const wire::InvocationId& id;
    const wire::Target& target;
    const wire::Trigger& trigger;
  };
  // Records its first span, below the context in `headers` if there is one. Returns the context
  // that the invocation stores; empty if it has none.
  std::string begin_trace(const Triggered& invocation, const io::Headers& headers = {});

  void stored(const wire::InvocationId& id, std::string_view frames);
  void completed(const Completion& completion);
  void attempt_failed(const HandlerSeries& handler);
  // The number of invocations that are running, or waiting for a slot or a retry.
  void set_backlog(std::uint64_t invocations);
  void drop_partition(PartitionId partition);

  bool may_store_tracestate() const { return needs_.may_store_tracestate(); }
  HandlerMetrics& handlers() { return handlers_; }
  const Series& series() const { return series_; }
  // Both are null while tracing is off.
  Tracer* tracer() { return tracer_ ? &*tracer_ : nullptr; }
  InvocationSpans* invocations() { return invocations_ ? &*invocations_ : nullptr; }

 private:
  const Needs needs_;
  HandlerMetrics handlers_;
  Series series_;
  std::optional<Tracer> tracer_;
  std::optional<InvocationSpans> invocations_;
};

}  // namespace perdure::telemetry
