// engine/cluster/placement.h
//
// Where partitions live and who leads them, as a pure function: what there is goes in, what
// should be comes out.
//
//     replicas    as many as wanted, in as many zones, on usable nodes with few of them;
//                 one that is away keeps its place until it is overdue or gone, and one more
//                 is moved at a time: never a whole set
//                 moved to a zone or region that is missing, as soon as it has a node
//                 moved for balance alone, one at a time, from a node that has two more than
//                 the one it goes to, and never at the cost of a zone
//     leader      stays while it may; else the pinned one, else the usable replica that
//                 leads the fewest; of the heirs, where there are some
//
// Called again and again it comes to rest, and then nothing moves until something happens.
// Who carries a step out calls again when the newcomer of the step before has caught up.
//
// No ping-pong: leaders are moved for balance only when two nodes differ by two or more,
// `moves_max` at a time, and never towards who would then have more than who gave.
//
//     frozen      nothing of it changes, not even when its leader dies
//     pinned      leads when it can; a wish, not an order
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "engine/base/ids.h"
#include "engine/wire/codec.h"

namespace perdure::cluster {

enum class NodeUse : std::uint8_t {
  usable,    // may be given more
  away,      // not now; it may come back: keeps its replicas, does not lead
  draining,  // keeps what it has until somebody else has it
  gone,      // will not come back
  overdue,   // away for too long: its replicas are replaced wherever another node has the space
};

struct PlacedNode {
  NodeId id;
  std::string zone, region;
  NodeUse use = NodeUse::usable;
  // Of a usable node: it counts as draining, but leads where no other replica can.
  bool is_disk_full = false;
  // It gets more only if a partition would otherwise lack a copy, or to relieve a draining node.
  std::int64_t replicas_that_fit = INT64_MAX;
  // Of a node that is away or overdue: it runs, and so leads where no other replica does.
  bool is_sick = false;
  bool avoids_leading = false;  // Of a usable node: it leads only where no other replica may.
  bool cannot_invoke = false;   // Of such a node: the others that avoid leading go before it.
};

// One line of the plan; the object under the key "partitions" is a list of them.
struct PlanLine {
  PartitionId partition;
  std::vector<NodeId> replicas;  // sorted
  std::optional<NodeId> leader;  // one of them
  bool frozen = false;
  std::optional<NodeId> pinned;
  friend bool operator==(const PlanLine&, const PlanLine&) = default;
  static constexpr auto fields = wire::list(
      wire::field(1, "partition", &PlanLine::partition),
      wire::field(2, "replicas", &PlanLine::replicas), wire::field(3, "leader", &PlanLine::leader),
      wire::field(4, "frozen", &PlanLine::frozen), wire::field(5, "pinned", &PlanLine::pinned));
};

struct PlacementWish {
  std::uint32_t copies = 1;
  std::uint32_t zones = 1;      // that they span, as far as there are so many
  std::uint32_t regions = 1;    // likewise, and before zones
  std::uint32_t moves_max = 2;  // leaders moved for balance alone, one call
};

// Of partitions whose leader goes or is away: who can go on at once.  A newcomer cannot, who has
// the tables still to fetch.
using Heirs = std::map<PartitionId, std::vector<NodeId>>;

// `lines` by partition; so are those that come back.
std::vector<PlanLine> place(const std::vector<PlacedNode>& nodes, const PlacementWish& wish,
                            std::vector<PlanLine> lines, const Heirs& heirs = {});

}  // namespace perdure::cluster
