// End and Fail: the handler is done.
#include "engine/processor/commands.h"
#include "engine/processor/gather.h"
#include "engine/processor/payloads.h"

namespace perdure::processor {

void reads(Gather& gather, const wire::End& end) { gather.ends(end.id, /*is_by_output=*/true); }

// The leader refuses an End without an output before it proposes it.
void on(Context& context, const wire::End& end) {
  Live* live = context.attempted(end.id);
  if (!live) return;
  wire::Outcome outcome = release_output(context, *live);
  if (outcome.index() == 0) {
    outcome = wire::Failure{.code = 500, .message = "the handler ended without an output"};
  }
  if (context.uses(wire::release_3) && std::holds_alternative<wire::Value>(outcome)) {
    live->row.output_type = end.output_type;
  }
  context.finish(*live, std::move(outcome), Keep::as_retained);
}

void reads(Gather& gather, const wire::Fail& fail) { gather.ends(fail.id); }

void on(Context& context, const wire::Fail& fail) {
  Live* live = context.attempted(fail.id);
  if (!live) return;
  if (context.uses(wire::release_3)) live->row.stacktrace = fail.stacktrace;
  context.finish(*live, fail.failure, Keep::as_retained);
}

}  // namespace perdure::processor
