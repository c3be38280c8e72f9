#include "engine/wire/command.h"

#include "engine/base/match.h"

namespace perdure::wire {

std::string_view name_of(const Command& command) {
  using std::string_view;
  return match(
      command.body, [](const std::monostate&) -> string_view { return "unknown"; },
      [](const Invoke&) -> string_view { return "Invoke"; },
      [](const Pin&) -> string_view { return "Pin"; },
      [](const Entry&) -> string_view { return "Entry"; },
      [](const CompleteRun&) -> string_view { return "CompleteRun"; },
      [](const Suspend&) -> string_view { return "Suspend"; },
      [](const End&) -> string_view { return "End"; },
      [](const Pause&) -> string_view { return "Pause"; },
      [](const Fail&) -> string_view { return "Fail"; },
      [](const Respond&) -> string_view { return "Respond"; },
      [](const Signal&) -> string_view { return "Signal"; },
      [](const Cancel&) -> string_view { return "Cancel"; },
      [](const Kill&) -> string_view { return "Kill"; },
      [](const Resume&) -> string_view { return "Resume"; },
      [](const Attach&) -> string_view { return "Attach"; },
      [](const Purge&) -> string_view { return "Purge"; },
      [](const PatchState&) -> string_view { return "PatchState"; },
      [](const Fire&) -> string_view { return "Fire"; },
      [](const TruncateOutbox&) -> string_view { return "TruncateOutbox"; },
      [](const AnnounceLeader&) -> string_view { return "AnnounceLeader"; },
      [](const RecordFailure&) -> string_view { return "RecordFailure"; },
      [](const SealIndex&) -> string_view { return "SealIndex"; },
      [](const Enqueue&) -> string_view { return "Enqueue"; },
      [](const Dispatch&) -> string_view { return "Dispatch"; },
      [](const RequestPermit&) -> string_view { return "RequestPermit"; },
      [](const GrantPermit&) -> string_view { return "GrantPermit"; },
      [](const PermitGranted&) -> string_view { return "PermitGranted"; },
      [](const ReleasePermit&) -> string_view { return "ReleasePermit"; },
      [](const PutSchedule&) -> string_view { return "PutSchedule"; },
      [](const DeleteSchedule&) -> string_view { return "DeleteSchedule"; },
      [](const PauseSchedule&) -> string_view { return "PauseSchedule"; },
      [](const TriggerSchedule&) -> string_view { return "TriggerSchedule"; },
      [](const AdvanceSchedule&) -> string_view { return "AdvanceSchedule"; },
      [](const SetStateTtl&) -> string_view { return "SetStateTtl"; },
      [](const TrackObjects&) -> string_view { return "TrackObjects"; },
      [](const ExpireState&) -> string_view { return "ExpireState"; },
      [](const CalleeQueued&) -> string_view { return "CalleeQueued"; },
      [](const MarkTopic&) -> string_view { return "MarkTopic"; },
      [](const ForgetSubscription&) -> string_view { return "ForgetSubscription"; },
      [](const MarkRate&) -> string_view { return "MarkRate"; });
}

}  // namespace perdure::wire

WIRE_CODEC_HERE(perdure::wire::Record);
