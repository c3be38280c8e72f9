// engine/processor/commands.h
//
// Two functions for each command of wire/command_kinds.h, side by side in the file of its feature:
//
//     on      applies it. It is called after fencing, in the order of the record.
//     reads   names the rows that `on` will read, so that they are in memory by then (gather.h).
#pragma once

#include "engine/processor/context.h"
#include "engine/processor/state_expiry.h"

namespace perdure::processor {

#define PERDURE_DECLARE(name, number, level) \
  void on(Context&, const wire::name&);      \
  void reads(Gather&, const wire::name&);
PERDURE_COMMANDS(PERDURE_DECLARE)
#undef PERDURE_DECLARE

}  // namespace perdure::processor
