// Turns the copy of Restate's invocations, and its state and promises, into items.
#pragma once

#include "net/migration/restate_copy.h"
#include "net/migration/restate_export.h"

namespace perdure::migration {

inline constexpr const char* state_query =
    "SELECT scope, service_name, service_key, key, value FROM state";
inline constexpr const char* promise_query = "SELECT * FROM sys_promise";

// Passes on all items between Cluster and End. Parks, and throws as restate_values.h says.
Result<void> export_copied(const RestateSource& source, ScratchTables& scratch, const Sink& sink);

}  // namespace perdure::migration
