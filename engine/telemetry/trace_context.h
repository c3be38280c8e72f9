// The W3C trace context (https://www.w3.org/TR/trace-context/), as it arrives in headers and as an
// invocation stores it.
//
//     traceparent   00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01
//     stored        the traceparent, then a comma and the tracestate if there is one
//
// An invocation passes its stored context unchanged to the invocations that it calls. The ids of
// spans that have children on other nodes are therefore derived from the trace id and the
// invocation id, so that every leader computes the same ones without storing them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/io/http.h"
#include "engine/wire/ids.h"

namespace perdure::telemetry {

using SpanId = std::uint64_t;  // 0: no span

struct TraceId {
  std::uint64_t high = 0, low = 0;
  friend bool operator==(const TraceId&, const TraceId&) = default;
};

struct TraceContext {
  TraceId trace;
  SpanId span = 0;
  bool sampled = false;
  std::string state = {};      // the tracestate header
  bool has_random_id = false;  // the flag of Trace Context Level 2

  std::string stored() const;
  friend bool operator==(const TraceContext&, const TraceContext&) = default;
};

inline constexpr std::size_t traceparent_bytes = 55;
inline constexpr std::size_t tracestate_bytes_max = 512;

// Absent if the request has no valid traceparent. A tracestate above the limit loses its last
// entries.
std::optional<TraceContext> context_of_request(const io::Headers& headers);
std::optional<TraceContext> context_of_stored(std::string_view stored);
// Adds the headers that pass a stored context on to a deployment.
void add_trace_headers(io::Headers& headers, std::string_view stored);

SpanId invocation_span_id(TraceId trace, const wire::InvocationId& invocation);
// The span of the call or send that created `callee`.
SpanId call_span_id(TraceId trace, const wire::InvocationId& callee);

std::string hex_of(std::uint64_t number);  // 16 digits

}  // namespace perdure::telemetry
