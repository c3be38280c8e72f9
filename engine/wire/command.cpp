#include "engine/wire/command.h"

#include <utility>

namespace perdure::wire {

CommandBody::CommandBody() noexcept = default;
CommandBody::CommandBody(std::monostate) noexcept {}
CommandBody::CommandBody(CommandVariant other) noexcept : CommandVariant(std::move(other)) {}
#define PERDURE_CONSTRUCTORS(name, number, level)            \
  CommandBody::CommandBody(const name& command)              \
      : CommandVariant(std::in_place_type<name>, command) {} \
  CommandBody::CommandBody(name&& command) noexcept          \
      : CommandVariant(std::in_place_type<name>, std::move(command)) {}
PERDURE_COMMANDS(PERDURE_CONSTRUCTORS)
#undef PERDURE_CONSTRUCTORS
CommandBody::CommandBody(const CommandBody&) = default;
CommandBody::CommandBody(CommandBody&&) noexcept = default;
CommandBody& CommandBody::operator=(const CommandBody&) = default;
CommandBody& CommandBody::operator=(CommandBody&&) noexcept = default;
CommandBody::~CommandBody() = default;

std::string_view name_of(const Command& command) {
  const std::size_t index = command.body.index();
  return index == 0 ? "unknown" : command_kinds[index - 1].name;
}

std::uint32_t feature_level_of(const Command& command) {
  const std::size_t index = command.body.index();
  if (index == 0) return features_known + 1;
  const auto* invoke = std::get_if<Invoke>(&command.body);
  if (invoke != nullptr && invoke->is_hook_work) return invocation_hooks;
  if (invoke != nullptr && invoke->is_only_restart) return repairs;
  if (invoke != nullptr && (!invoke->target.scope.empty() || invoke->trigger)) return release_6;
  const auto* entry = std::get_if<Entry>(&command.body);
  if (entry != nullptr && entry->callee && !entry->callee->target.scope.empty()) return release_6;
  const auto* patch = std::get_if<PatchState>(&command.body);
  if (patch != nullptr && !patch->target.scope.empty()) return release_6;
  return command_kinds[index - 1].feature_level;
}

}  // namespace perdure::wire

WIRE_CODEC_HERE(perdure::wire::Command);
WIRE_CODEC_HERE(perdure::wire::Record);
