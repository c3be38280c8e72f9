#include "engine/cluster/identity.h"

#include "engine/cluster/joining.h"
#include "engine/cluster/rollback_files.h"
#include "engine/io/disk.h"
#include "engine/io/http.h"
#include "engine/io/peers.h"
#include "engine/io/random.h"
#include "engine/io/trace.h"
#include "engine/membership/node_files.h"
#include "engine/wal/storage_marker.h"

namespace perdure::cluster {
namespace {

Result<void> wait_until_told_to_provision(const IdentityNeeds& r) {
  if (r.options.auto_provision.value_or(true)) return {};
  r.world.trace.event(io::Level::info, "node.waits_to_be_provisioned");
  while (!r.told_to_provision) TRY_VOID(r.provisioned.wait());
  return {};
}

// A join uses up a node id, and removes a dead node of the same name. So a directory that could not
// keep its new identity must fail before it.
Result<void> check_can_keep_identity(io::Disk& disk) {
  TRY_VOID(wal::check_has_no_log(disk));
  return membership::keep_known_nodes(disk, {});
}

// Of an empty disk.
Result<wal::StorageMarker> new_marker(const IdentityNeeds& r) {
  wal::StorageMarker marker{.cluster = r.options.cluster_name,
                            .node = founder,
                            .streams = r.world.peers.shards(),
                            .id = r.world.random.draw("node.storage_id")};
  if (r.before_joining) TRY_VOID(r.before_joining());
  if (!r.options.join.empty()) TRY_VOID(check_can_keep_identity(r.world.disk));
  r.layout.streams = marker.streams;
  r.layout.storage_id = marker.id;
  Result<JoinAnswer> joined = join(r.world, r.options, r.entry(), r.told_to_provision);
  if (joined) {
    marker.node = joined->node;
    marker.fingerprint = joined->fingerprint;
    r.layout.fingerprint = marker.fingerprint;  // It no longer replies that it is in no cluster.
    r.known = std::move(joined->nodes);
    TRY_VOID(membership::keep_known_nodes(r.world.disk, r.known));
    return marker;
  }
  if (joined.error().code != Code::not_found) return std::unexpected(joined.error());
  if (!r.entry().has(membership::NodeRole::metadata)) {
    return fail(Code::invalid,
                "the node that creates a cluster needs the metadata role; add 'metadata' to "
                "--roles, or pass --join to join an existing cluster");
  }
  TRY_VOID(wait_until_told_to_provision(r));
  marker.fingerprint = r.world.random.draw("node.fingerprint") | 1;
  r.layout.fingerprint = marker.fingerprint;  // others now wait, and create no second cluster
  if (r.before_creating) TRY_VOID(r.before_creating());
  return marker;
}

}  // namespace

Result<void> find_identity(const IdentityNeeds& r) {
  r.layout.shards = r.world.peers.shards();
  TRY(found, wal::find_marker(r.world.disk));
  wal::StorageMarker ours;
  if (found) {
    TRY_VOID(check_not_refused(r.world.disk));
    ours = *found;
    ours.cluster = r.options.cluster_name;
    r.known = membership::known_nodes(r.world.disk);
  } else {
    TRY(fresh, new_marker(r));
    ours = std::move(fresh);
  }
  TRY(opened, wal::open_marker(r.world.disk, ours));
  const membership::NodeEntry* const self = r.known.find(opened.marker.node);
  TRY(life,
      membership::next_life(r.world.disk, self != nullptr ? self->life : membership::NodeLife(0)));
  r.layout.node = opened.marker.node;
  r.layout.streams = opened.marker.streams;
  r.layout.storage_id = opened.marker.id;
  r.layout.fingerprint = opened.marker.fingerprint;
  r.layout.incarnation = life.raw();
  return {};
}

}  // namespace perdure::cluster
