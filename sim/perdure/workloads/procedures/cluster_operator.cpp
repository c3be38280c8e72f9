#include "sim/perdure/workloads/procedures/cluster_operator.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "engine/io/fibers.h"
#include "engine/io/random.h"
#include "sim/framework/world/guests.h"
#include "sim/perdure/check/removed_copies.h"
#include "sim/perdure/cluster/shard_view.h"
#include "sim/perdure/workloads/requests.h"

namespace perdure::sim {
namespace {

using membership::NodeState;

constexpr Duration poll_interval = std::chrono::milliseconds(150);
constexpr Duration request_timeout = std::chrono::seconds(2);

std::string path_of(NodeId node, std::string_view state) {
  return fmt::format("nodes/{}/{}", node.raw(), state);
}

}  // namespace

ClusterOperator::ClusterOperator(Experiment& experiment, std::vector<Host*> nodes,
                                 log::Replication replication,
                                 std::function<bool(const Host&)> is_usable)
    : universe_(experiment.universe()),
      nodes_(std::move(nodes)),
      replication_(replication),
      is_usable_(std::move(is_usable)) {}

void ClusterOperator::begin(Change change, const std::string& node, Duration timeout) {
  tell(change == Change::drain    ? "drain " + node
       : change == Change::remove ? "drain and remove " + node
                                  : "raise the replication");
  wanted_.push_back({change, id_of(node), universe_.loop.now() + nanos(timeout)});
  start();
}

void ClusterOperator::send_once(std::string path) {
  tell("POST /cluster/" + path);
  single_requests_.push_back({.path = std::move(path)});
  start();
}

void ClusterOperator::move_leaders_to(const std::string& node) {
  const cluster::ClusterState* const state = latest_cluster_state(nodes_);
  const NodeId id = id_of(node);
  if (state == nullptr) return;
  for (const cluster::PlanLine& line : state->plan().lines) {
    if (line.leader != id && std::ranges::count(line.replicas, id) > 0)
      send_once(fmt::format("partitions/{}/leader/{}", line.partition.raw(), id.raw()));
  }
}

void ClusterOperator::activate(const std::string& node) {
  send_once(path_of(id_of(node), "active"));
}

void ClusterOperator::give_up(const std::string& node) {
  tell("give up on the change of " + node);
  std::erase_if(wanted_, [id = id_of(node)](const Wanted& each) { return each.node == id; });
  activate(node);
}

std::string ClusterOperator::missing() const {
  const cluster::ClusterState* const state = latest_cluster_state(nodes_);
  const std::vector<Request> requests = state ? next_requests(*state) : std::vector<Request>();
  if (wanted_.empty() && requests.empty()) return "";
  const std::string what =
      !requests.empty() ? "the operator still sends /cluster/" + requests.front().path
      : wanted_.front().change == Change::raise_replication
          ? std::string("a partition lacks its additional replica")
          : fmt::format("the draining node N{} still has replicas", wanted_.front().node.raw());
  return last_refusal_.empty() ? what : what + " (last refusal: " + last_refusal_ + ")";
}

NodeId ClusterOperator::id_of(const std::string& node) const {
  const cluster::ClusterState* const state = latest_cluster_state(nodes_);
  if (state == nullptr) return {};
  for (const membership::NodeEntry& entry : state->nodes().nodes) {
    if (entry.name == node && entry.state != NodeState::gone) return entry.id;
  }
  return {};
}

void ClusterOperator::tell(const std::string& what) {
  universe_.recorder.tell_fault(Life(), "operator", "operator: " + what, 0);
}

void ClusterOperator::start() {
  if (host_ != nullptr) return;
  host_ = &universe_.add_host({.name = "operator", .helper = true});
  host_->start(on_shard_0([this](io::World& world) { run(world); }));
}

// The operator runs between the turns of the nodes, so it may read their state.
void ClusterOperator::run(io::World& world) {
  io::Group sending(world.fibers);
  do {
    const cluster::ClusterState* const state = latest_cluster_state(nodes_);
    if (state == nullptr) continue;
    std::erase_if(wanted_, [&](const Wanted& each) { return is_done(each, *state); });
    std::vector<Request> requests = next_requests(*state);
    std::ranges::move(std::exchange(single_requests_, {}), std::back_inserter(requests));
    for (const Request& request : requests) {
      if (!in_flight_.insert(request.path).second) continue;
      sending.start("operator", [&, request] { send(world, request); }, io::Stack::large);
    }
  } while (world.fibers.sleep_until(world.fibers.now() + poll_interval));
}

void ClusterOperator::send(io::World& world, const Request& request) {
  std::vector<Host*> usable;
  std::ranges::copy_if(nodes_, std::back_inserter(usable),
                       [this](Host* node) { return node->up() && is_usable_(*node); });
  if (!usable.empty()) {
    const Host& node = *usable[world.random.below("operator.node", usable.size())];
    const Result<Answered> response = ask(world,
                                          {.authority = node.name() + ":5122",
                                           .method = "POST",
                                           .target = "/cluster/" + request.path,
                                           .body = request.body},
                                          world.fibers.now() + request_timeout);
    if (response) last_refusal_ = response->status == 200 ? "" : response->body;
    std::erase(last_refusal_, '\n');
    if (response && response->status == 200 && request.path.ends_with("/gone")) {
      universe_.recorder.count("operator.removed_a_node", 1);
      universe_.loop.after(0, Life(), Kind::nemesis, 0,
                           [this] { check_removed_copies(universe_); });
    }
  }
  in_flight_.erase(request.path);
}

std::vector<ClusterOperator::Request> ClusterOperator::next_requests(
    const cluster::ClusterState& state) const {
  const auto wants = [this](Change change, NodeId node) {
    return std::ranges::any_of(wanted_, [&](const Wanted& each) {
      return each.change == change && (node == NodeId() || each.node == node);
    });
  };
  std::vector<Request> requests;
  for (const membership::NodeEntry& node : state.nodes().nodes) {
    const bool removes = wants(Change::remove, node.id);
    const bool drains = removes || wants(Change::drain, node.id);
    if (node.state == NodeState::active && drains)
      requests.push_back({path_of(node.id, "draining")});
    if (node.state != NodeState::draining) continue;
    if (removes || !drains) requests.push_back({path_of(node.id, removes ? "gone" : "active")});
  }
  log::Replication replication = replication_;
  if (wants(Change::raise_replication, NodeId())) ++replication.copies;
  if (state.replication() != replication)
    requests.push_back({"replication", log::to_text(replication)});
  return requests;
}

bool ClusterOperator::is_done(const Wanted& wanted, const cluster::ClusterState& state) const {
  if (universe_.loop.now() >= wanted.until) return true;
  const std::vector<cluster::PlanLine>& lines = state.plan().lines;
  if (wanted.change == Change::raise_replication) {
    return std::ranges::all_of(lines, [this](const cluster::PlanLine& line) {
      return line.replicas.size() > replication_.copies;
    });
  }
  const membership::NodeEntry* const node = state.nodes().find(wanted.node);
  if (node == nullptr || node->state == NodeState::gone) return true;
  return wanted.change == Change::drain &&
         std::ranges::none_of(lines, [&](const cluster::PlanLine& line) {
           return std::ranges::count(line.replicas, wanted.node) > 0;
         });
}

}  // namespace perdure::sim
