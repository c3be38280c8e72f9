#include "engine/cluster/voting.h"

#include "engine/io/clock.h"
#include "engine/metadata/metadata_client.h"

namespace perdure::cluster {
namespace {

constexpr Duration act_patience = std::chrono::seconds(10);
constexpr Duration act_pause = std::chrono::milliseconds(100);

}  // namespace

std::vector<NodeId> members_of(const membership::Nodes& nodes, NodeId without) {
  std::vector<NodeId> members;
  for (const membership::NodeEntry& node : nodes.nodes) {
    const bool is_one =
        node.has(membership::NodeRole::metadata) && node.state != membership::NodeState::gone;
    if (is_one && node.id != without) members.push_back(node.id);
  }
  return members;
}

std::vector<std::uint64_t> member_numbers(const membership::Nodes& nodes) {
  std::vector<std::uint64_t> numbers;
  for (const NodeId node : members_of(nodes, NodeId(0))) numbers.push_back(node.raw());
  return numbers;
}

void ask_to_be_a_member(const VoterNeeds& r) {
  metadata::MetadataClient client(r.world.fibers, r.members,
                                  [&r] { return members_of(r.nodes(), r.self); });
  while (!r.is_voter()) {
    const Instant now = r.world.clock.steady();
    const Result<void> added = client.act(metadata::GroupAct::add, r.self, now + act_patience);
    const bool is_removed = !added && added.error().code == Code::fenced;
    if (is_removed && r.removed) r.removed();
    if (is_removed || (!added && added.error().code == Code::cancelled)) return;
    if (!r.world.fibers.sleep_until(r.world.clock.steady() + act_pause)) return;
  }
}

}  // namespace perdure::cluster
