#include "sim/tools/service_test/totals.h"

#include <fmt/format.h>

#include "sim/tools/service_test/clients.h"
#include "sim/tools/service_test/operator.h"
#include "sim/tools/service_test/proxy.h"
#include "sim/tools/service_test/text.h"

namespace perdure::sim::service_test {

std::string undisturbed_text(const std::map<std::string, bool>& steps) {
  constexpr std::size_t listed_max = 8;
  std::string lines;
  std::size_t count = 0;
  for (const auto& [step, was_disturbed] : steps) {
    if (!was_disturbed && ++count <= listed_max) lines += "  " + step + "\n";
  }
  if (count == 0) return "";
  if (count > listed_max) lines += fmt::format("  and {} more\n", count - listed_max);
  return "No seed has disturbed these steps, so more seeds may find more:\n" + lines;
}

void Totals::add(const Recording& run) {
  constexpr std::size_t messages_max = 3, steps_max = 10'000;  // The name of a step may have an id.
  for (const auto& [step, was_disturbed] : run.steps) {
    if (steps_.size() < steps_max || steps_.contains(step)) steps_[step] |= was_disturbed;
  }
  clock_moved_ = run.clock_moved;
  for (const auto& [mark, hits] : run.result.marks) marks_[mark] += hits;
  for (const auto& [handler, messages] : run.terminal_errors) {
    auto& listed = errors_[handler];
    for (const auto& [message, count] : messages) {
      const bool fits = listed.size() < messages_max || listed.contains(message);
      (fits ? listed[message] : other_errors_[handler]) += count;
    }
  }
}

std::uint64_t Totals::total(std::string_view mark) const {
  const auto found = marks_.find(mark);
  return found == marks_.end() ? 0 : found->second;
}

bool Totals::nothing_succeeded() const {
  return total(terminal_error_mark) > 0 && total(success_mark) == 0;
}

std::string Totals::text() const {
  std::string lines = fmt::format(
      "{} in {}, {} streaming, {} cut; ", counted(total("endpoint.invocations"), "invocation"),
      counted(total(request_mark), "attempt"), total(stream_mark), total("endpoint.attempts_cut"));
  if (total(restart_mark) > 0) lines += counted(total(restart_mark), "service restart") + "; ";
  if (total(cancel_mark) > 0) lines += counted(total(cancel_mark), "cancellation") + "; ";
  lines += counted(total(repeat_mark), "run closure") + " executed again\n";
  lines += undisturbed_text(steps_);
  if (!clock_moved_ && total(skip_mark) > 0) lines += fmt::format("{}\n", real_clock_note);
  if (const std::uint64_t failed = total(terminal_error_mark); failed > 0) {
    lines += fmt::format("{} ended with a terminal error, and {} succeeded\n",
                         counted(failed, "call"), total(success_mark));
  }
  if (!errors_.empty()) lines += "Terminal errors by handler:\n";
  for (const auto& [handler, messages] : errors_) {
    for (const auto& [message, count] : messages)
      lines += fmt::format("{:>8}  {}: {}\n", count, handler, message);
    if (const auto others = other_errors_.find(handler); others != other_errors_.end()) {
      lines += fmt::format("{:>8}  {}, with other messages\n", others->second, handler);
    }
  }
  return lines;
}

}  // namespace perdure::sim::service_test
