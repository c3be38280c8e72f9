#include "engine/cluster/leaving.h"

#include <string>
#include <string_view>

#include "engine/base/check.h"
#include "engine/cluster/stateless_nodes.h"
#include "engine/io/clock.h"
#include "engine/io/disk.h"
#include "engine/io/trace.h"

namespace perdure::cluster {
namespace {

constexpr std::string_view leaving_file = "leaving";
constexpr Duration leave_retry_pause = std::chrono::milliseconds(500);
constexpr Duration dead_nodes_poll = std::chrono::seconds(1);

bool pause_before_retry(io::World& world) {
  return world.fibers.sleep_until(world.clock.steady() + leave_retry_pause).has_value();
}

}  // namespace

Result<void> leave(const LeavingNeeds& r, Instant deadline) {
  TRY_VOID(r.world.disk.open(leaving_file, io::Open::create));
  TRY_VOID(r.world.disk.sync_folder(""));
  r.world.trace.event(io::Level::info, "node.leave.began");
  bool is_draining = false;
  std::string obstacle;
  while (r.world.clock.steady() < deadline) {
    Result<void> changed = r.change_state(
        r.self, is_draining ? membership::NodeState::gone : membership::NodeState::draining);
    if (changed && is_draining) return {};
    if (changed) {
      is_draining = true;
      continue;
    }
    const Error& why = changed.error();
    if (why.code == Code::cancelled || (why.code == Code::conflict && !is_draining)) return changed;
    if (why.detail != obstacle) {
      r.world.trace.event(io::Level::info, "node.leave.waits", {{"why", why.detail}});
    }
    obstacle = why.detail;
    if (!pause_before_retry(r.world)) return fail(Code::cancelled, obstacle);
  }
  return fail(Code::timed_out, "--leave-timeout has passed: " + obstacle);
}

void undo_unfinished_leave(const LeavingNeeds& r) {
  const auto undo = [&r]() -> Result<void> {
    const auto file = r.world.disk.open(leaving_file, io::Open::existing);
    if (!file && file.error().code == Code::not_found) return {};
    if (!file) return std::unexpected(file.error());
    TRY_VOID(r.change_state(r.self, membership::NodeState::active));
    r.world.trace.event(io::Level::info, "node.leave.undone");
    TRY_VOID(r.world.disk.remove(leaving_file));
    return r.world.disk.sync_folder("");
  };
  while (!undo()) {
    if (!pause_before_retry(r.world)) return;
  }
}

void remove_dead_stateless_nodes(const LeavingNeeds& r, const ClusterState& state,
                                 const membership::FailureDetector& detector, Duration remove_after,
                                 const std::function<bool()>& leads) {
  DeadStatelessNodes dead(remove_after);
  const auto is_dead = [&](NodeId node) {
    return leads() && detector.health(node) == membership::Health::dead;
  };
  while (r.world.fibers.sleep_until(r.world.clock.steady() + dead_nodes_poll)) {
    const std::vector<NodeId> due = dead.observe(state.nodes(), is_dead, r.world.clock.steady());
    for (const NodeId node : due) CHECK(state.nodes().find(node)->is_stateless());
    for (const NodeId node : due) {
      if (!is_dead(node)) continue;  // It came back while an earlier node was removed.
      // A node that never finished joining cannot be drained, and need not be.
      (void)r.change_state(node, membership::NodeState::draining);
      const Result<void> removed = r.change_state(node, membership::NodeState::gone);
      if (removed) {
        r.world.trace.event(io::Level::info, "node.stateless.removed", {{"node", node.raw()}});
      } else {
        r.world.trace.event(io::Level::info, "node.stateless.not_removed",
                            {{"node", node.raw()}, {"why", removed.error().detail}});
      }
    }
  }
}

}  // namespace perdure::cluster
