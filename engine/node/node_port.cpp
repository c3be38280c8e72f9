#include "engine/node/node_port.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "engine/base/probe.h"
#include "engine/cluster/joining.h"
#include "engine/cluster/name_claims.h"
#include "engine/io/clock.h"
#include "engine/io/http.h"
#include "engine/io/peers.h"
#include "engine/node/backups.h"
#include "engine/node/clock_watch.h"
#include "engine/node/departure.h"
#include "engine/node/health_watch.h"
#include "engine/node/monitoring.h"
#include "engine/node/opening.h"
#include "engine/node/overload.h"
#include "engine/node/redundancy_checks.h"
#include "engine/node/rooms.h"
#include "engine/ops/gauges.h"
#include "engine/ops/health.h"
#include "engine/ops/log_verbs.h"

namespace perdure::node {
namespace {

std::unexpected<Error> not_in_a_cluster() {
  return fail(Code::retry_later, "this node is not in a cluster yet");
}

std::optional<std::string> bound_address(const std::unique_ptr<io::HttpServer>& server,
                                         const std::string& advertised) {
  if (!advertised.empty()) return std::nullopt;
  return server ? server->address() : std::string();
}

ops::LogSources log_sources(Shard::Rooms& r) {
  return {.world = r.world,
          .rpc = r.rpc,
          .layout = r.layout,
          .chains = *r.chains,
          .servers = *r.log_servers,
          .loglets = r.loglets,
          .replicas = *r.replicas};
}

Result<std::string> answer_join(Shard::Rooms& shard, cluster::NameClaims& claims,
                                std::string_view request) {
  const bool is_new = shard.layout.fingerprint == 0 && shard.layout.storage_id != 0;
  if (is_new) return std::unexpected(cluster::no_cluster_at(entry_of(shard).address));
  // Its disk may still have to say that it is in one.
  if (shard.layout.partitions == 0) return fail(Code::retry_later, "this node is starting");
  // Both are called only for the member whose name the request claims.
  const auto is_dead = [&](NodeId node) {
    if (!shard.pulse || !shard.state) return false;
    if (const membership::NodeEntry* const member = shard.state->nodes().find(node))
      claims.note(*member, shard.world.clock.steady());
    return shard.pulse->detector().health(node) == membership::Health::dead;
  };
  const auto check_dispensable = [&](NodeId node) -> Result<void> {
    if (claims.is_repeated(node)) return check_replaceable(shard, node);
    PROBE("cluster.replacement_awaits_repetition");
    return fail(Code::retry_later,
                "a dead node has this name, and is replaced when the request is repeated");
  };
  return cluster::admit_newcomer(shard.world, *shard.metadata, shard.options, shard.layout, request,
                                 is_dead, check_dispensable);
}

}  // namespace

Result<std::unique_ptr<io::HttpServer>> open_port(Shard::Rooms& r, Port port,
                                                  std::string_view address, io::Http::Serve serve) {
  if (port == Port::ingress || port == Port::admin)
    serve = awaiting_time(r, port, std::move(serve));
  if (port != Port::node) serve = closing_after_announcement(r, std::move(serve));
  if (r.options.open_port) return r.options.open_port(r.world, port, address, std::move(serve));
  if (port == Port::node) return r.world.peers.listen(address, io::HttpLimits(), std::move(serve));
  return r.world.http.serve(address, io::HttpLimits(), std::move(serve));
}

Result<void> open_node_port(Shard::Rooms& r) {
  r.operations = std::make_unique<ops::Operations>(
      r.world,
      ops::Operations::Sources{
          .metadata = [&r] { return r.layout.partitions == 0 ? nullptr : r.metadata; },
          .health = [&r] { return health_text(r); },
          .metrics = [&r] { return metrics_text(r); },
          .cluster = [&r] { return cluster_text(r); },
          .log = [&r](std::string_view method,
                      std::string_view target) { return answer_log_verb(r, method, target); },
          .admits = [&r](const io::Request& request, std::string_view body) -> Result<void> {
            if (!r.options.admits) return {};
            return r.options.admits(request, body, r.world.clock.wall());
          },
          .join = [&r, claims = std::make_shared<cluster::NameClaims>()](
                      std::string_view question) { return answer_join(r, *claims, question); },
          .provision =
              [&r] {
                r.told_to_provision = true;
                r.provisioned.notify_all();
              },
          .demote =
              [&r](NodeId node, Instant deadline) {
                constexpr auto act = metadata::GroupAct::demote;
                return r.store_of_metadata ? r.store_of_metadata->act(act, node, deadline)
                                           : r.metadata_client->act(act, node, deadline);
              },
          .backup =
              [&r](const backup::CreateRequest& request) { return ask_about_backups(r, request); },
          .liveness = [&r] { return probe_liveness(r); },
          .readiness = [&r] { return probe_readiness(r); },
          .safety = [&r] { return probe_safety(r); },
          .check_dispensable = [&r](NodeId node) { return check_dispensable(r, node); },
          .own_address = [&r] { return entry_of(r).address; }});
  TRY(server, open_port(r, Port::node, r.options.node_address,
                        [&r](io::Exchange& e) { r.operations->serve(e); }));
  r.node_server = std::move(server);
  return {};
}

void serve_view(Shard::Rooms& r) { ops::serve_view(view_sources(r)); }

void serve_log_verbs(Shard::Rooms& r) { ops::serve_log_verbs(log_sources(r)); }

ops::ShardView view_of(const Shard::Rooms& r) {
  ops::ShardView view;
  if (r.ingress) view.requests = r.ingress->requests();
  if (r.handlers) {
    const processor::Handlers::FlowLoad flow = r.handlers->flow_load();
    view.flow_waiting = flow.waiting;
    view.flow_lanes = flow.lanes;
    view.flow_slots = flow.slots;
    view.flow_permit_requests = flow.permit_requests;
    view.backlogs = large_backlogs(r);
  }
  if (r.invoker) {
    view.running = r.invoker->in_flight();
    view.queued = r.invoker->queued();
    view.retrying = r.invoker->retrying();
  }
  for (const auto& [stream, wal] : r.wals) {
    view.log_disk_bytes += wal->disk_bytes();
    view.log_live_bytes += wal->live_bytes();
    view.streams.push_back(
        {.id = stream,
         .durable = wal->durable().raw(),
         .segments = wal->segment_numbers().size(),
         .syncing = wal->is_syncing(),
         .write_age = std::chrono::floor<std::chrono::milliseconds>(wal->write_age())});
  }
  if (r.archiver) view.backup_lag = std::chrono::ceil<std::chrono::milliseconds>(r.archiver->lag());
  if (r.replicas) {
    view.partitions = ops::partition_views(*r.replicas);
    ops::add_snapshot_times(view.partitions, *r.checkpointer, r.world.clock.steady());
  }
  return view;
}

ops::ViewSources view_sources(Shard::Rooms& r) {
  return {.world = r.world, .rpc = r.rpc, .own = [&r] { return view_of(r); }};
}

std::string health_text(const Shard::Rooms& r) {
  const auto has_failed = [](const auto& wal) { return wal.second->failed(); };
  return ops::health_text({.started = r.ingress != nullptr,
                           .cluster_name = r.options.cluster_name,
                           .layout = r.layout,
                           .partitions = view_of(r).partitions,
                           .wal_failed = std::ranges::any_of(r.wals, has_failed)});
}

std::string gauges_text(Shard::Rooms& r) { return ops::gauges_text(view_sources(r)); }

Result<std::string> cluster_text(Shard::Rooms& r) {
  if (!r.pulse || !r.state) return not_in_a_cluster();
  return ops::cluster_text(
      {.views = view_sources(r),
       .cluster_name = r.options.cluster_name,
       .layout = r.layout,
       .state = *r.state,
       .detector = r.pulse->detector(),
       .raft = r.store_of_metadata ? &r.store_of_metadata->raft() : nullptr,
       .bound = {.node = bound_address(r.node_server, r.options.advertised_node),
                 .ingress = bound_address(r.ingress_server, r.options.advertised_ingress),
                 .admin = bound_address(r.admin_server, {})},
       .backup = r.archiver ? std::optional(ask_about_backups(r, {})) : std::nullopt,
       .loss_reports = r.loss_reports,
       .sick = sick_nodes(r)});
}

Result<std::string> answer_log_verb(Shard::Rooms& r, std::string_view method,
                                    std::string_view target) {
  if (!r.chains || !r.replicas) return not_in_a_cluster();
  return ops::answer_log_verb(log_sources(r), method, target);
}

}  // namespace perdure::node
