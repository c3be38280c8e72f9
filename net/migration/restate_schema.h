// Reads Restate's deployments, services, rules and subscriptions from its admin API. It calls no
// deployment. Restate shows settings with its defaults filled in, so they become explicit.
#pragma once

#include <vector>

#include "engine/migration/items.h"
#include "net/migration/server_client.h"

namespace perdure::migration {

struct RestateSchema {
  wire::Schema schema;  // the same bytes for the same contents
  std::vector<Omission> omissions;
};

// Parks, and throws as restate_values.h says.
Result<RestateSchema> read_restate_schema(const ServerClient& admin);

}  // namespace perdure::migration
