#include "engine/processor/records.h"

#include <algorithm>

namespace perdure::processor {

bool begins_work(const wire::Record& record) {
  if (std::holds_alternative<wire::SourceProducer>(record.producer)) return false;
  return std::ranges::any_of(record.commands, [](const wire::Command& command) {
    return std::holds_alternative<wire::Invoke>(command.body);
  });
}

std::uint32_t feature_level_of(const wire::Record& record) {
  std::uint32_t level = wire::release_1;
  for (const wire::Command& command : record.commands) {
    level = std::max(level, wire::feature_level_of(command));
  }
  return level;
}

bool needs_release_6(const wire::Record& record) {
  return feature_level_of(record) >= wire::release_6;
}

Result<void> check_submitted(const wire::Record& record) {
  if (record.commands.empty()) return fail(Code::invalid, "the submitted record has no commands");
  if (std::holds_alternative<wire::SelfProducer>(record.producer)) {
    return fail(Code::invalid, "a submitted record cannot name the leader as its producer");
  }
  if (!record.compressed.empty() || record.free_slot) {
    return fail(Code::invalid, "a submitted record cannot have a field that the leader adds");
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
