#include "sim/perdure/model/lifecycle_rules.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <type_traits>

namespace perdure::sim {
namespace {

template <class Body>
constexpr bool is_about_permit =
    std::is_same_v<Body, wire::RequestPermit> || std::is_same_v<Body, wire::GrantPermit> ||
    std::is_same_v<Body, wire::ReleasePermit>;

template <class Command>
bool has_command(const Transition& transition) {
  return std::ranges::any_of(transition.committed.record.commands, [&](const wire::Command& each) {
    if (!std::holds_alternative<Command>(each.body)) return false;
    const std::vector<wire::InvocationId> ids = subjects_of(each);
    return std::ranges::find(ids, transition.id) != ids.end();
  });
}

// A handler's command can cancel another invocation of its partition within the same record.
bool may_cancel(const Transition& transition) {
  return has_command<wire::Cancel>(transition) || has_command<wire::Signal>(transition) ||
         std::ranges::any_of(transition.committed.record.commands, [](const wire::Command& each) {
           const auto* entry = std::get_if<wire::Entry>(&each.body);
           return entry != nullptr && entry->type == wire::MessageType::send_signal_command;
         });
}

const wire::SelfProducer* leader_of(const Transition& transition) {
  return std::get_if<wire::SelfProducer>(&transition.committed.record.producer);
}

// A limit has stopped an invocation before its first step. An Enqueue that finds it paused takes
// effect when the pause ends.
bool is_held_back(const Transition& transition) {
  const bool has_left_pause =
      transition.before.stage == Stage::paused &&
      (transition.after.waits_for_slot || transition.after.waits_for_lock());
  return (has_left_pause || has_command<wire::Enqueue>(transition)) &&
         transition.after.commands <= transition.first_commands;
}

std::string change_without_cause(const Transition& transition) {
  const InvocationState& before = transition.before;
  const InvocationState& after = transition.after;
  if (before.stage == Stage::completed && after.lsn != before.lsn) {
    const bool purged = leader_of(transition) == nullptr && has_command<wire::Purge>(transition);
    const bool is_retried = has_command<wire::Retry>(transition) && after.is_live() &&
                            std::holds_alternative<wire::Failure>(before.outcome);
    if (purged || is_retried || before.kept_until <= transition.latest) return "";
    return "lost its result before the end of its retention";
  }
  if (!before.is_live()) return "";
  if (!after.is_live() || after.generation != before.generation) {
    const bool may_end =
        has_command<wire::End>(transition) || has_command<wire::Fail>(transition) ||
        has_command<wire::Kill>(transition) || (!before.has_begun() && may_cancel(transition));
    return may_end ? "" : "ended without a command that ends it";
  }
  if (after.stage == before.stage) return "";
  if (before.has_begun() && !after.has_begun() && !is_held_back(transition)) {
    return "had begun, and is waiting to begin again";
  }
  if (before.stage == Stage::scheduled && transition.committed.record.at < before.due) {
    return "began before it was due";
  }
  if (after.stage == Stage::paused && !has_command<wire::Pause>(transition)) {
    return "was paused without a command";
  }
  if (before.stage == Stage::paused && !has_command<wire::Resume>(transition) &&
      !may_cancel(transition)) {
    return "was paused, and went on without a resume or a cancel";
  }
  return "";
}

std::string wrong_retention(const Transition& transition) {
  const InvocationState& before = transition.before;
  const InvocationState& after = transition.after;
  const bool ended = before.has_begun() && !after.is_live() &&
                     (after.stage == Stage::absent || after.generation == before.generation);
  const bool may_be_reborn = has_command<wire::Invoke>(transition);
  if (!ended || may_be_reborn) return "";
  const std::chrono::milliseconds kept = after.stage == Stage::absent
                                             ? std::chrono::milliseconds(0)
                                             : after.kept_until - transition.committed.record.at;
  const auto is_failure = [&](const processor::Change& change) {
    const auto* completed = std::get_if<processor::Completed>(&change);
    return completed != nullptr && completed->id == transition.id &&
           std::holds_alternative<wire::Failure>(completed->outcome);
  };
  const std::chrono::milliseconds retention =
      std::ranges::any_of(transition.committed.changes.list, is_failure) ? before.failure_retention
                                                                         : before.retention;
  if (kept == retention) return "";
  return fmt::format("is kept for {} ms, but its retention is {} ms", kept.count(),
                     retention.count());
}

// The next attempt has started without what an earlier one proposed.
std::string heard_earlier_attempt(const Transition& transition) {
  const InvocationState& before = transition.before;
  const wire::SelfProducer* leader = leader_of(transition);
  if (leader == nullptr || before.stage != Stage::running || !before.fences_attempts) return "";
  if (leader->applied >= before.entered) return "";
  const InvocationState& after = transition.after;
  if (after.stage == Stage::running && after.commands == before.commands) return "";
  return fmt::format("has run since LSN {}, but was changed by an attempt from before that",
                     before.entered.raw());
}

std::optional<Stage> stage_after(const wire::Command& command, const InvocationState& before) {
  if (std::holds_alternative<wire::Pause>(command.body)) {
    return before.has_begun() ? Stage::paused : before.stage;
  }
  if (std::holds_alternative<wire::Resume>(command.body)) {
    return before.has_begun() ? Stage::running : before.stage;
  }
  if (const auto* purge = std::get_if<wire::Purge>(&command.body)) {
    return before.is_live() || purge->journal_only ? before.stage : Stage::absent;
  }
  const bool kills = std::holds_alternative<wire::Kill>(command.body);
  if (!kills && !std::holds_alternative<wire::Cancel>(command.body)) return std::nullopt;
  if (!before.is_live()) return before.stage;
  if (!before.has_begun() && !before.is_kept_unbegun) return Stage::absent;
  if (!kills && before.has_begun()) return Stage::running;
  return before.failure_retention.count() > 0 ? Stage::completed : Stage::absent;
}

std::string command_without_effect(const Transition& transition) {
  const auto& commands = transition.committed.record.commands;
  if (leader_of(transition) != nullptr || commands.size() != 1) return "";
  const std::vector<wire::InvocationId> ids = subjects_of(commands.front());
  if (std::ranges::find(ids, transition.id) == ids.end()) return "";
  const std::optional<Stage> expected = stage_after(commands.front(), transition.before);
  if (!expected || *expected == transition.after.stage) return "";
  if (expected == Stage::running && is_held_back(transition)) return "";
  return fmt::format("was {}, and after {} it is {} instead of {}",
                     name_of(transition.before.stage), name_of(commands.front()),
                     name_of(transition.after.stage), name_of(*expected));
}

}  // namespace

std::string_view name_of(Stage stage) {
  switch (stage) {
    case Stage::absent: return "absent";
    case Stage::scheduled: return "scheduled";
    case Stage::queued: return "queued";
    case Stage::running: return "running";
    case Stage::suspended: return "suspended";
    case Stage::paused: return "paused";
    case Stage::completed: return "completed";
  }
  UNREACHABLE();
}

std::string broken_lifecycle_rule(const Transition& transition) {
  if (transition.committed.changes.verdict != processor::Verdict::applied) {
    const bool same = transition.before.stage == transition.after.stage &&
                      transition.before.entries == transition.after.entries;
    return same ? "" : "was changed by a record that was dropped";
  }
  for (const auto rule :
       {change_without_cause, wrong_retention, heard_earlier_attempt, command_without_effect}) {
    if (std::string broken = rule(transition); !broken.empty()) return broken;
  }
  return "";
}

std::vector<wire::InvocationId> subjects_of(const wire::Command& command) {
  return std::visit(
      []<class Body>(const Body& body) -> std::vector<wire::InvocationId> {
        if constexpr (is_about_permit<Body>) {
          return {};
        } else if constexpr (requires { body.ids; }) {
          return body.ids;
        } else if constexpr (requires { body.id.partition_key; }) {
          return {body.id};
        } else {
          return {};
        }
      },
      command.body);
}

}  // namespace perdure::sim
