// engine/membership/pulse.h
//
// Which nodes are alive, as this node sees it: runs the I/O of FailureDetector.  Lives on
// shard 0; tells the node's other shards whenever its opinion changes.
//
//     every tick    gossip ──► shard 0 of the detector's targets; to the dead also in which life
//                   the cluster knows them: what comes back may be an old copy of a disk
//     link to its shard 0 down, up ──► detector
//     gossip heard  ──► detector ─ changes ─► changed(), Verb::usable to the own shards
//                                       └─► Rpc::set_silent on each shard
//     large message on any shard ──► gossip to all at once, which asks for a grace period
//
// A node that is alone in its cluster has no ticks.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string_view>

#include "engine/io/fibers.h"
#include "engine/io/world.h"
#include "engine/membership/failure_detector.h"
#include "engine/membership/nodes.h"
#include "engine/rpc/rpc.h"

namespace perdure::membership {

// A node's view of its peers. One that is neither alive nor awaited is down, stopping or sick.
struct Opinion {
  std::set<NodeId> alive;
  std::set<NodeId> awaited;      // not heard of yet, nor for so long that they are taken for dead
  std::set<NodeId> silent = {};  // see FailureDetector::is_silent
  // The other live nodes whose disks have reached these levels.
  std::set<NodeId> disk_full = {}, disk_critical = {};
  bool is_log_short_of_space = false;  // on some live node; see DiskReport::spare_after_trim_kib
  friend bool operator==(const Opinion&, const Opinion&) = default;
};

// Whom a shard takes for alive.  Until it is told, everybody.
class Usable {
 public:
  bool is(NodeId node) const { return !told_ || told_->alive.contains(node); }
  // For what must not miss a node that has just started, or that we know of since just now.
  bool may_be(NodeId node) const { return is(node) || told_->awaited.contains(node); }
  bool has_full_disks() const { return told_ && !told_->disk_full.empty(); }
  bool is_log_short_of_space() const { return told_ && told_->is_log_short_of_space; }
  DiskLevel disk_of(NodeId other) const {  // `ok` also stands for `low`.
    if (!told_ || !told_->disk_full.contains(other)) return DiskLevel::ok;
    return told_->disk_critical.contains(other) ? DiskLevel::critical : DiskLevel::full;
  }
  bool tell(Opinion opinion) {  // whether that is news
    const bool news = told_ != opinion;
    told_ = std::move(opinion);
    return news;
  }

 private:
  std::optional<Opinion> told_;
};

class Pulse {
 public:
  struct Options {
    // Gossip is most of what a cluster at rest costs, and three ticks most of a failover.
    Duration tick = std::chrono::milliseconds(75);
    DetectorOptions detector = {
        .suspect_after = 6, .dead_after = 40, .steady_after = 13, .listen_first = 4};
  };
  // `changed` is called when somebody came or went, or a later life of this node is known; it may
  // not park.
  Pulse(io::World& world, rpc::Rpc& rpc, NodeLife life, Options options,
        std::function<void()> changed);
  ~Pulse();

  void start();
  void stop();  // parks
  // Who there is, ourselves included.
  void watch(const Nodes& nodes);
  // Says to the others that this node shuts down, and is to be given nothing more.
  void leave();
  void set_disk(const DiskReport& disk) { detector_.set_disk(disk); }
  void set_report(const HealthReport& report) { detector_.set_report(report); }
  // Leaves these sick nodes out of Opinion::alive. If they `are_silent` too, RPCs avoid them.
  void exclude(std::set<NodeId> nodes, bool are_silent);
  bool is_excluded(NodeId node) const { return excluded_.contains(node); }
  // Receives the grace period whenever it changes. The function may not park.
  void on_grace(std::function<void(Duration)> receive) { on_grace_ = std::move(receive); }

  const FailureDetector& detector() const { return detector_; }
  Opinion opinion() const;

 private:
  void run();
  void send();
  void look();
  void tell_shards();
  void expect_delay(std::size_t message_bytes);
  void report_grace();

  io::World& world_;
  rpc::Rpc& rpc_;
  const Options options_;
  const std::function<void()> changed_;
  FailureDetector detector_;
  std::map<NodeId, NodeLife> others_;
  std::set<NodeId> excluded_;
  bool excluded_are_silent_ = false;
  bool may_abridge_ = false;
  std::function<void(Duration)> on_grace_;
  std::uint32_t reported_grace_ = 0;
  Opinion told_;
  Instant told_at_;
  const std::uint64_t watching_;  // links, under that number
  io::Event work_;
  io::Group group_;
};

// Makes this shard hear whom shard 0 takes for alive.
void hear_usable(rpc::Rpc&, Usable&, std::function<void()> changed);
// Makes this shard report its large messages to shard 0.
void report_large_messages(rpc::Rpc&);

}  // namespace perdure::membership
