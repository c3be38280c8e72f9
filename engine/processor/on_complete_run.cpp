// CompleteRun: the result of a `run` closure.  A second result of the same run, from an
// attempt that was given up, changes nothing.
#include "engine/base/match.h"
#include "engine/processor/commands.h"
#include "engine/processor/gather.h"

namespace perdure::processor {

void reads(Gather& gather, const wire::CompleteRun& run) { gather.notified(run.id); }

void on(Context& context, const wire::CompleteRun& run) {
  Live* live = context.attempted(run.id);
  if (!live) return;
  context.complete(*live, wire::MessageType::run_completion, run.completion_id,
                   as_result(run.result));
}

}  // namespace perdure::processor
