#include "engine/telemetry/handler_metrics.h"

#include <algorithm>
#include <utility>

namespace perdure::telemetry {

// Registration allows no character in a name that a label would have to escape.
HandlerSeries::HandlerSeries(io::Trace& trace, std::string_view service, std::string_view handler)
    : trace_(trace) {
  const std::string labels =
      "{service=\"" + std::string(service) + "\",handler=\"" + std::string(handler) + '"';
  for (std::size_t i = 0; i < calls_.size(); ++i) {
    calls_[i] = "ingress.calls" + labels + ",status=\"" + std::to_string(i + 1) + "xx\"}";
  }
  successes_ = "invocations.completed" + labels + ",outcome=\"success\"}";
  failures_ = "invocations.completed" + labels + ",outcome=\"failure\"}";
  attempt_failures_ = "invocation.attempt_failures" + labels + "}";
  pauses_ = "invocations.paused" + labels + "}";
  duration_ = "invocation.duration" + labels + "}";
}

void HandlerSeries::ingress_call(int status) const {
  trace_.count(calls_[static_cast<std::size_t>(std::clamp(status / 100, 1, 5) - 1)]);
}

void HandlerSeries::completed(bool failed, Duration duration) const {
  trace_.count(failed ? failures_ : successes_);
  trace_.took(duration_, duration);
}

// The exposition adds the empty histogram (net/trace/metric_catalog.h).
void HandlerSeries::declare() const {
  for (const std::string* name : {&calls_[1], &calls_[3], &calls_[4], &successes_, &failures_,
                                  &attempt_failures_, &pauses_}) {
    trace_.count(*name, 0);
  }
}

HandlerMetrics::HandlerMetrics(io::Trace& trace, CurrentSchema schema)
    : trace_(trace), schema_(std::move(schema)), other_(trace, "(other)", "(other)") {}

const HandlerSeries& HandlerMetrics::of(std::string_view service, std::string_view handler) {
  if (const HandlerSeries* const known = find(service, handler)) return *known;
  add_registered();
  return add(service, handler);
}

void HandlerMetrics::declare_all() {
  add_registered();
  for (const auto& [service, handlers] : services_) {
    for (const auto& [handler, series] : handlers) series.declare();
  }
  if (handlers_ == handlers_max) other_.declare();
}

const HandlerSeries* HandlerMetrics::find(std::string_view service,
                                          std::string_view handler) const {
  const auto handlers = services_.find(service);
  if (handlers == services_.end()) return nullptr;
  const auto found = handlers->second.find(handler);
  return found == handlers->second.end() ? nullptr : &found->second;
}

const HandlerSeries& HandlerMetrics::add(std::string_view service, std::string_view handler) {
  if (const HandlerSeries* const known = find(service, handler)) return *known;
  if (handlers_ == handlers_max) return other_;
  ++handlers_;
  return services_[std::string(service)]
      .try_emplace(std::string(handler), trace_, service, handler)
      .first->second;
}

void HandlerMetrics::add_registered() {
  for (const wire::Service& service : schema_().services) {
    if (handlers_ == handlers_max) return;
    for (const wire::Handler& handler : service.handlers) add(service.name, handler.name);
  }
}

}  // namespace perdure::telemetry
