// Turns the copy of Restate's invocations, and its state and promises, into items.
#pragma once

#include "net/migration/restate_copy.h"
#include "net/migration/restate_export.h"

namespace perdure::migration {

inline TableScan state_scan() {
  return {"SELECT scope, service_name, service_key, key, value FROM state",
          "scope, service_name, service_key, key"};
}
inline TableScan promise_scan() {
  return {"SELECT * FROM sys_promise", "scope, service_name, service_key, key"};
}

// Passes on all items between Cluster and End. Parks, and throws as restate_values.h says.
Result<void> export_copied(const RestateSource& source, ScratchTables& scratch, bool has_older_ids,
                           const Sink& sink);

}  // namespace perdure::migration
