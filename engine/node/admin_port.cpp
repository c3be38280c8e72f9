#include "engine/node/admin_port.h"

#include "engine/admin/authorization.h"
#include "engine/admin/text.h"
#include "engine/console/routes.h"
#include "engine/node/export_route.h"
#include "engine/node/monitoring.h"
#include "engine/node/node_port.h"
#include "engine/node/rooms.h"
#include "engine/ops/plan_view.h"

namespace perdure::node {

void serve_admin_port(Shard::Rooms& r, io::Exchange& exchange) {
  if (const io::Request& request = exchange.request(); request.permissions != nullptr) {
    const std::optional<admin::Rule> rule = admin::rule_of(
        request.method, std::string_view(request.target).substr(0, request.target.find('?')));
    // The admin API refuses a route without a rule, and says so if there is no such route.
    if (!rule) return r.admin->serve(exchange);
    if (const auto allowed = admin::require(authz::Caller(request.permissions), *rule); !allowed) {
      admin::Reply refusal = admin::refused(allowed.error());
      return exchange.respond(std::move(refusal.response), std::move(refusal.body));
    }
  }
  if (serve_series(r, exchange) || serve_export(r, exchange)) return;
  const console::Sources sources{.assets = r.options.console_assets,
                                 .status = [&r] { return cluster_text(r); },
                                 .placement = [&r] { return ops::plan_text(r.world, *r.metadata); },
                                 .ingress = [&r](io::Exchange& call) { r.ingress->serve(call); }};
  if (!console::serve(sources, exchange)) r.admin->serve(exchange);
}

}  // namespace perdure::node
