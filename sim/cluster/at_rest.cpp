#include "sim/cluster/at_rest.h"

#include <fmt/format.h>

#include "engine/node/rooms.h"
#include "sim/cluster/node_guest.h"

namespace perdure::sim {

namespace {

std::string held_by(const replica::Replica& replica, bool is_alone) {
  const std::string which = fmt::format("partition {} ", replica.id().raw());
  if (replica.partition() == nullptr) return which + "is not open; ";
  if (const std::size_t pending = replica.partition()->pending(); pending > 0) {
    return which + fmt::format("still has {} records in flight; ", pending);
  }
  // Among several nodes the log may be kept for the tables of another.
  if (!is_alone || !replica.log() || replica.snapshots() == nullptr) return "";
  const auto& kept = replica.snapshots()->kept();
  if (kept.size() < 2) return "";
  // Should the newest be damaged, the one before and the log behind that give everything.
  const Lsn needless = kept[kept.size() - 2].applied, trimmed = replica.log()->trim_point();
  if (trimmed == needless) return "";
  return which + fmt::format("is trimmed to LSN {}, but its older snapshot is at LSN {}; ",
                             trimmed.raw(), needless.raw());
}

}  // namespace

std::string held_at_rest(Host& host) {
  std::string held;
  for (const node::Shard::Rooms* const rooms : rooms_on(host)) {
    if (!rooms->invoker || !rooms->replicas || !rooms->state) return "the server is not running";
    // Who waits for what nobody will say is in flight for ever.
    const std::uint64_t bytes = rooms->invoker->bytes_held();
    if (rooms->invoker->in_flight() == 0 && bytes > 0) {
      held += fmt::format("the invoker holds {} bytes with no attempt running; ", bytes);
    }
    for (const auto& [id, replica] : rooms->replicas->all())
      held += held_by(*replica, rooms->state->is_alone());
  }
  return held.empty() ? held : host.name() + ": " + held;
}

}  // namespace perdure::sim
