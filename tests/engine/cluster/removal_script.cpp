// Drives the decisions of removal.h from text.
//
//   node n=2 active|draining|gone
//   progress n=1 [checkpoint=7] [trimmed=5] [inherited=8] [fallback=4]
//                                                what a replica answers; others do not answer
//   replicas before=1,2,3 after=1,2 leader=1 [copies=3]
//                                                whether that change of placement may be made
//   place [replicas=1,2]                         the placement of the only partition
//   loglet nodes=1,2 copies=2                    appends a loglet to its chain
//   seal | trim                                  seals the last loglet; drops the first
//   remove n=2                                   whether that node may be removed
#include "engine/cluster/removal.h"

#include <algorithm>
#include <map>
#include <string>

#include "tests/engine/cluster/script_values.h"
#include "tests/support/script_fields.h"

namespace perdure::cluster {
namespace {

class Driver {
 public:
  std::string operator()(const tests::Command& c) {
    const NodeId node(tests::number(c, "n"));
    if (c.verb == "replicas") return change(c);
    if (c.verb == "remove")
      return tests::yes_or_no(check_drained(node, nodes_, plan_, {chain_}).has_value());
    if (c.verb == "node") {
      tests::set_node(nodes_, c);
    } else if (c.verb == "progress") {
      progress_[node] = tests::progress_of(c);
    } else if (c.verb == "place") {
      plan_.lines = {{.replicas = tests::numbers<NodeId>(c, "replicas")}};
    } else if (c.verb == "loglet") {
      chain_.loglets.push_back(tests::loglet_of(c));
      chain_.sealed_tail = Lsn(0);
    } else if (c.verb == "seal") {
      chain_.sealed_tail = Lsn(1);
    } else if (c.verb == "trim") {
      chain_.loglets.erase(chain_.loglets.begin());
    } else {
      return "unknown command\n";
    }
    return "";
  }

 private:
  std::string change(const tests::Command& c) const {
    const PlanLine before{.replicas = tests::numbers<NodeId>(c, "before")};
    const PlanLine after{.replicas = tests::numbers<NodeId>(c, "after")};
    if (!removes_live_replica(before, after, nodes_)) return "removes no data\n";
    Reports staying, leaving;
    for (const NodeId node : after.replicas) staying.push_back(report_of(node));
    for (const NodeId node : before.replicas) {
      if (std::ranges::count(after.replicas, node) == 0) leaving.push_back(report_of(node));
    }
    return tests::yes_or_no(may_remove_replicas(progress_.at(NodeId(tests::number(c, "leader"))),
                                                staying, leaving, tests::number(c, "copies")));
  }

  std::optional<ReplicaProgress> report_of(NodeId node) const {
    const auto found = progress_.find(node);
    return found == progress_.end() ? std::nullopt : std::optional(found->second);
  }

  membership::Nodes nodes_;
  std::map<NodeId, ReplicaProgress> progress_;
  Plan plan_;
  log::Chain chain_;
};

}  // namespace
}  // namespace perdure::cluster

int main(int argc, char** argv) {
  return tests::script_main(argc, argv, perdure::cluster::Driver());
}
