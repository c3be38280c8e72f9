// The one declaration of each command in a partition's log: its struct, its number on the wire, and
// the feature level from which a record may contain it.
//
// `Command` (command.h), its encoding, its name in traces, the upgrade gate and the declarations in
// engine/processor/commands.h all follow from this list. Add a command at the end.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "engine/base/stored_kind.h"
#include "engine/wire/features.h"

#define PERDURE_COMMANDS(COMMAND)            \
  COMMAND(Invoke, 1, release_1)              \
  COMMAND(Pin, 2, release_1)                 \
  COMMAND(Entry, 3, release_1)               \
  COMMAND(CompleteRun, 4, release_1)         \
  COMMAND(Suspend, 5, release_1)             \
  COMMAND(End, 6, release_1)                 \
  COMMAND(Pause, 7, release_1)               \
  COMMAND(Fail, 8, release_1)                \
  COMMAND(Respond, 9, release_1)             \
  COMMAND(Signal, 10, release_1)             \
  COMMAND(Cancel, 11, release_1)             \
  COMMAND(Kill, 12, release_1)               \
  COMMAND(Resume, 13, release_1)             \
  COMMAND(Attach, 14, release_1)             \
  COMMAND(Purge, 15, release_1)              \
  COMMAND(PatchState, 16, release_1)         \
  COMMAND(Fire, 17, release_1)               \
  COMMAND(TruncateOutbox, 18, release_1)     \
  COMMAND(AnnounceLeader, 19, release_1)     \
  COMMAND(RecordFailure, 21, release_4)      \
  COMMAND(SealIndex, 22, release_4)          \
  COMMAND(Enqueue, 23, release_6)            \
  COMMAND(Dispatch, 24, release_6)           \
  COMMAND(RequestPermit, 25, release_6)      \
  COMMAND(GrantPermit, 26, release_6)        \
  COMMAND(PermitGranted, 27, release_6)      \
  COMMAND(ReleasePermit, 28, release_6)      \
  COMMAND(MarkRate, 29, release_6)           \
  COMMAND(PutSchedule, 30, release_6)        \
  COMMAND(DeleteSchedule, 31, release_6)     \
  COMMAND(PauseSchedule, 32, release_6)      \
  COMMAND(TriggerSchedule, 33, release_6)    \
  COMMAND(AdvanceSchedule, 34, release_6)    \
  COMMAND(SetStateTtl, 35, release_6)        \
  COMMAND(TrackObjects, 36, release_6)       \
  COMMAND(ExpireState, 37, release_6)        \
  COMMAND(CalleeQueued, 40, release_6)       \
  COMMAND(MarkTopic, 38, release_6)          \
  COMMAND(ForgetSubscription, 39, release_6) \
  COMMAND(IndexScopedState, 41, release_9)   \
  COMMAND(IndexRows, 42, row_indexes)        \
  COMMAND(Retry, 43, repairs)                \
  COMMAND(SetHooks, 44, invocation_hooks)    \
  COMMAND(WatchDeadlines, 45, invocation_hooks)

namespace perdure::wire {

using CommandKind = StoredKind<std::uint32_t>;

// In the order of the alternatives of `Command::body`, without its first, empty one.
#define PERDURE_KIND(name, number, level) CommandKind{number, #name, level},
inline constexpr auto command_kinds = std::to_array({PERDURE_COMMANDS(PERDURE_KIND)});
#undef PERDURE_KIND

// Old logs may still contain these, so they are never used again: 20 was UpdateSchema.
inline constexpr std::array<std::uint32_t, 1> retired_command_numbers = {20};

static_assert(has_unique_numbers(command_kinds, retired_command_numbers));
static_assert(has_levels_up_to(command_kinds, features_known));

}  // namespace perdure::wire
