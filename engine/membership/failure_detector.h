// engine/membership/failure_detector.h
//
// One node's opinion of who is alive, as a value: ticks and gossip go in, changes come out.
//
//     age of a node   ticks since anybody heard it say something of itself; carried along by
//                     gossip, so news travels by way of third nodes
//
//         ┌──── age > suspect_after ───► suspect ──── age > dead_after ───► dead
//       alive                              │                                  │
//         ▲──── age <= suspect_after, for steady_after ticks in a row ────────┘
//
// A node comes back slowly and goes at once: else one whose every second message is lost
// would be taken in and thrown out for ever.
//
// Who runs on another machine and loses its power is found out by silence.  A process that dies
// takes its connections along, which is heard at once: lost() for some ticks, without news of
// it that are younger than the loss and without found(), is as good as silence.
//
// Time is whole ticks.  A process that stood still is told by how many, and ages the others
// by as many; but what was said to it meanwhile lies in its queues, so for a few ticks it
// listens before it judges.  The same after its start: slow starting is not missed gossip.
//
// A node that hears nobody is lonely.  It does not count itself among the living, and does
// not say that it is: a node that can send and not receive must not be kept as a leader.
//
// Gossip from every node to every other would grow with the square of their number. The three
// live nodes with the lowest ids are therefore relays: they send to all, and the others send to
// them. Two nodes also gossip directly while either has stale news of the other. That begins well
// before a suspicion, so relays that fail or disagree about who is one cause no false alarm.
//
// Most of an entry seldom changes, so gossip about a healthy node is abridged to its incarnation
// and age. It is whole every few seconds, and for a while after any news of an incarnation or a
// disk.
//
// A large message delays gossip: it occupies a link, and each node that handles it copies it. The
// first node to see one therefore asks for a grace period in its gossip, and all nodes add the
// longest such period to their timeouts. A lost connection is still noticed at once.
//
// Decides who *tries*, never what is true: epochs and quorums do that.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <vector>

#include "engine/base/ids.h"
#include "engine/membership/disk_report.h"
#include "engine/membership/health_report.h"
#include "engine/membership/nodes.h"
#include "engine/wire/codec.h"

namespace perdure::membership {

enum class Health : std::uint8_t { unknown, alive, suspect, dead };
std::string_view name_of(Health);

// All in ticks.
struct DetectorOptions {
  std::uint32_t suspect_after = 10;
  std::uint32_t dead_after = 30;
  std::uint32_t steady_after = 20;
  std::uint32_t listen_first = 5;  // after a start and after standing still
  std::uint32_t lost_after = 3;    // without a connection
};

struct HeardOf {
  NodeId node;
  NodeLife life;
  std::uint32_t age = 0;                    // ticks
  bool leaving = false;                     // shuts down: give it nothing more
  std::optional<DiskReport> disk = {};      // A node of release 0.1.0 neither sends nor relays it.
  std::optional<HealthReport> report = {};  // absent while all is well, and before release 0.3.0
  std::uint32_t grace = 0;                  // ticks that the node asks all to add to their timeouts
  static constexpr auto fields =
      wire::list(wire::field(1, "node", &HeardOf::node), wire::field(2, "life", &HeardOf::life),
                 wire::field(3, "age", &HeardOf::age), wire::field(4, "leaving", &HeardOf::leaving),
                 wire::field(5, "disk", &HeardOf::disk), wire::field(6, "report", &HeardOf::report),
                 wire::field(7, "grace", &HeardOf::grace));
};
struct Gossip {
  NodeId from;
  std::vector<HeardOf> heard;
  // Further nodes, by rising id: (life * 8 + age) * 2 for each. If ids are skipped before it, that
  // is one more, and their number follows. Needs `wire::abridged_gossip`.
  std::vector<std::uint64_t> abridged = {};
  static constexpr auto fields =
      wire::list(wire::field(1, "from", &Gossip::from), wire::field(2, "heard", &Gossip::heard),
                 wire::field(3, "abridged", &Gossip::abridged));
};
// Those of `heard`, then those of `abridged`.
std::vector<HeardOf> entries_of(const Gossip&);

struct HealthChange {
  NodeId node;
  Health before, after;
};

class FailureDetector {
 public:
  FailureDetector(DetectorOptions options, NodeId self, NodeLife life);

  // Who there is, ourselves included or not; others are forgotten.
  void watch(const std::vector<NodeId>& nodes);
  // So many tick intervals have passed: 1, or more when we stood still.
  void tick(std::uint32_t intervals = 1);
  void hear(const Gossip&);
  void lost(NodeId);   // the connection to it ended
  void found(NodeId);  // and is there again
  void leave() { leaving_ = true; }
  void set_disk(const DiskReport& disk) { disk_ = disk; }
  void set_report(const HealthReport& report);
  // Asks for so many ticks of grace, for twice as long. True: that is more than this node asked
  // for.
  bool ask_for_grace(std::uint32_t ticks);

  Gossip gossip() const;
  Gossip abridged_gossip() const;
  std::vector<NodeId> take_gossip_targets();  // once after each tick
  std::vector<HealthChange> take_changes();   // in the order in which they came about

  Health health(NodeId) const;
  bool is_usable(NodeId) const;           // alive, and not leaving
  bool has_announced_stop(NodeId) const;  // in its latest known incarnation
  // Suspect or dead, and not heard again since. A lonely node cannot tell, and says false.
  bool is_silent(NodeId) const;
  bool is_lonely() const;
  std::uint32_t grace() const;                      // the most that any node asks for
  std::optional<DiskReport> disk_of(NodeId) const;  // the latest report, if there was one
  HealthReport report_of(NodeId) const;
  // A later life of this node exists: stop.
  bool is_superseded() const { return superseded_; }

 private:
  struct Peer {
    NodeLife life;
    std::uint32_t age = 0;
    std::uint32_t steady = 0;  // ticks in a row with a good age
    bool heard = false;        // ever
    bool leaving = false;
    bool misses_us = false;                 // its gossip since our last had stale news of this node
    std::optional<std::uint32_t> lost_for;  // ticks
    Health health = Health::unknown;
    std::optional<DiskReport> disk;
    std::optional<HealthReport> report;
    std::uint32_t grace = 0;
  };

  void judge(NodeId, Peer&, std::uint32_t intervals, std::uint32_t extra);
  void become(NodeId, Peer&, Health);

  const DetectorOptions options_;
  const NodeId self_;
  const NodeLife life_;
  std::map<NodeId, Peer> peers_;  // without ourselves
  std::uint32_t listening_;       // ticks left before we judge
  std::uint32_t silence_ = 0;     // ticks since anybody spoke to us
  bool skipped_judging_ = false;  // at the last tick
  std::uint32_t own_grace_ = 0;
  std::uint32_t own_grace_left_ = 0;  // ticks
  std::uint32_t ticks_ = 0;
  std::uint32_t whole_gossip_left_ = 0;  // ticks
  bool leaving_ = false;
  bool superseded_ = false;
  std::optional<DiskReport> disk_;
  std::optional<HealthReport> report_;
  std::vector<HealthChange> changes_;
};

}  // namespace perdure::membership
