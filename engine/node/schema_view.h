// engine/node/schema_view.h
//
// The latest schema this shard has seen, for all its rooms.  Whoever changed the schema may
// ask that every shard has caught up before he says so to a client (reached()).
#pragma once

#include "engine/cluster/cluster_state.h"
#include "engine/ingress/ingress.h"
#include "engine/invoker/needs.h"
#include "engine/io/world.h"
#include "engine/metadata/metadata.h"
#include "engine/metadata/watched.h"
#include "engine/registry/schema_copy.h"

namespace perdure::node {

class SchemaView final : public ingress::Schemas, public invoker::Schemas {
 public:
  SchemaView(io::World& world, metadata::Metadata& metadata);
  // `state` tells the cluster's feature level, and outlives the view.
  SchemaView(io::World& world, metadata::Metadata& metadata, const cluster::ClusterState& state);

  // Parks: reads what there is, then follows.
  Result<void> open(Instant deadline);
  void stop() { following_.stop(); }  // parks

  const wire::Schema& current() const override { return copy_.schema(); }
  const wire::Schema& current() override { return copy_.schema(); }
  registry::SchemaCopy& copy() { return copy_; }
  Result<void> catch_up(Instant deadline) override;
  bool allows_scopes() const override;
  bool allows_labels() const override;
  // Parks until a schema of that version or a later one is seen.
  Result<void> reached(std::uint64_t version, Instant deadline) override;

 private:
  void follow();

  io::World& world_;
  registry::SchemaCopy copy_;
  const cluster::ClusterState* state_ = nullptr;
  // Concurrent calls of catch_up() share reads of the store, which are numbered from 1.
  std::uint64_t reads_begun_ = 0;
  std::uint64_t last_read_seen_ = 0;
  bool reading_ = false;
  io::Event read_ended_, changed_;
  io::Group following_;
};

}  // namespace perdure::node
