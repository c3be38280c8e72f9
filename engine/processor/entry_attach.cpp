// AttachInvocation and GetInvocationOutput: the outcome of an invocation somebody else
// began, by its id or by what its id is made from.
#include "engine/base/match.h"
#include "engine/processor/commands.h"
#include "engine/processor/entries.h"
#include "engine/processor/flow_rows.h"
#include "engine/processor/gather.h"
#include "engine/wire/scope.h"

namespace perdure::processor {

std::optional<wire::InvocationId> target_of(const wire::AttachCommand& attach) {
  using Id = std::optional<wire::InvocationId>;
  return match(
      attach.target, [](const std::monostate&) -> Id { return std::nullopt; },
      [](const std::string& text) -> Id {
        const auto id = wire::InvocationId::from_text(text);
        return id ? Id(*id) : std::nullopt;
      },
      [](const auto& by_name) -> Id { return wire::attached_id(by_name); });
}

std::optional<wire::InvocationId> target_of(const wire::Entry& entry,
                                            const wire::AttachCommand& attach) {
  if (entry.callee.has_value()) return entry.callee->id;
  wire::AttachCommand unscoped = attach;
  match(
      unscoped.target, [](std::monostate&) {}, [](std::string&) {},
      [](auto& by_name) { by_name.scope.reset(); });
  return target_of(unscoped);
}

void attach_entry_reads(Gather& gather, const wire::Entry& entry) {
  const auto attach = wire::decode<wire::AttachCommand>(entry.payload);
  if (!attach) return;
  const auto id = target_of(entry, *attach);
  if (!id || !gather.owns(*id)) return;
  reads(gather, wire::Attach{.id = *id, .waiter = {.invocation = entry.id}});
}

void attach(Context& context, Live& live, wire::MessageType type,
            const wire::AttachCommand& command) {
  attach(context, live, wire::Entry{.id = live.id, .type = type}, command);
}

void attach(Context& context, Live& live, const wire::Entry& entry,
            const wire::AttachCommand& attach) {
  const bool only_if_ready = entry.type == wire::MessageType::get_invocation_output_command;
  const auto notification = only_if_ready ? wire::MessageType::get_invocation_output_completion
                                          : wire::MessageType::attach_invocation_completion;
  const auto id = target_of(entry, attach);
  if (!id) {
    return context.complete(live, notification, attach.result_completion_id, not_found());
  }
  if (!only_if_ready) note_attach(context, live);
  context.send(*id, {.body = wire::Attach{.id = *id,
                                          .waiter = {.invocation = live.id,
                                                     .notification = notification,
                                                     .completion_id = attach.result_completion_id,
                                                     .born = live.row.born},
                                          .only_if_ready = only_if_ready}});
}

}  // namespace perdure::processor
