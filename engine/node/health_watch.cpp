#include "engine/node/health_watch.h"

#include <algorithm>
#include <utility>

#include "engine/node/clock_watch.h"
#include "engine/node/rooms.h"

namespace perdure::node {
namespace {

using std::chrono::milliseconds;

constexpr milliseconds health_poll_interval(250);
// Shorter latencies are left out, so that a healthy node adds nothing to the gossip.
constexpr milliseconds reported_latency_min(100);

milliseconds reported(Duration latency) {
  return latency < reported_latency_min ? milliseconds(0)
                                        : std::chrono::floor<milliseconds>(latency);
}

}  // namespace

HealthWatch::HealthWatch(Shard::Rooms& shard)
    : r_(shard),
      shards_(shard.world.peers.shards()),
      probe_(shard),
      deployments_(shard.world),
      tracker_(shard.options.replace_after) {}

void HealthWatch::start() {
  r_.rpc.watch([this](const io::Link& link) {
    if (link.now == io::Link::Now::down) broken_links_.insert(link.peer);
    if (link.now == io::Link::Now::up) broken_links_.erase(link.peer);
  });
  if (r_.first()) {
    r_.rpc.hear(rpc::Verb::shard_health, [this](const io::Origin& from, std::string_view bytes) {
      Result<ShardHealth> health = wire::decode<ShardHealth>(bytes);
      if (from.connection == 0 && health) receive(from.shard.shard, *std::move(health));
    });
    probe_.start();
  }
  r_.errands.start("node.health_watch", [this] { run(); });
}

void HealthWatch::run() {
  io::Fibers& fibers = r_.world.fibers;
  while (fibers.sleep_until(fibers.now() + health_poll_interval) && !r_.stopped) {
    const bool is_alone = r_.state->is_alone();
    const ShardHealth before = std::exchange(measured_, is_alone ? ShardHealth() : measure());
    if (r_.first()) {
      if (is_alone) std::ranges::fill(shards_, ShardHealth());
      receive(0, measured_);
      judge();
    } else if (before != ShardHealth() || measured_ != ShardHealth()) {
      (void)r_.rpc.tell({.node = NodeId(0), .shard = 0}, rpc::Verb::shard_health,
                        wire::encode(measured_));
    }
    if (is_alone && r_.state->is_alone() &&
        !r_.state->wait_for_nodes(r_.state->nodes_version() + 1))
      return;
  }
}

HealthWatch::ShardHealth HealthWatch::measure() {
  ShardHealth health{.unreachable = nodes_with_broken_links()};
  Duration stalled = probe_.age();
  bool refuses_appends = false;
  for (const auto& [stream, wal] : r_.wals) {
    stalled = std::max(stalled, wal->write_age());
    const bool is_at_limit =
        wal->disk_bytes() + r_.options.segment_bytes > r_.options.log_bytes_max;
    if (!wal->cannot_create_segment() || is_at_limit || r_.state->disk().is_full()) continue;
    health.has_errors = health.has_errors || !wal->is_full();
    refuses_appends = refuses_appends || !wal->admit(0, wal::Admission::ordinary);
  }
  // After a pause of the process, a write looks old until its completion has been delivered.
  health.stalled = std::min(reported(stalled), measured_.stalled + 2 * health_poll_interval);
  refusing_for_ = refuses_appends ? refusing_for_ + health_poll_interval : Duration();
  health.refuses_appends = refusing_for_ >= cluster::HealthTracker::stall_limit;
  const std::uint64_t failed = r_.checkpointer ? r_.checkpointer->failed_checkpoints() : 0;
  if (std::exchange(failed_checkpoints_, failed) != failed) health.has_errors = true;
  if (!r_.invoker) return health;
  for (const wire::DeploymentId& deployment : r_.invoker->take_unreached())
    health.unreached_deployments.push_back(deployment.text());
  return health;
}

std::vector<NodeId> HealthWatch::nodes_with_broken_links() {
  std::erase_if(broken_links_, [this](io::ShardAddress peer) {
    const membership::NodeEntry* const node = r_.state->nodes().find(peer.node);
    return node == nullptr || node->state == membership::NodeState::gone ||
           peer.shard >= node->shards;
  });
  std::vector<NodeId> nodes;
  for (const io::ShardAddress peer : std::set(broken_links_)) {
    // A link is given up when its shard is missing, and would stay down after that has returned.
    r_.world.peers.open_link(peer);
    if (nodes.empty() || nodes.back() != peer.node) nodes.push_back(peer.node);
  }
  return nodes;
}

void HealthWatch::receive(std::uint32_t shard, ShardHealth health) {
  if (health.has_errors) probe_.suspect_errors();
  for (const std::string& deployment : health.unreached_deployments)
    deployments_.note_failed_attempt(deployment);
  shards_.at(shard) = std::move(health);
}

membership::HealthReport HealthWatch::own_report() const {
  membership::HealthReport report{.typical = reported(probe_.typical()),
                                  .slowest = reported(probe_.slowest()),
                                  .is_failing = probe_.is_failing(),
                                  .flapping = tracker_.flapping_nodes(),
                                  .clock_error = r_.clock_watch->confirmed_error()};
  std::set<NodeId> unreachable;
  for (const ShardHealth& shard : shards_) {
    report.stalled = std::max(report.stalled, shard.stalled);
    report.is_failing = report.is_failing || shard.refuses_appends;
    unreachable.insert(shard.unreachable.begin(), shard.unreachable.end());
  }
  std::erase_if(unreachable, [this](NodeId node) { return !r_.pulse->detector().is_usable(node); });
  report.unreachable.assign(unreachable.begin(), unreachable.end());
  deployments_.add_results(report);
  return report;
}

void HealthWatch::judge() {
  r_.pulse->set_report(r_.state->is_alone() ? membership::HealthReport() : own_report());
  const membership::FailureDetector& detector = r_.pulse->detector();
  cluster::HealthFacts facts{.nodes = r_.state->nodes(),
                             .replication = r_.state->replication(),
                             .is_log_short_of_space = r_.state->is_log_short_of_space()};
  for (const membership::NodeEntry& node : facts.nodes.nodes) {
    if (node.state != membership::NodeState::gone && detector.is_usable(node.id))
      facts.alive[node.id] = detector.report_of(node.id);
    if (detector.has_announced_stop(node.id)) facts.stopping.insert(node.id);
  }
  if (r_.invoker && r_.is(membership::NodeRole::worker) && facts.alive.size() > 1) {
    for (const auto& [node, report] : facts.alive) {
      if (node != r_.layout.node) deployments_.note_report_of_peer(report);
    }
    deployments_.poll(r_.schema->current(), r_.errands);
  }
  cluster::NodeVerdicts verdicts = tracker_.observe(facts, r_.world.fibers.now());
  log_changes(verdicts);
  verdicts_ = std::move(verdicts);
  std::set<NodeId> judged, excluded, overdue, avoiding_lead, unable_to_invoke;
  for (const auto& [node, verdict] : verdicts_) {
    if (facts.alive.contains(node)) judged.insert(node);
    if (verdict.is_excluded) excluded.insert(node);
    if (verdict.is_overdue) overdue.insert(node);
    if (verdict.defect && cluster::only_avoids_leading(*verdict.defect)) avoiding_lead.insert(node);
    if (verdict.defect == cluster::Defect::deployment_unreachable) unable_to_invoke.insert(node);
  }
  // With one copy, requests have nowhere else to go.
  r_.pulse->exclude(std::move(excluded), /*are_silent=*/facts.replication.copies > 1);
  if (!r_.controller) return;
  r_.controller->set_judged(std::move(judged));
  r_.controller->set_overdue(std::move(overdue));
  r_.controller->set_avoiding_lead(std::move(avoiding_lead));
  r_.controller->set_unable_to_invoke(std::move(unable_to_invoke));
}

void HealthWatch::log_changes(const cluster::NodeVerdicts& verdicts) {
  io::Trace& trace = r_.world.trace;
  for (const auto& [id, verdict] : verdicts) {
    const auto found = verdicts_.find(id);
    const cluster::NodeVerdict before =
        found == verdicts_.end() ? cluster::NodeVerdict() : found->second;
    const membership::NodeEntry* const node = r_.state->nodes().find(id);
    if (node == nullptr) continue;
    if (verdict.defect &&
        (verdict.defect != before.defect || verdict.is_excluded != before.is_excluded)) {
      trace.event(io::Level::warn, "node.sick",
                  {{"node", id.raw()},
                   {"name", node->name},
                   {"defect", cluster::name_of(*verdict.defect)},
                   {"why", cluster::describe(verdict)},
                   {"excluded", verdict.is_excluded}});
    }
    // Gossip logs the return of another node that it has missed. It logs neither a quick restart,
    // nor the end of this node's isolation.
    const membership::FailureDetector& detector = r_.pulse->detector();
    const bool is_self = id == r_.layout.node;
    if (verdict.defect) {
      logged_as_sick_.insert(id);
    } else if (!is_self && detector.health(id) != membership::Health::alive) {
      logged_as_sick_.erase(id);
    } else if ((is_self || detector.is_usable(id)) && logged_as_sick_.erase(id) > 0) {
      trace.event(io::Level::info, "node.recovered", {{"node", id.raw()}, {"name", node->name}});
    }
    if (verdict.is_overdue && !before.is_overdue && node->has(membership::NodeRole::worker))
      trace.event(io::Level::warn, "node.overdue", {{"node", id.raw()}, {"name", node->name}});
  }
}

ops::SickNodes sick_nodes(const Shard::Rooms& shard) {
  ops::SickNodes sick;
  if (!shard.health_watch) return sick;
  for (const auto& [node, verdict] : shard.health_watch->verdicts()) {
    if (verdict.defect)
      sick[node] = {.defect = cluster::name_of(*verdict.defect), .why = cluster::describe(verdict)};
  }
  return sick;
}

}  // namespace perdure::node
