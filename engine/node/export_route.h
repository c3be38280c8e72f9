// POST /export on the admin port: the cluster's items as lines of JSON, for `perdure export`.
// The last line is the item `end`, or else {"not_at_rest": REASON} or {"error": REASON}.
#pragma once

#include "engine/io/http.h"
#include "engine/node/shard.h"

namespace perdure::node {

// Returns false, without touching the exchange, if the request is for another route.
bool serve_export(Shard::Rooms& r, io::Exchange& exchange);

}  // namespace perdure::node
