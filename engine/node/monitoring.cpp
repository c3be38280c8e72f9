#include "engine/node/monitoring.h"

#include <memory>

#include "engine/io/clock.h"
#include "engine/io/trace.h"
#include "engine/node/disk_watch.h"
#include "engine/node/health_watch.h"
#include "engine/node/node_port.h"
#include "engine/node/redundancy_checks.h"
#include "engine/node/rooms.h"
#include "engine/ops/gauges.h"
#include "engine/ops/node_facts.h"
#include "engine/ops/series_route.h"
#include "engine/wire/features.h"

namespace perdure::node {
namespace {

ops::SeriesSources series_sources(Shard::Rooms& r) {
  return {.world = r.world, .rpc = r.rpc, .state = *r.state, .own = r.telemetry->series()};
}

ops::NodeFacts facts_of(Shard::Rooms& r) {
  ops::NodeFacts facts = ops::node_facts(view_sources(r), r.state.get(), r.phase);
  if (r.disk_watch && r.phase == ops::NodeFacts::Phase::serving) {
    r.disk_watch
        ->note_write();  // It may have been another program's. A probe must not wait for a disk.
    facts.disk = r.state->disk();
  }
  const ops::SickNodes sick = sick_nodes(r);
  const auto own = sick.find(r.layout.node);
  // With these defects, a node still passes every request on to its leader.
  if (own != sick.end() && own->second.defect != name_of(cluster::Defect::deployment_unreachable) &&
      own->second.defect != name_of(cluster::Defect::flapping) &&
      own->second.defect != name_of(cluster::Defect::clock_wrong))
    facts.sickness = own->second;
  return facts;
}

ops::Reasons readiness_of(Shard::Rooms& r, ops::NodeFacts& facts) {
  if (facts.phase == ops::NodeFacts::Phase::serving && !r.probes.has_caught_up()) {
    ops::add_leader_progress(view_sources(r), *r.state, facts);
  }
  ops::Reasons reasons = r.probes.readiness(facts, r.world.clock.steady());
  return reasons.empty() ? why_still_restoring(r) : reasons;
}

}  // namespace

void open_telemetry(Shard::Rooms& r) {
  r.telemetry = std::make_unique<telemetry::Telemetry>(
      telemetry::Telemetry::Needs{
          .world = r.world,
          .schema = [&r]() -> const wire::Schema& { return r.schema->current(); },
          .may_store_tracestate = [&r] { return r.state->nodes().features >= wire::release_4; }},
      r.options.tracing);
  r.telemetry->start();
  if (r.first() && r.options.tracing.enabled()) {
    r.world.trace.event(io::Level::info, "trace.export.started",
                        {{"collector", r.options.tracing.authority}});
  }
  ops::serve_series_to_shards(series_sources(r));
}

ops::Reasons probe_liveness(Shard::Rooms& r) {
  const ops::NodeFacts facts = facts_of(r);
  return r.probes.liveness(facts, r.world.clock.steady());
}

ops::Reasons probe_readiness(Shard::Rooms& r) {
  ops::NodeFacts facts = facts_of(r);
  return readiness_of(r, facts);
}

std::string metrics_text(Shard::Rooms& r) {
  ops::NodeFacts facts = facts_of(r);
  const bool is_live = r.probes.liveness(facts, r.world.clock.steady()).empty();
  const bool is_ready = readiness_of(r, facts).empty();
  std::string text = ops::gauges_text(facts);
  text += ops::cluster_gauges_text(
      {.node = facts,
       .is_live = is_live,
       .is_ready = is_ready,
       .state = r.state.get(),
       .detector = r.pulse ? &r.pulse->detector() : nullptr,
       .raft = r.store_of_metadata ? &r.store_of_metadata->raft() : nullptr,
       .loss_reports = r.loss_reports.size(),
       .is_backup_damaged = r.backup_coordinator
                                ? std::optional(r.backup_coordinator->is_repairing())
                                : std::nullopt,
       .sick = sick_nodes(r)});
  if (r.subscriptions) text += r.subscriptions->gauges_text();
  if (r.telemetry) r.telemetry->handlers().declare_all();
  return r.options.metrics ? text + r.options.metrics() : text;
}

bool serve_series(Shard::Rooms& r, io::Exchange& exchange) {
  if (!ops::is_series_request(exchange.request())) return false;
  ops::answer_series(series_sources(r), exchange);
  return true;
}

}  // namespace perdure::node
