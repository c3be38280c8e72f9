#include "sim/perdure/contract/alarms.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string>
#include <string_view>

namespace perdure::sim::contract {
namespace {

constexpr auto words_of_trouble = std::to_array<std::string_view>(
    {"corrupt", "dropped", "error", "fail", "malformed", "misrouted", "missed", "refused", "shed",
     "strangers", "unknown"});
// Handlers fail, Kafka records are undeliverable, and the target of a schedule is deleted.
constexpr auto provoked_counters = std::to_array<std::string_view>(
    {"invoker.failures", "invoker.canary_failures", "invocation", "schedule.errors"});
constexpr auto provoked_warnings = std::to_array<std::string_view>(
    {"invoker.attempt.failed", "invoker.failures_repeated", "invocation.paused",
     "invocation.pauses_repeated", "kafka.partition.blocked", "kafka.records.skipped"});

bool is_provoked(const TraceEvent& event) {
  if (event.name == "schedule.held") return event.text("schedule").starts_with("Missing");
  return std::ranges::count(provoked_warnings, event.name) > 0;
}

bool counts_trouble(std::string_view counter) {
  const auto is_in = [counter](std::string_view word) { return counter.contains(word); };
  const auto begins = [counter](std::string_view name) { return counter.starts_with(name); };
  return std::ranges::any_of(words_of_trouble, is_in) &&
         std::ranges::none_of(provoked_counters, begins);
}

void report_alarm(Universe& universe, const std::string& observed) {
  universe.loop.report(
      {.check = "contract",
       .subject = "monitoring.md#metrics",
       .detail = "A healthy cluster logs no warning and counts no error. But " + observed});
}

}  // namespace

Alarms::Alarms(Universe& universe)
    : universe_(universe), counters_at_start_(universe.recorder.counters()) {
  universe.recorder.observe([&universe,
                             watcher = std::weak_ptr(lifetime_)](const TraceEvent& event) {
    if (watcher.expired()) return;
    if (event.level < io::Level::warn || universe.host(event.host).helper() || is_provoked(event))
      return;
    report_alarm(universe,
                 fmt::format("{} logged {} {}", event.host, event.name, show_fields(event)));
  });
}

void Alarms::check_counters() const {
  for (const auto& [counter, value] : universe_.recorder.counters()) {
    const auto before = counters_at_start_.find(counter);
    const std::uint64_t grown = value - (before == counters_at_start_.end() ? 0 : before->second);
    if (grown > 0 && counts_trouble(counter))
      return report_alarm(universe_, fmt::format("{} has grown by {}", counter, grown));
  }
}

}  // namespace perdure::sim::contract
