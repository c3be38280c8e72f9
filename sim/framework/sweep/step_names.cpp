#include "sim/framework/sweep/step_names.h"

#include <fmt/format.h>

#include "sim/framework/world/host.h"
#include "sim/framework/world/ledger.h"

namespace perdure::sim {
namespace {

// A message that is sent later than this after a log event probably has another cause.
constexpr Nanos prompt_lasts = 200 * microsecond;
// What occurred only earlier than this before the procedure belongs to the start of the system.
constexpr Nanos routine_period = second;

}  // namespace

void StepNames::begin_procedure(Nanos now) {
  has_begun_ = true;
  std::erase_if(routine_, [now](const auto& each) { return now - each.second > routine_period; });
}

void StepNames::logged(const TraceEvent& event) {
  const std::string name(event.name);
  if (!has_begun_) routine_[name] = event.at;
  if (routine_.contains(name)) return;
  prompts_[std::string(event.host)] = {.of_writes = name, .event = name, .event_at = event.at};
}

StepNames::Name StepNames::describe(const IoStep& step, Nanos now) {
  std::string kind = step.operation, text, prompt;
  if (step.type == IoStep::Type::message) {
    text = fmt::format("{} receives {} from {}", step.host->name(), kind, step.sender->name());
    const Prompt& latest = prompts_[step.sender->name()];
    if (routine_.contains(kind) && now - latest.event_at <= prompt_lasts) prompt = latest.event;
  } else {
    if (!step.path.empty()) kind += " " + kind_of_file(step.path);
    text = fmt::format("{}: {}", step.host->name(), kind);
    std::string& latest = prompts_[step.host->name()].of_writes;
    const bool is_sync = step.operation == "sync";
    if (is_sync || step.operation == "write") prompt = latest;
    if (is_sync) latest.clear();
  }
  if (!has_begun_) routine_[kind] = now;
  if (prompt.empty()) return {.text = std::move(text), .is_routine = routine_.contains(kind)};
  return {.text = fmt::format("{}, after {}", text, prompt)};
}

void StepNames::received(const IoStep& message) {
  if (!routine_.contains(message.operation))
    prompts_[message.host->name()].of_writes = message.operation;
}

}  // namespace perdure::sim
