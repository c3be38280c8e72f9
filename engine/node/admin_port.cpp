#include "engine/node/admin_port.h"

#include "engine/console/routes.h"
#include "engine/node/export_route.h"
#include "engine/node/monitoring.h"
#include "engine/node/node_port.h"
#include "engine/node/rooms.h"
#include "engine/ops/plan_view.h"

namespace perdure::node {

void serve_admin_port(Shard::Rooms& r, io::Exchange& exchange) {
  if (serve_series(r, exchange) || serve_export(r, exchange)) return;
  const console::Sources sources{.assets = r.options.console_assets,
                                 .status = [&r] { return cluster_text(r); },
                                 .placement = [&r] { return ops::plan_text(r.world, *r.metadata); },
                                 .ingress = [&r](io::Exchange& call) { r.ingress->serve(call); }};
  if (!console::serve(sources, exchange)) r.admin->serve(exchange);
}

}  // namespace perdure::node
