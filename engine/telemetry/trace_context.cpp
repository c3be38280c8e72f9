#include "engine/telemetry/trace_context.h"

#include <algorithm>

#include "engine/base/bytes.h"
#include "engine/base/hex.h"

namespace perdure::telemetry {
namespace {

// The standard allows lower case only.
std::optional<std::uint64_t> number_of_hex(std::string_view text) {
  std::uint64_t number = 0;
  for (const char c : text) {
    const std::size_t digit = lower_hex_digits.find(c);
    if (digit == std::string_view::npos) return std::nullopt;
    number = number << 4 | digit;
  }
  return number;
}

// A later version may append fields, which a reader of version 00 skips.
std::optional<TraceContext> parse_traceparent(std::string_view text) {
  if (text.size() < traceparent_bytes || text[2] != '-' || text[35] != '-' || text[52] != '-') {
    return std::nullopt;
  }
  const auto version = number_of_hex(text.substr(0, 2));
  const auto high = number_of_hex(text.substr(3, 16));
  const auto low = number_of_hex(text.substr(19, 16));
  const auto span = number_of_hex(text.substr(36, 16));
  const auto flags = number_of_hex(text.substr(53, 2));
  if (!version || !high || !low || !span || !flags || *version == 0xff) return std::nullopt;
  if (text.size() > traceparent_bytes && (*version == 0 || text[traceparent_bytes] != '-')) {
    return std::nullopt;
  }
  if ((*high == 0 && *low == 0) || *span == 0) return std::nullopt;
  return TraceContext{.trace = {*high, *low},
                      .span = *span,
                      .sampled = (*flags & 1) != 0,
                      .has_random_id = (*flags & 2) != 0};
}

std::string tracestate_of(const io::Headers& headers) {
  std::string state;
  for (const io::Header& header : headers) {
    if (header.name != "tracestate" || header.value.empty()) continue;
    state.append(state.empty() ? "" : ",").append(header.value);
  }
  if (state.size() > tracestate_bytes_max) {
    const std::size_t comma = state.rfind(',', tracestate_bytes_max);
    state.resize(comma == std::string::npos ? 0 : comma);
  }
  state.resize(state.find_last_not_of(" \t") + 1);
  const auto is_printable = [](char c) { return c == '\t' || (c >= ' ' && c <= '~'); };
  return std::ranges::all_of(state, is_printable) ? state : std::string();
}

// Leaders of different releases must agree on these ids, so the formula may never change.
SpanId derived_span_id(char role, TraceId trace, const wire::InvocationId& invocation) {
  std::string bytes(1, role);
  put_be(bytes, trace.high);
  put_be(bytes, trace.low);
  bytes += invocation.bytes();
  return std::max<SpanId>(hash64(bytes), 1);
}

}  // namespace

std::string hex_of(std::uint64_t number) { return padded_hexadecimal(number); }

std::string TraceContext::stored() const {
  std::string text = "00-" + hex_of(trace.high) + hex_of(trace.low) + "-" + hex_of(span);
  text.append("-0").push_back(lower_hex_digits[(sampled ? 1 : 0) + (has_random_id ? 2 : 0)]);
  if (!state.empty()) text.append(",").append(state);
  return text;
}

std::optional<TraceContext> context_of_request(const io::Headers& headers) {
  const std::string* const header = io::find_header(headers, "traceparent");
  std::optional<TraceContext> context = header ? parse_traceparent(*header) : std::nullopt;
  if (context) context->state = tracestate_of(headers);
  return context;
}

std::optional<TraceContext> context_of_stored(std::string_view stored) {
  const std::size_t comma = stored.find(',');
  std::optional<TraceContext> context = parse_traceparent(stored.substr(0, comma));
  if (context && comma != std::string_view::npos) context->state = stored.substr(comma + 1);
  return context;
}

void add_trace_headers(io::Headers& headers, std::string_view stored) {
  const std::string_view parent = stored.substr(0, stored.find(','));
  if (parent.size() != traceparent_bytes || !parent.starts_with("00-")) return;
  headers.push_back({"traceparent", std::string(parent)});
  if (stored.size() > traceparent_bytes + 1) {
    headers.push_back({"tracestate", std::string(stored.substr(traceparent_bytes + 1))});
  }
}

SpanId invocation_span_id(TraceId trace, const wire::InvocationId& invocation) {
  return derived_span_id('i', trace, invocation);
}

SpanId call_span_id(TraceId trace, const wire::InvocationId& callee) {
  return derived_span_id('c', trace, callee);
}

}  // namespace perdure::telemetry
