// The result of a completed invocation. SQL shows only a failure's code and message. The rest is in
// the journal, or else only the ingress has it.
#pragma once

#include <string>

#include "engine/migration/items.h"
#include "net/migration/server_client.h"

namespace perdure::migration {

// Completes `item.row.output`, and returns what it lacks, or "". `ingress` may be null. Parks.
// Errors: those of the ingress, if it does not answer.
Result<std::string> set_kept_result(const ServerClient* ingress, Invocation& item,
                                    wire::Outcome in_journal, WallTime now);

}  // namespace perdure::migration
