// Decides which nodes are sick, whether the cluster does without them, and when it replaces their
// replicas. There is no I/O here: engine/node/health_watch.h measures, and acts on the verdicts.
//
//     gossip ─► defect ─ the other nodes suffice ─► excluded: it leads nothing, and RPCs avoid it
//                 │                                     │
//                 └─► status, metric, readiness         └─ or dead, for too long ─► overdue
//
// Every node decides for itself, from the same reports. The controller's verdicts move leaders and
// replicas, and a node's verdict on itself ends its readiness. A wrong verdict costs a failover,
// never data.
//
// A disk is judged against those of the other nodes, so equally slow disks are no defect. A broken
// link between two live nodes is blamed on as few of its ends as possible. A node that cannot reach
// a deployment that another can reach is never excluded: it only avoids leading.
//
// A node that keeps failing and returning would cost two failovers each time. It cannot report that
// itself, so the other nodes do.
//
// Fixtures: tests/engine/cluster/node_health.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/base/time.h"
#include "engine/log/quorum.h"
#include "engine/membership/health_report.h"
#include "engine/membership/nodes.h"

namespace perdure::cluster {

enum class Defect : std::uint8_t {
  disk_stalled,
  disk_slow,
  disk_failing,
  unreachable,
  deployment_unreachable,
  flapping,
  clock_wrong
};
std::string_view name_of(Defect defect);
// A node with such a defect still serves and keeps its replicas, so it is never excluded.
bool only_avoids_leading(Defect defect);

struct NodeVerdict {
  std::optional<Defect> defect;  // only of a live node
  std::set<NodeId> peers;        // with `unreachable`: the other ends of its broken links
  std::string deployment = {};   // with `deployment_unreachable`
  bool is_excluded = false;      // also while a flapping node is away
  bool is_overdue = false;
  std::chrono::milliseconds clock_error{0};  // with `clock_wrong`
  friend bool operator==(const NodeVerdict&, const NodeVerdict&) = default;
};
using NodeVerdicts = std::map<NodeId, NodeVerdict>;

// Such as "its disk has not completed a write for seconds". Precondition: there is a defect.
std::string describe(const NodeVerdict& verdict);

struct HealthFacts {
  const membership::Nodes& nodes;
  log::Replication replication;
  std::map<NodeId, membership::HealthReport> alive;  // by gossip, and not shutting down
  bool is_log_short_of_space = false;
  std::set<NodeId> stopping = {};  // have announced their stop, and not started again
};

class HealthTracker {
 public:
  static constexpr Duration stall_limit = std::chrono::milliseconds(2500);
  static constexpr Duration slow_limit = std::chrono::milliseconds(500);
  static constexpr int slower_than_others = 4;
  static constexpr Duration link_down_limit = std::chrono::milliseconds(1500);
  // Longer than it takes all nodes to notice that a deployment is back.
  static constexpr Duration deployment_lost_limit = std::chrono::seconds(4);
  // A verdict outlasts its evidence by this much, doubled with each relapse.
  static constexpr Duration probation_min = std::chrono::seconds(5);
  static constexpr Duration probation_max = std::chrono::seconds(30);
  static constexpr Duration relapse_within = std::chrono::minutes(10);
  // A node flaps after this many failures, until it has been alive for `stable_after`.
  static constexpr int flapping_failures = 4;
  static constexpr Duration stable_after = std::chrono::seconds(30);
  static constexpr Duration overdue_when_short_of_space = std::chrono::seconds(1);

  // With a `replace_after` of zero, no node is ever overdue.
  explicit HealthTracker(Duration replace_after) : replace_after_(replace_after) {}

  // Returns a verdict for each node that has not been removed.
  NodeVerdicts observe(const HealthFacts& facts, Instant now);
  // By this tracker's own observations, for its node's report.
  std::vector<NodeId> flapping_nodes() const;
  // For how long the node has been down or excluded. Zero, if it was usable when last observed.
  Duration absence_of(NodeId node, Instant now) const;

 private:
  using Link = std::pair<NodeId, NodeId>;  // the lower id first
  struct History {
    NodeVerdict verdict;
    std::optional<Instant> last_evidence, unusable_since, deployment_lost_since;
    Duration probation = probation_min;
    std::optional<Instant> alive_since, failed_at;
    std::optional<Duration> latency;  // of its disk, in its last report
    int failures = 0;                 // since it was last stable
    std::optional<membership::NodeLife> incarnation;
    bool was_absent = false;  // since its incarnation last changed
  };

  static void count_failures(History& history, const HealthFacts& facts, NodeId node, Instant now);
  Duration usual_latency(const HealthFacts& facts, NodeId without) const;
  std::optional<Defect> disk_defect(const HealthFacts& facts, NodeId node) const;
  void blame_links(const HealthFacts& facts, Instant now, NodeVerdicts& evidence);
  void blame_lost_deployments(const HealthFacts& facts, Instant now, NodeVerdicts& evidence);
  static void update_defect(History& history, const NodeVerdict* evidence, Instant now);
  void exclude_sick(const HealthFacts& facts);
  void update_overdue(History& history, bool is_usable, bool is_short_of_space, Instant now) const;

  const Duration replace_after_;
  std::map<NodeId, History> nodes_;
  std::map<Link, Instant> down_since_;
};

}  // namespace perdure::cluster
