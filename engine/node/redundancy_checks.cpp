#include "engine/node/redundancy_checks.h"

#include <algorithm>
#include <utility>

#include "engine/base/probe.h"
#include "engine/cluster/copy_survey.h"
#include "engine/cluster/voting.h"
#include "engine/node/health_watch.h"
#include "engine/node/rooms.h"

namespace perdure::node {
namespace {

using cluster::Risk;

constexpr Duration voters_timeout = std::chrono::seconds(1);
// Longer than a restart, and shorter than the time within which a healthy node is ready.
constexpr Duration brief_absence_max = std::chrono::seconds(8);

Result<cluster::SurveyNeeds> survey_needs(Shard::Rooms& r) {
  if (!r.log_servers) return fail(Code::retry_later, "this node is starting");
  return cluster::SurveyNeeds{.world = r.world,
                              .rpc = r.rpc,
                              .metadata = *r.metadata,
                              .state = *r.state,
                              .log_servers = *r.log_servers};
}

// Empty if no member responds, or if all run an earlier release.
std::optional<std::vector<NodeId>> known_voters(Shard::Rooms& r) {
  if (r.store_of_metadata) return r.store_of_metadata->raft().configuration().voters;
  for (const NodeId member : cluster::members_of(r.state->nodes(), NodeId(0))) {
    if (!r.state->is_usable(member)) continue;
    Result<metadata::MemberView> view =
        metadata::ask_for_view(r.group_members, member, {}, r.world.fibers.now() + voters_timeout);
    if (view && !view->voters.empty()) return std::move(view->voters);
  }
  return std::nullopt;
}

Result<std::vector<Risk>> find_risks(Shard::Rooms& r) {
  TRY(needs, survey_needs(r));
  return cluster::survey_risks(needs, known_voters(r));
}

std::string_view reason_code(Risk::Kind kind) {
  switch (kind) {
    case Risk::Kind::configuration: return "configuration";
    case Risk::Kind::node_down: return "node_down";
    case Risk::Kind::restoring: return "restoring";
    case Risk::Kind::no_spare: return "no_spare";
  }
  UNREACHABLE();
}

// The latest removed node with this name, if it had data.
std::optional<NodeId> predecessor_of(const Shard::Rooms& r) {
  std::optional<NodeId> latest;
  for (const membership::NodeEntry& node : r.state->nodes().nodes) {
    if (node.state == membership::NodeState::gone && node.name == r.options.node_name &&
        !node.is_stateless())
      latest = std::max(latest.value_or(node.id), node.id);
  }
  return latest;
}

// A later process may have replaced that disk long ago, and must not wait for unrelated copies.
Result<std::vector<Risk>> find_risks_after_loss(Shard::Rooms& r, NodeId predecessor) {
  if (r.layout.incarnation > 1) {
    TRY(needs, survey_needs(r));
    TRY(is_listed, cluster::survey_is_listed(needs, predecessor));
    if (!is_listed) return std::vector<Risk>();
    PROBE("node.replacement_restarted_early");
  }
  return find_risks(r);
}

bool has_lasting_outage(const Shard::Rooms& r) {
  const auto stays_away = [&r](const membership::NodeEntry& node) {
    return node.state != membership::NodeState::gone && !node.is_stateless() &&
           r.health_watch->tracker().absence_of(node.id, r.world.fibers.now()) > brief_absence_max;
  };
  return r.state->has_full_disks() ||
         (r.health_watch && std::ranges::any_of(r.state->nodes().nodes, stays_away));
}

}  // namespace

Result<void> check_dispensable(Shard::Rooms& shard, NodeId node) {
  TRY(needs, survey_needs(shard));
  return cluster::survey_dispensable(needs, node, {});
}

Result<void> check_replaceable(Shard::Rooms& shard, NodeId node) {
  TRY(needs, survey_needs(shard));
  const std::vector<NodeId> members = cluster::members_of(shard.state->nodes(), NodeId(0));
  return cluster::survey_dispensable(needs, node, known_voters(shard).value_or(members));
}

// A cluster that is still forming has no spare either.
void warn_if_no_spare(Shard::Rooms& shard) {
  const membership::Nodes& nodes = shard.state->nodes();
  const std::string why = cluster::why_no_spare(nodes, shard.state->replication());
  if (!why.empty() && nodes.nodes.size() >= std::max<std::size_t>(3, shard.options.join.size()))
    shard.world.trace.event(io::Level::warn, "node.replication.no_spare", {{"why", why}});
}

ops::Reasons probe_safety(Shard::Rooms& shard) {
  Result<std::vector<Risk>> risks = find_risks(shard);
  if (!risks) return {{"unknown", risks.error().detail}};
  ops::Reasons reasons;
  for (Risk& risk : *risks) reasons.push_back({reason_code(risk.kind), std::move(risk.why)});
  return reasons;
}

// Neither the configuration nor a lasting outage may keep the node out of a load balancer.
ops::Reasons why_still_restoring(Shard::Rooms& shard) {
  const std::optional<NodeId> predecessor = predecessor_of(shard);
  if (shard.has_restored_copies || !predecessor) return {};
  const Result<std::vector<Risk>> risks = find_risks_after_loss(shard, *predecessor);
  std::string why = risks ? "" : risks.error().detail;
  if (risks) {
    auto risk = std::ranges::find(*risks, Risk::Kind::restoring, &Risk::kind);
    if (risk == risks->end()) {
      // A node that is down hides what its partitions still lack, but only until it returns.
      risk = std::ranges::find(*risks, Risk::Kind::node_down, &Risk::kind);
      shard.has_restored_copies = risk == risks->end();
      if (shard.has_restored_copies || has_lasting_outage(shard)) return {};
    }
    why = risk->why;
  }
  return {{"restoring", "the node replaces a lost disk, and " + why}};
}

}  // namespace perdure::node
