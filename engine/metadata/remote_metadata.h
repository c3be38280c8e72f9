// engine/metadata/remote_metadata.h
//
// The metadata store as shards other than 0 see it: each call is a question to shard 0,
// which serves it from the store itself.  Repeating a proposal is harmless by its id, so
// a lost answer is asked for again until the deadline.
#pragma once

#include "engine/metadata/metadata.h"
#include "engine/rpc/rpc.h"

namespace perdure::metadata {

class RemoteMetadata final : public Metadata {
 public:
  RemoteMetadata(io::World& world, rpc::Rpc& rpc, io::ShardAddress home)
      : world_(world), rpc_(rpc), home_(home) {}

  Result<Versioned> get(std::string_view key, Instant deadline) override;
  Result<void> compare_and_set(Proposal, Instant deadline) override;
  Result<Versioned> wait_newer(std::string_view key, std::uint64_t seen, Instant deadline) override;

 private:
  Result<std::string> ask(rpc::Verb, const std::string& request, Instant deadline);

  io::World& world_;
  rpc::Rpc& rpc_;
  const io::ShardAddress home_;
};

// Makes this shard, which holds the store, answer the others.  The store outlives the Rpc.
void serve_metadata(io::World&, rpc::Rpc&, Metadata&);

}  // namespace perdure::metadata
