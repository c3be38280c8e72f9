// Pin: which deployment and protocol version serve the invocation from now on.
#include "engine/processor/commands.h"
#include "engine/processor/gather.h"

namespace perdure::processor {

void reads(Gather& gather, const wire::Pin& pin) { gather.have(tables::live_key(pin.id)); }

void on(Context& context, const wire::Pin& pin) {
  Live* live = context.attempted(pin.id);
  if (!live) return;
  tables::InvocationRow& row = context.change(*live);
  row.deployment = pin.deployment;
  row.protocol_version = pin.protocol_version;
  if (row.times.running == WallTime()) row.times.running = context.at;
}

}  // namespace perdure::processor
