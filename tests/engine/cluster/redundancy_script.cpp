// Drives the decisions of redundancy.h from text, for one partition.
//
//   cluster nodes=3 copies=2 [gone=3] [down=2] [voters=1,2]   by default, all that are left vote
//   placement replicas=1,2 [leader=1] [frozen]                begins a new chain
//   loglet base=1 nodes=1,2,3 copies=2                        seals the one before
//   digest n=1 loglet=1 [trimmed=4] [first=5 last=9]          loglets are numbered from 1
//   replica n=1 [checkpoint=7] [trimmed=5] [leads]
//   dispensable n=3
//   vote n=3 voters=1,2,3 present=1,2                         is its vote dispensable?
//   risks [unresponsive=2] [full]
#include "engine/cluster/redundancy.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include "tests/engine/cluster/script_values.h"

namespace perdure::cluster {
namespace {

std::string verdict(const Result<void>& checked) {
  return checked ? "yes\n" : "no: " + checked.error().detail + "\n";
}

class RedundancyDriver {
 public:
  std::string operator()(const tests::Command& c) {
    const NodeId node(tests::number(c, "n"));
    if (c.verb == "risks") return risks(c);
    if (c.verb == "dispensable") return verdict(check_dispensable(node, copies_));
    if (c.verb == "vote") {
      const std::vector<NodeId> present = tests::numbers<NodeId>(c, "present");
      return verdict(check_vote_dispensable(node, tests::numbers<NodeId>(c, "voters"),
                                            {present.begin(), present.end()}));
    }
    if (c.verb == "cluster") {
      create(c);
    } else if (c.verb == "placement") {
      copies_ = {.placement = {.replicas = tests::numbers<NodeId>(c, "replicas"),
                               .leader = NodeId(tests::number(c, "leader")),
                               .frozen = tests::has_word(c, "frozen")}};
    } else if (c.verb == "loglet") {
      copies_.chain.loglets.push_back(tests::loglet_of(c));
      copies_.chain.loglets.back().id = LogletId(copies_.chain.loglets.size());
    } else if (c.verb == "digest") {
      add_digest(node, c);
    } else if (c.verb == "replica") {
      copies_.replicas[node] = tests::progress_of(c);
    } else {
      return "unknown command\n";
    }
    return "";
  }

 private:
  void create(const tests::Command& c) {
    const auto is_listed = [&c](const std::string& field, NodeId node) {
      return std::ranges::count(tests::numbers<NodeId>(c, field), node) > 0;
    };
    nodes_ = {};
    usable_.clear();
    voters_ = tests::numbers<NodeId>(c, "voters");
    replication_.copies = static_cast<std::uint32_t>(tests::number(c, "copies"));
    for (std::uint64_t number = 1; number <= tests::number(c, "nodes"); ++number) {
      const NodeId id(number);
      const bool is_gone = is_listed("gone", id);
      nodes_.nodes.push_back(
          {.id = id,
           .name = std::to_string(number),
           .state = is_gone ? membership::NodeState::gone : membership::NodeState::active});
      if (!is_gone && !is_listed("down", id)) usable_.insert(id);
      if (!is_gone && !c.fields.contains("voters")) voters_.push_back(id);
    }
  }

  void add_digest(NodeId node, const tests::Command& c) {
    log::Digest digest{.node = node, .trim_point = Offset(tests::number(c, "trimmed"))};
    if (c.fields.contains("first"))
      digest.held = IntervalSet::from({{tests::number(c, "first"), tests::number(c, "last")}});
    copies_.digests[LogletId(tests::number(c, "loglet"))].push_back(std::move(digest));
  }

  std::string risks(const tests::Command& c) const {
    constexpr std::array kinds = {"configuration", "node down", "restoring", "no spare"};
    const std::vector<NodeId> unresponsive = tests::numbers<NodeId>(c, "unresponsive");
    std::string text;
    for (const Risk& risk :
         risks_of_next_loss({.nodes = nodes_,
                             .replication = replication_,
                             .usable = usable_,
                             .voters = voters_,
                             .partitions = {copies_},
                             .unresponsive = {unresponsive.begin(), unresponsive.end()},
                             .has_full_disks = tests::has_word(c, "full")})) {
      text.append(kinds.at(std::to_underlying(risk.kind))).append(": " + risk.why + "\n");
    }
    if (text.empty()) return "safe\n";
    return text + "checkpoint " + std::to_string(checkpoint_for_redundancy(copies_, nodes_).raw()) +
           "\n";
  }

  membership::Nodes nodes_;
  log::Replication replication_;
  std::set<NodeId> usable_;
  std::vector<NodeId> voters_;
  PartitionCopies copies_;
};

}  // namespace
}  // namespace perdure::cluster

int main(int argc, char** argv) {
  return tests::script_main(argc, argv, perdure::cluster::RedundancyDriver());
}
