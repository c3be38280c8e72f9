#include "engine/node/admin_registry.h"

#include <algorithm>

#include "engine/base/bytes.h"
#include "engine/base/probe.h"
#include "engine/io/clock.h"
#include "engine/io/peers.h"

namespace perdure::node {
namespace {

constexpr Duration spread_within = std::chrono::seconds(2);
constexpr Duration show_again = std::chrono::milliseconds(50);
constexpr Duration watch_delay_max = std::chrono::milliseconds(250);

// A view follows its node's metadata replica, which lags if its disk is slow. A read does not.
Result<void> reach_version(io::World& world, SchemaView& view, std::uint64_t version,
                           Instant deadline) {
  Result<void> seen =
      view.reached(version, std::min(deadline, world.clock.steady() + watch_delay_max));
  if (seen || seen.error().code != Code::timed_out) return seen;
  PROBE("node.schema_read_past_watch");
  (void)view.catch_up(deadline);  // The watch may still succeed.
  return view.reached(version, deadline);
}

}  // namespace

admin::OrRefused<wire::Schema> AdminRegistry::current() { return registry_.current(); }

admin::OrRefused<admin::Registered> AdminRegistry::add(admin::Registration asked) {
  const bool dry_run = asked.dry_run;
  registry::OrSchemaError<registry::Changed> changed = registry_.add(
      {.address = {.uri = std::move(asked.uri),
                   .http = asked.use_http_11 ? wire::UsedHttp::http1 : wire::UsedHttp::http2,
                   .additional_headers = std::move(asked.additional_headers),
                   .cloud = std::move(asked.cloud)},
       .metadata = std::move(asked.metadata),
       .options = {.force = asked.force,
                   .breaking = asked.breaking,
                   .traffic_share = asked.traffic_share},
       .dry_run = dry_run,
       .is_lambda = asked.is_lambda,
       .guard = std::move(asked.guard)});
  if (!changed) return std::unexpected(std::move(changed.error()));
  if (!dry_run) spread(changed->schema.version);
  return admin::Registered{.schema = std::move(changed->schema),
                           .deployment = changed->deployment,
                           .created = changed->created};
}

admin::OrRefused<wire::Schema> AdminRegistry::update(wire::DeploymentId id,
                                                     admin::DeploymentUpdate asked) {
  const bool dry_run = asked.dry_run;
  registry::OrSchemaError<wire::Schema> changed =
      registry_.update(id, {.uri = std::move(asked.uri),
                            .additional_headers = std::move(asked.additional_headers),
                            .use_http_11 = asked.use_http_11,
                            .overwrite = asked.overwrite,
                            .dry_run = dry_run,
                            .arn = std::move(asked.arn),
                            .assume_role_arn = std::move(asked.assume_role_arn),
                            .guard = std::move(asked.guard)});
  if (!changed) return std::unexpected(std::move(changed.error()));
  if (!dry_run) spread(changed->version);
  return std::move(*changed);
}

admin::OrRefused<wire::Schema> AdminRegistry::remove(wire::DeploymentId id) {
  return spread(registry_.remove(id));
}

admin::OrRefused<std::vector<wire::DeploymentId>> AdminRegistry::remove_all(
    const std::vector<wire::DeploymentId>& ids) {
  std::vector<wire::DeploymentId> removed;
  auto changed = spread(registry_.remove_all(ids, removed));
  if (!changed) return std::unexpected(std::move(changed.error()));
  return removed;
}

admin::OrRefused<wire::Schema> AdminRegistry::modify(std::string_view service,
                                                     const admin::ServicePatch& patch) {
  return spread(registry_.modify(service, patch));
}

admin::OrRefused<void> AdminRegistry::edit_flow(std::string_view feature, const FlowEdit& apply) {
  TRY(version, registry_.edit_flow(feature, apply));
  spread(version);
  return {};
}

admin::OrRefused<wire::Schema> AdminRegistry::spread(
    registry::OrSchemaError<wire::Schema> changed) {
  if (!changed) return std::unexpected(std::move(changed.error()));
  spread(changed->version);
  return std::move(*changed);
}

// To every shard of every node that is there, side by side: who calls after this has returned
// finds the change wherever he calls.
void AdminRegistry::spread(std::uint64_t version) {
  const Instant deadline = world_.clock.steady() + spread_within;
  std::string request;
  put_be(request, version);
  const io::ShardAddress self = world_.peers.self();
  io::Group asking(world_.fibers);
  for (const membership::NodeEntry& node : state_.nodes().nodes) {
    const bool there = node.id == self.node || state_.usable().may_be(node.id);
    if (node.state == membership::NodeState::gone || !there) continue;
    for (std::uint32_t shard = 0; shard < node.shards; ++shard) {
      const io::ShardAddress to{.node = node.id, .shard = shard};
      if (to == self) continue;
      asking.start("schema.spread",
                   [this, to, deadline, &request] { show(to, request, deadline); });
    }
  }
  (void)reach_version(world_, view_, version, deadline);
  asking.join();
}

// Again, for the link to a node that has just started may not be there yet.
void AdminRegistry::show(io::ShardAddress to, const std::string& version, Instant deadline) {
  while (true) {
    const Result<std::string> seen = rpc_.ask(to, rpc::Verb::schema_seen, version, deadline);
    if (seen) return;
    const Code why = seen.error().code;
    const bool lost = why == Code::retry_later || why == Code::failed;
    if (!lost || !state_.usable().may_be(to.node)) return;
    const Instant again = world_.clock.steady() + show_again;
    if (again >= deadline || !world_.fibers.sleep_until(again)) return;
  }
}

void serve_schema_seen(io::World& world, rpc::Rpc& rpc, SchemaView& view) {
  rpc.serve(rpc::Verb::schema_seen,
            [&world, &view](std::string_view request) -> Result<std::string> {
              if (request.size() != 8)
                return fail(Code::invalid, "a schema version must have 8 bytes");
              TRY_VOID(reach_version(world, view, get_be<std::uint64_t>(request),
                                     world.clock.steady() + spread_within));
              std::string seen;
              put_be(seen, view.current().version);
              return seen;
            });
}

}  // namespace perdure::node
