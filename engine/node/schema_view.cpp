#include "engine/node/schema_view.h"

#include "engine/io/trace.h"
#include "engine/wire/features.h"

namespace perdure::node {
namespace {

constexpr Duration schema_watch_timeout = std::chrono::minutes(10);
constexpr Duration schema_watch_pause = std::chrono::milliseconds(100);

}  // namespace

SchemaView::SchemaView(io::World& world, metadata::Metadata& metadata)
    : world_(world),
      copy_(metadata, world.fibers,
            [this] {
              world_.trace.event(io::Level::debug, "node.schema.seen",
                                 {{"version", copy_.schema().version}});
              changed_.notify_all();
            }),
      read_ended_(world.fibers),
      changed_(world.fibers),
      following_(world.fibers) {}

SchemaView::SchemaView(io::World& world, metadata::Metadata& metadata,
                       const cluster::ClusterState& state)
    : SchemaView(world, metadata) {
  state_ = &state;
}

Result<void> SchemaView::open(Instant deadline) {
  TRY_VOID(copy_.refresh(deadline));
  following_.start("node.watch", [this] { follow(); });
  return {};
}

void SchemaView::follow() {
  while (true) {
    const Result<void> seen =
        copy_.wait_newer(current().version, world_.clock.steady() + schema_watch_timeout);
    if (seen || seen.error().code == Code::timed_out) continue;
    if (seen.error().code == Code::corrupt) {
      world_.trace.event(io::Level::error, "node.object.unreadable",
                         {{"key", registry::schema_key}, {"why", seen.error().detail}});
      return;
    }
    if (seen.error().code == Code::cancelled ||
        !world_.fibers.sleep_until(world_.clock.steady() + schema_watch_pause))
      return;
  }
}

Result<void> SchemaView::reached(std::uint64_t version, Instant deadline) {
  while (current().version < version) TRY_VOID(changed_.wait(deadline));
  return {};
}

bool SchemaView::allows_scopes() const {
  return state_ == nullptr || state_->nodes().features >= wire::release_6;
}

bool SchemaView::allows_labels() const {
  return state_ == nullptr || state_->nodes().features >= wire::invocation_labels;
}

Result<void> SchemaView::catch_up(Instant deadline) {
  const std::uint64_t needed = reads_begun_ + 1;  // A read that has begun may miss a change.
  while (reading_ && last_read_seen_ < needed) TRY_VOID(read_ended_.wait(deadline));
  if (last_read_seen_ >= needed) return {};
  const std::uint64_t number = ++reads_begun_;
  reading_ = true;
  Result<void> seen = copy_.refresh(deadline);
  reading_ = false;
  if (seen) last_read_seen_ = number;
  read_ended_.notify_all();
  return seen;
}

}  // namespace perdure::node
