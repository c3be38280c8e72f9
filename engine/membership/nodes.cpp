#include "engine/membership/nodes.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "engine/base/check.h"

namespace perdure::membership {
namespace {

constexpr std::size_t nodes_max = 1024;
constexpr std::uint32_t shards_max = 1024;  // each is spoken to: a wrong number would take us down

bool leads_to(NodeState from, NodeState to) {
  switch (from) {
    case NodeState::joining: return to == NodeState::active || to == NodeState::gone;
    case NodeState::active: return to == NodeState::draining;
    case NodeState::draining: return to == NodeState::active || to == NodeState::gone;
    case NodeState::gone: return false;
  }
  return false;
}

NodeId next_id(const Nodes& nodes) {
  return nodes.nodes.empty() ? NodeId(1) : NodeId(nodes.nodes.back().id.raw() + 1);
}

// The last entry stays, because the next id follows from it.
void forget_a_stateless_node(Nodes& nodes) {
  const auto last = std::prev(nodes.nodes.end());
  const auto oldest = std::find_if(nodes.nodes.begin(), last, [](const NodeEntry& node) {
    return node.state == NodeState::gone && node.is_stateless();
  });
  if (oldest != last) nodes.nodes.erase(oldest);
}

Result<void> knows_what_is_in_use(const Nodes& nodes, const NodeEntry& process) {
  if (process.features >= nodes.features) return {};
  return fail(Code::invalid, "this cluster uses feature level " + std::to_string(nodes.features) +
                                 ", but this release supports only level " +
                                 std::to_string(process.features) +
                                 "; upgrade this node to the release that the others run");
}

// The rules of nodes.h, which every change must keep.
Nodes checked_change(const Nodes& before, Nodes after) {
  CHECK(after.features >= before.features);
  CHECK(next_id(after) >= next_id(before));
  for (const NodeEntry& was : before.nodes) {
    IMPLIES(was.state == NodeState::gone, after.was_removed(was.id));
    IMPLIES(was.state != NodeState::gone || !was.is_stateless(), after.find(was.id) != nullptr);
  }
  for (const NodeEntry& node : after.nodes) {
    const NodeEntry* const was = before.find(node.id);
    IMPLIES(was == nullptr, node.id == next_id(before) && node.state == NodeState::joining);
    IMPLIES(was != nullptr, node.storage == was->storage && node.life >= was->life);
    const bool has_started = was == nullptr || node.life > was->life;
    IMPLIES(has_started, after.find(node.name) == &node);
    IMPLIES(node.state != NodeState::gone && (has_started || after.features > before.features),
            node.features >= after.features);
  }
  return after;
}

}  // namespace

std::string_view name_of(NodeState state) {
  switch (state) {
    case NodeState::joining: return "joining";
    case NodeState::active: return "active";
    case NodeState::draining: return "draining";
    case NodeState::gone: return "gone";
  }
  return "?";
}

const NodeEntry* Nodes::find(NodeId id) const {
  const auto found = std::ranges::lower_bound(nodes, id, {}, &NodeEntry::id);
  return found != nodes.end() && found->id == id ? &*found : nullptr;
}

const NodeEntry* Nodes::find(std::string_view name) const {
  const auto found = std::ranges::find_if(nodes, [&](const NodeEntry& node) {
    return node.name == name && node.state != NodeState::gone;
  });
  return found == nodes.end() ? nullptr : &*found;
}

bool Nodes::was_removed(NodeId id) const {
  const NodeEntry* const entry = find(id);
  return entry != nullptr ? entry->state == NodeState::gone : id < next_id(*this);
}

Result<Nodes> joined(Nodes nodes, const NodeEntry& process) {
  if (process.name.empty()) return fail(Code::invalid, "a node must have a name");
  if (process.roles == 0 || process.roles > every_role) {
    return fail(Code::invalid, "a node must have at least one role, and only known roles");
  }
  const auto is_possible = [](std::uint32_t count) { return count > 0 && count <= shards_max; };
  if (!is_possible(process.shards) || !is_possible(process.streams)) {
    return fail(Code::invalid, "a node must have 1 to 1024 shards and 1 to 1024 log streams");
  }
  TRY_VOID(knows_what_is_in_use(nodes, process));
  if (const NodeEntry* const known = nodes.find(process.name)) {
    if (known->storage == process.storage) return nodes;
    return fail(Code::conflict, "the name '" + process.name + "' is already used by node N" +
                                    std::to_string(known->id.raw()) +
                                    ", which has a different data directory; choose another "
                                    "--node-name, or remove that node first");
  }
  const Nodes before = nodes;
  if (nodes.nodes.size() >= nodes_max) forget_a_stateless_node(nodes);
  if (nodes.nodes.size() >= nodes_max) {
    return fail(Code::invalid, "the cluster has reached its limit of " + std::to_string(nodes_max) +
                                   " nodes, removed nodes included");
  }
  if (nodes.nodes.empty()) nodes.features = process.features;
  NodeEntry fresh = process;
  fresh.id = next_id(nodes);
  fresh.life = NodeLife(0);
  fresh.state = NodeState::joining;
  nodes.nodes.push_back(std::move(fresh));
  return checked_change(before, std::move(nodes));
}

Result<Nodes> started(Nodes nodes, const NodeEntry& process) {
  const NodeEntry* const known = nodes.find(process.id);
  const std::string name = "node N" + std::to_string(process.id.raw());
  if (known == nullptr || known->state == NodeState::gone) {
    return fail(Code::fenced,
                name +
                    " is no longer a member of this cluster; keep this data directory "
                    "until all partitions are served, and start with another, empty "
                    "data directory to join as a new node");
  }
  if (known->storage != process.storage) {
    return fail(Code::fenced, name +
                                  " is registered with a different data directory; check "
                                  "--data-dir");
  }
  if (known->life >= process.life) {
    return fail(Code::fenced,
                name + " has already run as incarnation " + std::to_string(known->life.raw()) +
                    ", but this start would be incarnation " + std::to_string(process.life.raw()) +
                    ": the data directory is an outdated copy; use the current one, or keep "
                    "this one and start with another, empty one");
  }
  if (const NodeEntry* const other = nodes.find(process.name); other && other != known) {
    return fail(Code::conflict, "the name '" + process.name + "' is already used by node N" +
                                    std::to_string(other->id.raw()));
  }
  TRY_VOID(knows_what_is_in_use(nodes, process));
  NodeEntry& node = nodes.nodes[static_cast<std::size_t>(known - nodes.nodes.data())];
  const NodeState state = node.state == NodeState::joining ? NodeState::active : node.state;
  const Nodes before = nodes;
  CHECK(process.life > node.life);  // This fences the earlier process.
  node = process;
  node.state = state;
  return checked_change(before, std::move(nodes));
}

Result<Nodes> with_state(Nodes nodes, NodeId id, NodeState state) {
  const NodeEntry* const found = nodes.find(id);
  if (found == nullptr)
    return fail(Code::not_found, "the cluster has no node N" + std::to_string(id.raw()));
  NodeEntry& node = nodes.nodes[static_cast<std::size_t>(found - nodes.nodes.data())];
  if (node.state == state) return nodes;
  if (!leads_to(node.state, state)) {
    return fail(Code::invalid,
                "node N" + std::to_string(id.raw()) + " is " + std::string(name_of(node.state)) +
                    " and cannot become " + std::string(name_of(state)) +
                    (state == NodeState::gone ? "; drain it before removing it" : ""));
  }
  const Nodes before = nodes;
  node.state = state;
  return checked_change(before, std::move(nodes));
}

Result<Nodes> without(Nodes nodes, NodeId id) {
  const NodeEntry* const found = nodes.find(id);
  if (found == nullptr)
    return fail(Code::not_found, "the cluster has no node N" + std::to_string(id.raw()));
  nodes.nodes[static_cast<std::size_t>(found - nodes.nodes.data())].state = NodeState::gone;
  return nodes;
}

Nodes with_features_of_all(Nodes nodes) {
  std::optional<std::uint32_t> known;
  for (const NodeEntry& node : nodes.nodes) {
    if (node.state == NodeState::gone) continue;
    known = std::min(known.value_or(node.features), node.features);
  }
  const Nodes before = nodes;
  nodes.features = std::max(nodes.features, known.value_or(0));
  return checked_change(before, std::move(nodes));
}

std::string version_with_commit(std::string_view version, std::string_view commit) {
  return commit.empty() ? std::string(version) : std::string(version).append("+").append(commit);
}

std::string_view version_of(const NodeEntry& node) {
  return std::string_view(node.version).substr(0, node.version.find('+'));
}

std::string_view commit_of(const NodeEntry& node) {
  const std::size_t plus = node.version.find('+');
  return plus == std::string::npos ? "" : std::string_view(node.version).substr(plus + 1);
}

}  // namespace perdure::membership
