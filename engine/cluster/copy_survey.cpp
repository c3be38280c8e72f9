#include "engine/cluster/copy_survey.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "engine/base/knob.h"
#include "engine/io/fibers.h"
#include "engine/log/reach.h"
#include "engine/metadata/metadata_chains.h"

namespace perdure::cluster {
namespace {

constexpr Duration survey_store_timeout = std::chrono::seconds(2);
constexpr Duration survey_node_timeout = std::chrono::seconds(1);
constexpr std::uint64_t digest_offsets = 1 << 19;  // A log server refuses twice as many.

class CopySurvey {
 public:
  explicit CopySurvey(const SurveyNeeds& needs) : needs_(needs) {}

  Result<void> read_nodes() {
    TRY(stored, needs_.metadata.get(membership::nodes_key, after(survey_store_timeout)));
    TRY(decoded, wire::decode<membership::Nodes>(stored.value));
    nodes_ = std::move(decoded);
    return {};
  }
  const membership::Nodes& nodes() const { return nodes_; }
  bool may_respond(NodeId node) const {
    return !nodes_.was_removed(node) && !needs_.rpc.is_silent(node);
  }

  // Reads the placement and the chains, and calls `ask` for all partitions at the same time.
  Result<std::vector<PartitionCopies>> run(const std::function<void(PartitionCopies&)>& ask) {
    TRY(stored, needs_.metadata.get(plan_key, after(survey_store_timeout)));
    TRY(plan, wire::decode<Plan>(stored.value));
    std::vector<PartitionCopies> partitions;
    partitions.reserve(plan.lines.size());
    Result<void> outcome;
    io::Group asking(needs_.world.fibers);
    for (PlanLine& line : plan.lines) {
      PartitionCopies& copies = partitions.emplace_back(std::move(line));
      asking.start("cluster.survey", [this, &copies, &ask, &outcome] {
        if (Result<void> read = read_chain(copies); !read) outcome = std::move(read);
        if (outcome) ask(copies);
      });
    }
    asking.join();
    TRY_VOID(outcome);
    return partitions;
  }

  void ask_log_servers(PartitionCopies& copies, NodeId without) const {
    const log::Reach reach{.servers = &needs_.log_servers, .fibers = needs_.world.fibers};
    for (std::size_t index = 0; index < copies.chain.loglets.size(); ++index) {
      const log::Loglet& loglet = copies.chain.loglets[index];
      const Lsn tail = std::max(log::tail_of(copies.chain, index), loglet.base.next());
      const Offset last = Offset(0) + (tail - loglet.base);
      for (const log::Member& member : loglet.nodeset) {
        if (member.node == without || !may_respond(member.node)) continue;
        for (Offset first(1); first <= last;) {
          const Offset end =
              std::min(last, first + (knob("cluster.surveyed_offsets", digest_offsets, 16) - 1));
          auto reply = reach.digest(member.node, {.loglet = loglet.id, .first = first, .last = end},
                                    after(survey_node_timeout));
          if (!reply || reply->lost_data || reply->takes_no_more) break;
          first = std::max(end, reply->trim_point).next();
          copies.digests[loglet.id].push_back({.node = member.node,
                                               .trim_point = reply->trim_point,
                                               .held = std::move(reply->held)});
        }
      }
    }
  }

  // The leader first, so that its trim point is not later than the checkpoints of the others.
  void ask_replicas(PartitionCopies& copies, Lsn checkpoint_wanted, bool wants_trim) const {
    const PlanLine& placement = copies.placement;
    std::vector<NodeId> replicas = placement.replicas;
    std::ranges::stable_partition(replicas, [&](NodeId node) { return node == placement.leader; });
    copies.replicas.clear();
    for (const NodeId node : replicas) {
      const auto shard = needs_.state.shard_of(node, placement.partition);
      if (!shard || !may_respond(node)) continue;
      const Result<ReplicaProgress> progress = ask_progress(needs_.rpc, *shard,
                                                            {.partition = placement.partition,
                                                             .checkpoint_wanted = checkpoint_wanted,
                                                             .wants_trim = wants_trim},
                                                            after(survey_node_timeout));
      if (progress) copies.replicas[node] = *progress;
    }
  }

