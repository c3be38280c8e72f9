#include "engine/cluster/controller.h"

#include <algorithm>
#include <set>

#include "engine/base/check.h"
#include "engine/base/probe.h"
#include "engine/cluster/capacity.h"
#include "engine/cluster/removal.h"
#include "engine/cluster/takeover.h"
#include "engine/io/clock.h"
#include "engine/io/trace.h"
#include "engine/metadata/metadata_update.h"

namespace perdure::cluster {
namespace {

constexpr Duration step_patience = std::chrono::seconds(5);
constexpr Duration look_around_pause = std::chrono::seconds(1);  // while there are several nodes
constexpr Duration step_pause = std::chrono::milliseconds(500);  // between two changes

constexpr Duration report_patience = std::chrono::seconds(1);

const PlanLine& line_of(const Plan& plan, PartitionId partition) {
  return *std::ranges::find(plan.lines, partition, &PlanLine::partition);
}

void check_change(const Plan& before, const Plan& after, const membership::Nodes& nodes) {
  CHECK(before.lines.size() <= after.lines.size());
  for (std::size_t index = 0; index < before.lines.size(); ++index) {
    const PlanLine &was = before.lines[index], &line = after.lines[index];
    if (line == was) continue;
    CHECK(line.partition == was.partition);
    CHECK(line.frozen == was.frozen);
    IMPLIES(line.leader, std::ranges::count(line.replicas, *line.leader) == 1);
    // The leader vouches for the replicas that stay, so it does not change as one leaves.
    IMPLIES(was.leader && removes_live_replica(was, line, nodes), line.leader == was.leader);
  }
}

}  // namespace

Controller::Controller(io::World& world, metadata::RaftMetadata& metadata,
                       const ClusterState& state, const membership::Pulse& pulse,
                       const Layout& layout, rpc::Rpc& rpc)
    : world_(world),
      metadata_(metadata),
      state_(state),
      pulse_(pulse),
      layout_(layout),
      rpc_(rpc),
      changed_(world.fibers),
      group_(world.fibers) {}

void Controller::start() {
  group_.start("controller", [this] { run(); });
}

void Controller::stop() { group_.stop(); }

void Controller::set_overdue(std::set<NodeId> nodes) {
  if (nodes == overdue_) return;
  overdue_ = std::move(nodes);
  look();
}

void Controller::run() {
  while (true) {
    if (metadata_.leads() && pulse_.is_excluded(layout_.node)) hand_over_group();
    const bool led = metadata_.leads();
    const std::set<NodeId> alive = pulse_.opinion().alive;
    bool more = false;
    if (led) {
      const Result<bool> improved = improve_plan();
      const Result<void> tended = tend_group();
      const Result<void> raised = tend_features();
      for (const Error* why :
           {improved ? nullptr : &improved.error(), tended ? nullptr : &tended.error(),
            raised ? nullptr : &raised.error()}) {
        if (why == nullptr) continue;
        if (why->code == Code::cancelled) return;
        world_.trace.event(io::Level::info, "node.controller.delayed", {{"why", why->detail}});
      }
      more = !improved || *improved || !tended || !raised;
    }
    // What follows from the last step shows a moment later.  A failover cannot wait for that, also
    // when the node failed during the step.
    const auto may_need_failover = [&] {
      return metadata_.leads() != led || !std::ranges::includes(pulse_.opinion().alive, alive);
    };
    Instant next = world_.clock.steady() + (more ? step_pause : look_around_pause);
    if (!more && state_.is_alone() && metadata_.leads()) next = io::never;
    while (!may_need_failover()) {
      const Result<void> waited = changed_.wait(next);
      if (!waited && waited.error().code == Code::cancelled) return;
      if (!waited || !more) break;
    }
  }
}

Result<bool> Controller::improve_plan() {
  const Instant deadline = world_.clock.steady() + step_patience;
  TRY(nodes_found, metadata_.get(membership::nodes_key, deadline));
  TRY(plan_found, metadata_.get(plan_key, deadline));
  TRY(nodes, wire::decode<membership::Nodes>(nodes_found.value));
  TRY(plan, wire::decode<Plan>(plan_found.value));
  Plan next = plan;
  for (std::uint64_t p = next.lines.size(); p < layout_.partitions; ++p) {
    next.lines.push_back({.partition = PartitionId(p)});
  }
  const std::vector<PlacedNode> placed = placed_nodes(nodes);
  const log::Replication wanted = state_.replication();
  next.lines =
      place(placed, {.copies = wanted.copies, .zones = wanted.zones, .regions = wanted.regions},
            std::move(next.lines), heirs_in(plan, placed));
  const Plan wished = next;
  const auto caught_up = [&](PartitionId partition, NodeId candidate, NodeId leader) {
    if (candidate != leader) return has_caught_up(partition, candidate, leader);
    return is_leading(progress_of(partition, leader)) &&
           may_let_go(line_of(plan, partition), line_of(wished, partition), nodes);
  };
  next = doable(plan, std::move(next), caught_up);
  const bool is_waiting = postpone_handovers(plan, next, placed);
  if (next == plan) return is_waiting;
  check_change(plan, next, nodes);
  metadata::Proposal proposal = metadata::new_proposal(world_);
  proposal.writes.push_back(
      {.key = std::string(plan_key), .expected = plan_found.version, .value = wire::encode(next)});
  TRY_VOID(metadata_.compare_and_set(std::move(proposal), deadline));
  for (const PlanLine& line : next.lines) {
    world_.trace.event(io::Level::debug, "node.plan.line",
                       {{"partition", line.partition.raw()},
                        {"leader", line.leader ? line.leader->raw() : 0},
                        {"replicas", line.replicas.size()}});
  }
  world_.trace.event(io::Level::info, "node.plan.changed", {{"version", plan_found.version + 1}});
  return true;
}

// Whether `nodes` shows the node's health. The verdict on a node that returns follows its gossip by
// a moment, and may have come while the controller waited for responses.
bool Controller::is_verdict_current(NodeId node, const std::vector<PlacedNode>& nodes) const {
  const auto placed = std::ranges::find(nodes, node, &PlacedNode::id);
  return placed != nodes.end() && judged_.contains(node) &&
         placed->is_sick == pulse_.is_excluded(node) &&
         placed->avoids_leading == avoiding_lead_.contains(node);
}

// Takes back each change of a working leader whose steps still run, or whose successor may be sick,
// and all of them if another partition needs a failover, which cannot wait for the responses.
// Returns whether there was one.
bool Controller::postpone_handovers(const Plan& before, Plan& next,
                                    const std::vector<PlacedNode>& nodes) {
  const auto is_working = [&](NodeId node) {
    const auto placed = std::ranges::find(nodes, node, &PlacedNode::id);
    return placed != nodes.end() && placed->use != NodeUse::gone && !placed->is_sick &&
           !placed->is_disk_full && pulse_.detector().health(node) == membership::Health::alive;
  };
  std::vector<std::size_t> planned;
  bool has_failover = false;
  for (std::size_t index = 0; index < before.lines.size(); ++index) {
    const std::optional<NodeId> leader = before.lines[index].leader;
    if (leader == next.lines[index].leader) continue;
    if (leader && is_working(*leader)) {
      planned.push_back(index);
    } else {
      has_failover = true;
    }
  }
  bool is_any_postponed = false;
  const Instant deadline = world_.clock.steady() + report_patience;
  io::Group asking(world_.fibers);
  for (const std::size_t index : planned) {
    asking.start("controller.handover", [&, index] {
      const PlanLine& line = before.lines[index];
      const auto leader = state_.shard_of(*line.leader, line.partition);
      const std::optional<NodeId> successor = next.lines[index].leader;
      const bool awaits_verdict = successor && !is_verdict_current(*successor, nodes);
      PROBE_IF(awaits_verdict, "cluster.handover_awaits_verdict");
      if (!has_failover && !awaits_verdict &&
          (!leader || ask_to_hand_over(rpc_, *leader, line.partition, deadline)))
        return;
      next.lines[index].leader = line.leader;  // doable() has kept its replica.
      is_any_postponed = true;
    });
  }
  asking.join();
  return is_any_postponed;
}

// Asks all nodes at the same time, because these partitions have no leader meanwhile.
Heirs Controller::heirs_in(const Plan& plan, const std::vector<PlacedNode>& nodes) {
  const Instant deadline = world_.clock.steady() + report_patience;
  Failover failover(plan, nodes);
  io::Group asking(world_.fibers);
  for (const auto& request : failover.to_ask()) {
    asking.start("controller.asks", [this, &request, &failover, deadline] {
      const auto& [node, partitions] = request;
      for (const PartitionId partition : partitions) {
        if (world_.clock.steady() >= deadline) return;
        const auto to = state_.shard_of(node, partition);
        if (!to || rpc_.is_silent(node)) continue;
        const Result<ReplicaProgress> there = ask_progress(rpc_, *to, partition, deadline);
        if (there) failover.report(partition, node, *there);
      }
    });
  }
  asking.join();
  return failover.candidates();
}

bool Controller::has_caught_up(PartitionId partition, NodeId candidate, NodeId leader) {
  const membership::Health health = pulse_.detector().health(leader);
  // This node has just started, and the leader's gossip may still be on its way.
  if (health == membership::Health::unknown && is_leading(progress_of(partition, leader))) {
    PROBE("cluster.unheard_leader_kept");
    return false;
  }
  const bool is_alive = health == membership::Health::alive;
  const auto ahead = is_alive ? progress_of(partition, leader) : std::nullopt;
  const auto behind = is_leading(ahead) ? progress_of(partition, candidate) : std::nullopt;
  return may_take_over(ahead, behind);
}

bool Controller::may_let_go(const PlanLine& before, const PlanLine& after,
                            const membership::Nodes& nodes) {
  if (!removes_live_replica(before, after, nodes)) return true;
  CHECK(after.leader);
  const std::optional<ReplicaProgress> leader = progress_of(after.partition, *after.leader);
  if (!leader) return false;
  Reports staying, leaving;
  for (const NodeId node : after.replicas) staying.push_back(progress_of(after.partition, node));
  for (const NodeId node : before.replicas) {
    if (std::ranges::count(after.replicas, node) > 0) continue;
    leaving.push_back(progress_of(after.partition, node));
  }
  if (may_remove_replicas(*leader, staying, leaving, state_.replication().copies)) return true;
  // Otherwise the move would wait for the next periodic checkpoints.
  const Lsn needed = checkpoint_needed(*leader, staying, leaving);
  const auto leader_shard = state_.shard_of(*after.leader, after.partition);
  if (leader_shard && !has_fallback(staying, needed)) {
    PROBE("cluster.move_waits_for_fallback");
    (void)ask_progress(rpc_, *leader_shard,
                       {.partition = after.partition, .fallback_wanted = needed},
                       world_.clock.steady() + report_patience);
  }
  for (std::size_t i = 0; i < staying.size(); ++i) {
    if (staying[i] && staying[i]->laid_down < needed) {
      progress_of(after.partition, after.replicas[i], needed);
    }
  }
  return false;
}

std::optional<ReplicaProgress> Controller::progress_of(PartitionId partition, NodeId node,
                                                       Lsn checkpoint_wanted) {
  const auto to = state_.shard_of(node, partition);
  if (!to || rpc_.is_silent(node)) return std::nullopt;
  const Result<ReplicaProgress> progress = ask_progress(
      rpc_, *to, partition, world_.clock.steady() + report_patience, checkpoint_wanted);
  if (!progress) return std::nullopt;
  return *progress;
}

std::vector<PlacedNode> Controller::placed_nodes(const membership::Nodes& nodes) const {
  std::map<NodeId, membership::DiskReport> disks;
  for (const membership::NodeEntry& node : nodes.nodes) {
    if (const auto disk = pulse_.detector().disk_of(node.id)) disks.emplace(node.id, *disk);
  }
  const std::map<NodeId, std::int64_t> fitting = replicas_that_fit(disks, !overdue_.empty());
  const std::set<NodeId> alive = pulse_.opinion().alive;
  std::vector<PlacedNode> placed;
  for (const membership::NodeEntry& node : nodes.nodes) {
    if (!node.has(membership::NodeRole::worker)) continue;
    NodeUse use = NodeUse::away;
    switch (node.state) {
      case membership::NodeState::gone: use = NodeUse::gone; break;
      case membership::NodeState::draining: use = NodeUse::draining; break;
      case membership::NodeState::joining: break;
      case membership::NodeState::active:
        if (overdue_.contains(node.id)) use = NodeUse::overdue;
        if (alive.contains(node.id)) use = NodeUse::usable;
    }
    placed.push_back({.id = node.id,
                      .zone = node.zone,
                      .region = node.region,
                      .use = use,
                      .is_sick = pulse_.is_excluded(node.id),
                      .avoids_leading = avoiding_lead_.contains(node.id),
                      .cannot_invoke = unable_to_invoke_.contains(node.id)});
    if (const auto disk = disks.find(node.id); disk != disks.end()) {
      placed.back().is_disk_full = disk->second.level >= DiskLevel::full;
      placed.back().replicas_that_fit = fitting.at(node.id);
    }
  }
  return placed;
}

// A sick node may still send heartbeats, so Raft alone would keep it as the leader.
void Controller::hand_over_group() {
  const raft::Raft& raft = metadata_.raft();
  std::vector<NodeId> candidates = raft.configuration().voters;
  std::erase_if(candidates, [this](NodeId node) { return !state_.is_usable(node); });
  if (candidates.empty()) return;
  PROBE("cluster.sick_metadata_leader");
  const NodeId successor =
      std::ranges::max(candidates, {}, [&raft](NodeId node) { return raft.match_of(node); });
  (void)metadata_.act(metadata::GroupAct::transfer, successor,
                      world_.clock.steady() + report_patience);
}

// One change at a time, as Raft's membership wants it (Raft, dissertation, 4.1).
Result<void> Controller::tend_group() {
  const raft::Configuration& members = metadata_.raft().configuration();
  for (const membership::NodeEntry& node : state_.nodes().nodes) {
    if (node.state != membership::NodeState::gone || !members.is_member(node.id)) continue;
    return metadata_.act(metadata::GroupAct::remove, node.id,
                         world_.clock.steady() + step_patience);
  }
  return {};
}

// A rolling upgrade is over when the last node has started with the new build.
Result<void> Controller::tend_features() {
  const membership::Nodes& now = state_.nodes();
  if (membership::with_features_of_all(now).features == now.features) return {};
  TRY(nodes, metadata::update<membership::Nodes>(
                 world_, metadata_, membership::nodes_key, world_.clock.steady() + step_patience,
                 [](membership::Nodes nodes) -> Result<membership::Nodes> {
                   return membership::with_features_of_all(std::move(nodes));
                 }));
  world_.trace.event(io::Level::info, "node.features.in_use", {{"features", nodes.features}});
  return {};
}

}  // namespace perdure::cluster
