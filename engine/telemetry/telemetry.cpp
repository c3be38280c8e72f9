#include "engine/telemetry/telemetry.h"

#include <algorithm>
#include <utility>

#include "engine/io/clock.h"
#include "engine/io/trace.h"
#include "engine/telemetry/attributes.h"

namespace perdure::telemetry {

Telemetry::Telemetry(Needs needs, const TracingOptions& tracing)
    : needs_(std::move(needs)), handlers_(needs_.world.trace, needs_.schema) {
  if (!tracing.enabled()) return;
  tracer_.emplace(needs_.world, tracing);
  invocations_.emplace(*tracer_, needs_.world.trace);
}

void Telemetry::start() {
  if (tracer_) tracer_->exporter().start();
}

void Telemetry::stop() {
  if (tracer_) tracer_->exporter().stop();
}

std::string Telemetry::begin_trace(const Triggered& invocation, const io::Headers& headers) {
  const std::optional<TraceContext> parent = context_of_request(headers);
  if (!tracer_) return parent ? parent->stored() : std::string();
  const TraceContext context = tracer_->new_context(parent);
  if (!context.sampled) return context.stored();
  const wire::Target& target = invocation.target;
  const bool is_record = invocation.trigger.kind == wire::TriggerKind::subscription;
  Span span{
      .context = context,
      .parent = parent ? parent->span : 0,
      .name = span_name(is_record ? "ingress_kafka" : "schedule", target.service, target.handler),
      .kind = is_record ? SpanKind::consumer : SpanKind::producer,
      .start = tracer_->now(),
      .attributes =
          invocation_attributes(invocation.id, target.service, target.handler, target.key)};
  span.attributes.push_back(
      {is_record ? "restate.subscription.id" : "perdure.schedule", invocation.trigger.name});
  tracer_->finish(std::move(span));
  return context.stored();
}

void Telemetry::stored(const wire::InvocationId& id, std::string_view frames) {
  if (invocations_) invocations_->stored(id, frames);
}

void Telemetry::completed(const Completion& completion) {
  const WallTime now = needs_.world.clock.wall();
  const bool failed = completion.failure != nullptr;
  const std::chrono::milliseconds duration = now - std::min(completion.due, now);
  handlers_.of(completion.service, completion.handler).completed(failed, duration);
  series_.completed(now, failed, duration);
  if (invocations_) invocations_->completed(completion);
  if (!needs_.world.trace.wants(io::Level::debug)) return;
  needs_.world.trace.event(
      io::Level::debug, failed ? "invocation.failed" : "invocation.succeeded",
      {{"invocation", completion.id.text()},
       {"service", completion.service},
       {"key", completion.key},
       {"handler", completion.handler},
       {"ms", duration.count()},
       {"code", failed ? completion.failure->code : 0},
       {"why", failed ? std::string_view(completion.failure->message).substr(0, 4096) : ""}});
}

void Telemetry::attempt_failed(const HandlerSeries& handler) {
  handler.attempt_failed();
  series_.attempt_failed(needs_.world.clock.wall());
}

void Telemetry::set_backlog(std::uint64_t invocations) {
  if (invocations != series_.backlog()) series_.set_backlog(needs_.world.clock.wall(), invocations);
}

void Telemetry::drop_partition(PartitionId partition) {
  if (invocations_) invocations_->drop_partition(partition);
}

}  // namespace perdure::telemetry