  // Gossip still shows a node that has just failed. Shard 0 of every release responds to a hello.
  std::set<NodeId> find_unresponsive(std::set<NodeId> nodes) const {
    io::Group asking(needs_.world.fibers);
    for (const NodeId node : std::vector(nodes.begin(), nodes.end())) {
      asking.start("cluster.survey", [this, node, &nodes] {
        if (needs_.rpc.ask({.node = node, .shard = 0}, rpc::Verb::hello, {},
                           after(survey_node_timeout)))
          nodes.erase(node);
      });
    }
    asking.join();
    return nodes;
  }

 private:
  Instant after(Duration timeout) const { return needs_.world.fibers.now() + timeout; }

  Result<void> read_chain(PartitionCopies& copies) const {
    TRY(stored, needs_.metadata.get(metadata::chain_key(copies.placement.partition),
                                    after(survey_store_timeout)));
    TRY(versioned, metadata::chain_of(stored));
    copies.chain = std::move(versioned.chain);
    return {};
  }

  const SurveyNeeds& needs_;
  membership::Nodes nodes_;
};

}  // namespace

Result<void> survey_dispensable(const SurveyNeeds& needs, NodeId node,
                                const std::vector<NodeId>& voters) {
  CopySurvey survey(needs);
  TRY_VOID(survey.read_nodes());
  TRY(partitions, survey.run([&](PartitionCopies& copies) {
    survey.ask_log_servers(copies, node);
    survey.ask_replicas(copies, trim_point_of(copies), /*wants_trim=*/false);
  }));
  for (const PartitionCopies& copies : partitions) TRY_VOID(check_dispensable(node, copies));
  std::set<NodeId> present;
  for (const NodeId voter : voters) {
    if (survey.may_respond(voter)) present.insert(voter);
  }
  for (const NodeId voter : survey.find_unresponsive(present)) present.erase(voter);
  return check_vote_dispensable(node, voters, present);
}

Result<bool> survey_is_listed(const SurveyNeeds& needs, NodeId node) {
  TRY(partitions, CopySurvey(needs).run([](PartitionCopies&) {}));
  const auto is_in_nodeset = [node](const log::Loglet& loglet) {
    return std::ranges::count(loglet.nodeset, node, &log::Member::node) > 0;
  };
  return std::ranges::any_of(partitions, [&](const PartitionCopies& copies) {
    return std::ranges::count(copies.placement.replicas, node) > 0 ||
           std::ranges::any_of(copies.chain.loglets, is_in_nodeset);
  });
}

Result<std::vector<Risk>> survey_risks(const SurveyNeeds& needs,
                                       std::optional<std::vector<NodeId>> voters) {
  CopySurvey survey(needs);
  TRY_VOID(survey.read_nodes());
  TRY(partitions, survey.run([&](PartitionCopies& copies) {
    survey.ask_replicas(copies, Lsn(0), /*wants_trim=*/false);
    const Lsn wanted = checkpoint_for_redundancy(copies, survey.nodes());
    if (wanted > Lsn(0)) survey.ask_replicas(copies, wanted, /*wants_trim=*/true);
  }));
  RedundancyFacts facts{.nodes = survey.nodes(),
                        .replication = needs.state.replication(),
                        .voters = std::move(voters),
                        .partitions = std::move(partitions),
                        .has_full_disks = needs.state.has_full_disks()};
  for (const membership::NodeEntry& node : facts.nodes.nodes) {
    if (needs.state.is_usable(node.id)) facts.usable.insert(node.id);
  }
  std::set<NodeId> members = facts.usable;
  std::erase_if(members, [&facts](NodeId node) {
    return facts.nodes.was_removed(node) || facts.nodes.find(node)->is_stateless();
  });
  facts.unresponsive = survey.find_unresponsive(std::move(members));
  return risks_of_next_loss(facts);
}

}  // namespace perdure::cluster
