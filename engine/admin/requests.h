// engine/admin/requests.h
//
// A command of an operator on its way into a partition's log: a record with a request id,
// so that it can be submitted until it is known to have taken effect, and has it once.
#pragma once

#include "engine/admin/routes.h"
#include "engine/wire/command.h"

namespace perdure::admin {

// Parks.  Errors as Partitions::submit, after give_up_after.
Result<void> submit(const Call&, std::uint64_t partition_key, wire::Command);
// The same, with what the partition has reported.
Result<Submitted> submit_command(const Call& call, std::uint64_t partition_key,
                                 wire::Command command);

// These park, and repeat the read while the partition's leader is busy or changes. Errors: those
// of Partitions, after give_up_after.
Result<Look> read_stage(const Call& call, const wire::InvocationId& id);
Result<Past> read_past(const Call& call, const wire::InvocationId& id, std::uint64_t entries);

}  // namespace perdure::admin
