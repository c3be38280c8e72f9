// tests/engine/cluster/script_values.h
//
// Nodes, loglets and replica progress as scripts write them.
#pragma once

#include <algorithm>

#include "engine/cluster/progress.h"
#include "engine/log/chain.h"
#include "engine/membership/nodes.h"
#include "tests/support/script_fields.h"

namespace tests {

// node n=2 active|draining|gone
inline void set_node(perdure::membership::Nodes& nodes, const Command& command) {
  using perdure::membership::NodeEntry;
  using perdure::membership::NodeState;
  const perdure::NodeId id(number(command, "n"));
  NodeState state = NodeState::active;
  if (has_word(command, "draining")) state = NodeState::draining;
  if (has_word(command, "gone")) state = NodeState::gone;
  std::erase_if(nodes.nodes, [id](const NodeEntry& node) { return node.id == id; });
  nodes.nodes.push_back({.id = id, .state = state});
  std::ranges::sort(nodes.nodes, {}, &NodeEntry::id);
}

// loglet base=1 nodes=1,2 [copies=2]
inline perdure::log::Loglet loglet_of(const Command& command) {
  perdure::log::Loglet loglet{.base = perdure::Lsn(number(command, "base", 1))};
  loglet.replication.copies = static_cast<std::uint32_t>(number(command, "copies", 1));
  for (const perdure::NodeId node : numbers<perdure::NodeId>(command, "nodes")) {
    loglet.nodeset.push_back({.node = node});
  }
  return loglet;
}

// [applied=9] [checkpoint=7] [trimmed=5] [inherited=8] [leads]
inline perdure::cluster::ReplicaProgress progress_of(const Command& command) {
  return {.applied = perdure::Lsn(number(command, "applied")),
          .laid_down = perdure::Lsn(number(command, "checkpoint")),
          .leads = has_word(command, "leads"),
          .trimmed = perdure::Lsn(number(command, "trimmed")),
          .inherited = perdure::Lsn(number(command, "inherited")),
          .fallback = command.fields.contains("fallback")
                          ? std::optional(perdure::Lsn(number(command, "fallback")))
                          : std::nullopt};
}

}  // namespace tests
