#include "engine/processor/records.h"

#include <algorithm>

#include "engine/wire/labels.h"

namespace perdure::processor {

bool begins_work(const wire::Record& record) {
  if (std::holds_alternative<wire::SourceProducer>(record.producer)) return false;
  return std::ranges::any_of(record.commands, [](const wire::Command& command) {
    return std::holds_alternative<wire::Invoke>(command.body) ||
           std::holds_alternative<wire::Retry>(command.body);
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

bool add_trigger_labels(wire::Record& record, const wire::Schema& schema) {
  bool has_added = false;
  for (wire::Command& command : record.commands) {
    auto* invoke = std::get_if<wire::Invoke>(&command.body);
    if (invoke == nullptr || !invoke->trigger) continue;
    invoke->labels = wire::labels_in_headers(invoke->headers).value_or(wire::Labels());
    const wire::Service* service = schema.find_service(invoke->target.service);
    if (const wire::Handler* handler =
            service != nullptr ? wire::find_handler(*service, invoke->target.handler) : nullptr)
      wire::add_labels_from_input(invoke->labels, *service, *handler, invoke->input);
    has_added |= !invoke->labels.empty();
  }
  return has_added;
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
