// engine/metadata/group_members.h
//
// The other members of the metadata group, over Rpc: each lives on shard 0 of its node.
#pragma once

#include "engine/metadata/metadata_client.h"
#include "engine/rpc/rpc.h"

namespace perdure::metadata {

class RaftMetadata;

class GroupMembers final : public Members {
 public:
  explicit GroupMembers(rpc::Rpc& rpc) : rpc_(rpc) {}

  void send(NodeId to, std::string message) override;
  Result<std::string> ask(NodeId to, std::string_view question, Instant deadline) override;
  bool is_silent(NodeId member) const override { return rpc_.is_silent(member); }

 private:
  rpc::Rpc& rpc_;
};

// Makes this shard 0 a member that others can talk to.  The store outlives the Rpc.
void serve_group(rpc::Rpc&, RaftMetadata&);

}  // namespace perdure::metadata
