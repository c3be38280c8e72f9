// engine/processor/records.h
//
// What a record tells by itself, before any row is looked at.
#pragma once

#include <string>

#include "engine/base/result.h"
#include "engine/wire/command.h"
#include "engine/wire/schema.h"

namespace perdure::processor {

// False: it only helps to finish work that has begun, and is taken even when there is little room.
bool begins_work(const wire::Record& record);
// The feature level that a partition must use before it may apply all commands of the record.
std::uint32_t feature_level_of(const wire::Record& record);
bool needs_release_6(const wire::Record& record);  // That level is at least `release_6`.

// Whether anybody but the partition's own leader may submit it.  Error: invalid.
Result<void> check_submitted(const wire::Record& record);

// For traces: "Invoke inv_1... Counter/k1/add key=c1-7, Entry inv_1...".
std::string summary(const wire::Record& record);

// Labels the invocations that schedules, subscriptions and hooks start. Apply makes some of these
// without a schema, so this is left to the leader that receives them. Returns whether any has one.
bool add_trigger_labels(wire::Record& record, const wire::Schema& schema);

}  // namespace perdure::processor
