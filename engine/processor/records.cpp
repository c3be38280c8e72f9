#include "engine/processor/records.h"

#include <algorithm>

namespace perdure::processor {

bool begins_work(const wire::Record& record) {
  if (std::holds_alternative<wire::SourceProducer>(record.producer)) return false;
  return std::ranges::any_of(record.commands, [](const wire::Command& command) {
    return std::holds_alternative<wire::Invoke>(command.body);
  });
}

bool needs_release_6(const wire::Record& record) {
  return std::ranges::any_of(record.commands, [](const wire::Command& command) {
    if (const auto* invoke = std::get_if<wire::Invoke>(&command.body)) {
      return !invoke->target.scope.empty() || invoke->trigger.has_value();
    }
    if (const auto* patch = std::get_if<wire::PatchState>(&command.body)) {
      return !patch->target.scope.empty();
    }
    constexpr std::size_t commands_of_release_5 = 21;
    return command.body.index() > commands_of_release_5;
  });
}

Result<void> check_submitted(const wire::Record& record) {
  if (record.commands.empty()) return fail(Code::invalid, "the submitted record has no commands");
  if (std::holds_alternative<wire::SelfProducer>(record.producer)) {
    return fail(Code::invalid, "a submitted record cannot name the leader as its producer");
  }
  for (const auto& command : record.commands) {
    if (command.body.index() == 0)
      return fail(Code::invalid,
                  "the submitted record has a command that this release does not support");
    if (std::holds_alternative<wire::AnnounceLeader>(command.body)) {
      return fail(Code::invalid, "a submitted record cannot contain AnnounceLeader");
    }
  }
  return {};
}

std::string summary(const wire::Record& record) {
  std::string text;
  for (const wire::Command& command : record.commands) {
    if (!text.empty()) text += ", ";
    text += wire::name_of(command);
    std::visit(
        [&text](const auto& body) {
          if constexpr (requires { body.id.text(); }) text += ' ' + body.id.text();
        },
        command.body);
    if (const auto* invoke = std::get_if<wire::Invoke>(&command.body)) {
      text +=
          ' ' + invoke->target.service + '/' + invoke->target.key + '/' + invoke->target.handler;
      if (invoke->idempotency_key) text += " key=" + *invoke->idempotency_key;
    }
  }
  return text;
}

}  // namespace perdure::processor
