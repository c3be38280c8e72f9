// Drives the decisions of node_health.h from text. Times are in milliseconds.
//
//   cluster nodes=3 copies=2 [zones=2] [replace_after=60000] [stateless=4] [only_votes=1]
//                                          odd and even nodes are in two zones
//   report n=1 [stalled=3000] [typical=600] [slowest=900] [failing] [unreachable=2,3]
//          [lost=dp_a] [reached=dp_a] [flapping=3]
//   dead n=1 [stopped]                     until its next report
//   restart n=1                            raises its incarnation in the node list
//   seen                                   prints the nodes that this tracker has seen flapping
//   observe at=1000 [short_of_space]       prints the nodes that are sick or overdue
#include "engine/cluster/node_health.h"

#include <map>
#include <memory>
#include <set>
#include <string>

#include "tests/support/script_fields.h"

namespace perdure::cluster {
namespace {

using std::chrono::milliseconds;

class HealthDriver {
 public:
  std::string operator()(const tests::Command& c) {
    const NodeId node(tests::number(c, "n"));
    if (c.verb == "observe") return observe(c);
    if (c.verb == "seen") return seen();
    if (c.verb == "cluster") {
      create(c);
    } else if (c.verb == "dead") {
      alive_.erase(node);
      if (tests::has_word(c, "stopped")) stopping_.insert(node);
    } else if (c.verb == "restart") {
      membership::NodeLife& incarnation = nodes_.nodes.at(node.raw() - 1).life;
      incarnation = membership::NodeLife(incarnation.raw() + 1);
    } else if (c.verb == "report") {
      stopping_.erase(node);
      alive_[node] = {.stalled = milliseconds(tests::number(c, "stalled")),
                      .typical = milliseconds(tests::number(c, "typical")),
                      .slowest = milliseconds(tests::number(c, "slowest")),
                      .is_failing = tests::has_word(c, "failing"),
                      .unreachable = tests::numbers<NodeId>(c, "unreachable"),
                      .flapping = tests::numbers<NodeId>(c, "flapping")};
      if (c.fields.contains("lost")) alive_[node].lost_deployments = {c.fields.at("lost")};
      if (c.fields.contains("reached")) alive_[node].reached_deployments = {c.fields.at("reached")};
    } else {
      return "unknown command\n";
    }
    return "";
  }

 private:
  void create(const tests::Command& c) {
    nodes_ = {};
    alive_.clear();
    for (std::uint64_t id = 1; id <= tests::number(c, "nodes"); ++id) {
      nodes_.nodes.push_back({.id = NodeId(id),
                              .zone = id % 2 == 0 ? "even" : "odd",
                              .state = membership::NodeState::active});
      if (id == tests::number(c, "stateless"))
        nodes_.nodes.back().roles = static_cast<std::uint32_t>(membership::NodeRole::ingress);
      if (id == tests::number(c, "only_votes"))
        nodes_.nodes.back().roles = static_cast<std::uint32_t>(membership::NodeRole::metadata);
      alive_[NodeId(id)] = {};
    }
    replication_ = {.copies = static_cast<std::uint32_t>(tests::number(c, "copies")),
                    .zones = static_cast<std::uint32_t>(tests::number(c, "zones", 1))};
    tracker_ = std::make_shared<HealthTracker>(milliseconds(tests::number(c, "replace_after")));
  }

  std::string observe(const tests::Command& c) {
    const HealthFacts facts{.nodes = nodes_,
                            .replication = replication_,
                            .alive = alive_,
                            .is_log_short_of_space = tests::has_word(c, "short_of_space"),
                            .stopping = stopping_};
    std::string text;
    for (const auto& [node, verdict] :
         tracker_->observe(facts, Instant() + milliseconds(tests::number(c, "at")))) {
      if (!verdict.defect && !verdict.is_excluded && !verdict.is_overdue) continue;
      text.append("n").append(std::to_string(node.raw()));
      if (verdict.defect) text.append(" ").append(name_of(*verdict.defect));
      text.append(verdict.is_excluded ? " excluded" : "")
          .append(verdict.is_overdue ? " overdue\n" : "\n");
    }
    return text.empty() ? "healthy\n" : text;
  }

  std::string seen() const {
    std::string text;
    for (const NodeId node : tracker_->flapping_nodes())
      text.append("n").append(std::to_string(node.raw())).append("\n");
    return text.empty() ? "none\n" : text;
  }

  membership::Nodes nodes_;
  std::set<NodeId> stopping_;
  log::Replication replication_;
  std::map<NodeId, membership::HealthReport> alive_;
  std::shared_ptr<HealthTracker> tracker_;
};

}  // namespace
}  // namespace perdure::cluster

int main(int argc, char** argv) {
  return tests::script_main(argc, argv, perdure::cluster::HealthDriver());
}
