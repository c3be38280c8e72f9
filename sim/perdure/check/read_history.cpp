#include "sim/perdure/check/read_history.h"

#include <fmt/format.h>

#include <string>
#include <vector>

namespace perdure::sim {
namespace {

std::optional<Finding> check_stale_read(const CounterCall& read, std::span<const CounterCall> calls,
                                        Nanos staleness_max) {
  std::uint64_t requested = 0;
  for (const CounterCall& call : calls) {
    if (call.kind != CounterCall::Kind::increment) continue;
    if (call.span.begin <= read.span.end) ++requested;
    const bool is_old = call.span.end && *call.span.end + staleness_max < read.span.begin;
    if (!is_old || call.value <= read.value) continue;
    return Finding{.check = "read-too-stale",
                   .subject = "counter",
                   .detail = fmt::format("a stale read returned {}, but {} was acknowledged {} ms "
                                         "before it began",
                                         read.value, call.value,
                                         (read.span.begin - *call.span.end) / 1'000'000)};
  }
  if (read.value <= requested) return std::nullopt;
  return Finding{.check = "nothing-invented",
                 .subject = "counter",
                 .detail = fmt::format("a stale read returned {} after only {} increments",
                                       read.value, requested)};
}

std::optional<Finding> check_linearizable_reads(const std::vector<CounterCall>& calls) {
  std::vector<CallSpan> spans;
  spans.reserve(calls.size());
  for (const CounterCall& call : calls) spans.push_back(call.span);
  const auto model = [&calls](const std::string& state,
                              std::size_t number) -> std::optional<std::string> {
    const CounterCall& call = calls[number];
    const bool increments = call.kind == CounterCall::Kind::increment;
    const std::uint64_t after = std::stoull(state) + (increments ? 1 : 0);
    if (call.span.end && call.value != after) return std::nullopt;
    return std::to_string(after);
  };
  const LinearityResult result = linearizable(spans, "0", model);
  if (result.verdict == Linearity::yes) return std::nullopt;
  if (result.verdict == Linearity::unknown) {
    return Finding{.check = "harness.read-search",
                   .subject = "counter",
                   .detail = fmt::format("the search gave up on {} calls", calls.size())};
  }
  const std::string last =
      result.order.empty() ? "0" : std::to_string(calls[result.order.back()].value);
  return Finding{
      .check = "read-linearizable",
      .subject = "counter",
      .detail = fmt::format("no order explains the responses: the longest covers {} of {} "
                            "calls and ends with the value {}",
                            result.order.size(), calls.size(), last)};
}

}  // namespace

std::optional<Finding> check_counter_reads(std::span<const CounterCall> calls,
                                           Nanos staleness_max) {
  std::vector<CounterCall> ordered;
  for (const CounterCall& call : calls) {
    if (call.kind != CounterCall::Kind::stale_read) {
      ordered.push_back(call);
    } else if (auto finding = check_stale_read(call, calls, staleness_max)) {
      return finding;
    }
  }
  return check_linearizable_reads(ordered);
}

}  // namespace perdure::sim
