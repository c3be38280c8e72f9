#include "engine/node/schema_view.h"

#include "engine/io/trace.h"
#include "engine/registry/registry.h"
#include "engine/wire/features.h"

namespace perdure::node {

SchemaView::SchemaView(io::World& world, metadata::Metadata& metadata)
    : watched_(world, metadata, registry::schema_key,
               [this, &trace = world.trace] {
                 schema_ = watched_.release();
                 schema_.version = watched_.version();
                 trace.event(io::Level::debug, "node.schema.seen", {{"version", schema_.version}});
               }),
      metadata_(metadata),
      read_ended_(world.fibers) {}

SchemaView::SchemaView(io::World& world, metadata::Metadata& metadata,
                       const cluster::ClusterState& state)
    : SchemaView(world, metadata) {
  state_ = &state;
}

bool SchemaView::allows_scopes() const {
  return state_ == nullptr || state_->nodes().features >= wire::release_6;
}

Result<void> SchemaView::catch_up(Instant deadline) {
  const std::uint64_t needed = reads_begun_ + 1;  // A read that has begun may miss a change.
  while (reading_ && last_read_seen_ < needed) TRY_VOID(read_ended_.wait(deadline));
  if (last_read_seen_ >= needed) return {};
  const std::uint64_t number = ++reads_begun_;
  reading_ = true;
  const Result<metadata::Versioned> latest = metadata_.get(registry::schema_key, deadline);
  Result<void> seen = latest ? reached(latest->version, deadline) : std::unexpected(latest.error());
  reading_ = false;
  if (seen) last_read_seen_ = number;
  read_ended_.notify_all();
  return seen;
}

}  // namespace perdure::node
