// Exchanges no Raft message with another member before that one has confirmed this node's write
// marks (engine/cluster/write_marks.h).
//
// A start compares the marks with the metadata store, but needs a leader for that. An old copy of
// a data directory has forgotten entries that it acknowledged, so its vote could elect a member
// that lacks them. Every majority has another member, which costs no availability to ask first.
//
// The gate opens once the start has passed, unless the node was the only voter then: an old copy of
// the first node passes by itself.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "engine/metadata/metadata_client.h"
#include "engine/node/rollback_watch.h"
#include "engine/node/shard.h"

namespace perdure::node {

class VoteGate final : public metadata::Members {
 public:
  VoteGate(Shard::Rooms& shard, std::shared_ptr<MarksAtStart> marks);

  void set_only_voter(bool is_only_voter) { was_only_voter_ = is_only_voter; }
  // Hands a message to this node's member of the group. Does not park.
  void receive(NodeId from, std::string_view message);

  void send(NodeId to, std::string message) override;
  Result<std::string> ask(NodeId to, std::string_view question, Instant deadline) override;
  bool is_silent(NodeId member) const override;

 private:
  bool is_open_to(NodeId member) const;
  void hold(NodeId member, std::function<void()> delivery);
  Result<void> ask_to_confirm(NodeId member);

  Shard::Rooms& r_;
  const std::shared_ptr<MarksAtStart> marks_;
  bool was_only_voter_ = false;
  std::set<NodeId> confirmed_by_;
  // While a member is asked. If that fails the messages are lost, which Raft tolerates.
  std::map<NodeId, std::vector<std::function<void()>>> held_;
};

}  // namespace perdure::node
