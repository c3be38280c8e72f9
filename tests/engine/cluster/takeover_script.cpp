// Drives the decisions of takeover.h from text, for one partition.
//
//   progress n=1 [applied=9] [checkpoint=7] [leads]      what a replica answers
//   silent n=1                                           it no longer answers
//   failover replicas=1,2,3 leader=1 usable=2,3 [frozen] prints who is asked and who may lead
//   handover from=1 to=2                                 whether n2 may take over from n1
#include "engine/cluster/takeover.h"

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
    if (c.verb == "failover") return failover(c);
    if (c.verb == "handover") {
      return tests::yes_or_no(may_take_over(progress_[NodeId(tests::number(c, "from"))],
                                            progress_[NodeId(tests::number(c, "to"))]));
    }
    if (c.verb == "progress") {
      progress_[node] = tests::progress_of(c);
    } else if (c.verb == "silent") {
      progress_.erase(node);
    } else {
      return "unknown command\n";
    }
    return "";
  }

 private:
  std::string failover(const tests::Command& c) {
    const PlanLine line{.replicas = tests::numbers<NodeId>(c, "replicas"),
                        .leader = NodeId(tests::number(c, "leader")),
                        .frozen = tests::has_word(c, "frozen")};
    std::vector<PlacedNode> nodes;
    for (const NodeId node : tests::numbers<NodeId>(c, "usable")) nodes.push_back({.id = node});
    for (const NodeId node : tests::numbers<NodeId>(c, "draining"))
      nodes.push_back({.id = node, .use = NodeUse::draining});
    Failover failover({.lines = {line}}, nodes);
    std::string text = "asks";
    for (const auto& [node, partitions] : failover.to_ask()) {
      text += " n" + std::to_string(node.raw());
      if (const auto progress = progress_[node]) failover.report(partitions.at(0), node, *progress);
    }
    if (failover.to_ask().empty()) text += " no replica";
    const Heirs candidates = failover.candidates();
    if (candidates.empty()) return text + "\nno failover\n";
    text += "\ncandidates";
    for (const NodeId node : candidates.at(line.partition))
      text += " n" + std::to_string(node.raw());
    return text + "\n";
  }

  std::map<NodeId, std::optional<ReplicaProgress>> progress_;
};

}  // namespace
}  // namespace perdure::cluster

int main(int argc, char** argv) {
  return tests::script_main(argc, argv, perdure::cluster::Driver());
}
