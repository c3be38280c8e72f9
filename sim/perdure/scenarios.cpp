// The scenarios there are.  A new one is a line here.
#include "sim/perdure/scenarios.h"

#include <algorithm>
#include <array>

#include "sim/framework/scenario.h"
#include "sim/framework/selftest/journal.h"
#include "sim/perdure/contract/workload.h"
#include "sim/perdure/workloads/backup/backup.h"
#include "sim/perdure/workloads/components/log_cluster.h"
#include "sim/perdure/workloads/components/raft_cluster.h"
#include "sim/perdure/workloads/components/table_store.h"
#include "sim/perdure/workloads/flow/flow_control.h"
#include "sim/perdure/workloads/generator/workload.h"
#include "sim/perdure/workloads/procedures/procedures.h"
#include "sim/perdure/workloads/rehearsal/features.h"
#include "sim/perdure/workloads/scripts/bad_deployment.h"
#include "sim/perdure/workloads/scripts/bulk_jobs.h"
#include "sim/perdure/workloads/scripts/canary.h"
#include "sim/perdure/workloads/scripts/cluster.h"
#include "sim/perdure/workloads/scripts/expiring_promises.h"
#include "sim/perdure/workloads/scripts/expiring_state.h"
#include "sim/perdure/workloads/scripts/failover.h"
#include "sim/perdure/workloads/scripts/follower_reads.h"
#include "sim/perdure/workloads/scripts/s3_client.h"
#include "sim/perdure/workloads/scripts/scheduled_calls.h"
#include "sim/perdure/workloads/scripts/scoped_objects.h"
#include "sim/perdure/workloads/scripts/serverless_calls.h"
#include "sim/perdure/workloads/scripts/single_node.h"
#include "sim/perdure/workloads/scripts/stateful_set.h"
#include "sim/perdure/workloads/scripts/topic_workload.h"
#include "sim/perdure/workloads/scripts/traced_calls.h"

namespace perdure::sim {

using selftest::Bug;
using selftest::journal;

namespace {

struct Share {
  std::string_view scenario;
  std::int64_t seeds = 0;
};

// These numbers share out CPU time: docs/user/simulator.md gives the shares. A seed of a component
// costs a fifth of a seed of a cluster or less, and has many more failovers.
constexpr auto shares = std::to_array<Share>(
    {{"generated", 36},   {"contract", 10},      {"cluster", 6},          {"single_node", 5},
     {"log_cluster", 56}, {"raft_cluster", 45},  {"backup", 5},           {"follower_reads", 2},
     {"flow_control", 3}, {"bad_deployment", 3}, {"handler_features", 1}, {"s3_client", 1},
     {"table_store", 3},  {"canary", 1},         {"schedules", 1},        {"kafka", 2},
     {"serverless", 1},   {"bulk_jobs", 1},      {"traced_calls", 1},     {"failover", 1},
     {"stateful_set", 1}, {"placement", 15}});
constexpr std::size_t period = 200;

// Smooth weighted round robin, so that every short range of seeds has about the same mix.
constexpr std::array<std::string_view, period> server_of_seed = [] {
  std::array<std::string_view, period> order;
  std::array<std::int64_t, shares.size()> credit = {};
  for (std::size_t seed = 1; seed <= period; ++seed) {
    for (std::size_t i = 0; i < shares.size(); ++i) credit[i] += shares[i].seeds;
    const auto next = static_cast<std::size_t>(std::ranges::max_element(credit) - credit.begin());
    credit[next] -= std::int64_t{period};
    order[seed % period] = shares[next].scenario;
  }
  return order;
}();
static_assert(std::ranges::all_of(shares, [](const Share& share) {
  return std::ranges::count(server_of_seed, share.scenario) == share.seeds;
}));

}  // namespace

std::span<const std::string_view> default_mix() { return server_of_seed; }

std::span<const std::string_view> swept_procedures() {
  static constexpr auto names = std::to_array<std::string_view>(
      {"seal", "relocation", "renewal", "repair", "wal_rollover", "election", "raft_compaction",
       "raft_snapshot", "raft_membership", "takeover", "handover", "move_replica", "remove_node",
       "replace_node", "replace_disk", "trim", "restore_point", "cold_start"});
  return names;
}

std::span<const Scenario> built_in_scenarios() {
  static constexpr std::array built_in = {
      Scenario{
          "single_node",
          "A single server keeps its guarantees under crashes and disk, network and clock faults.",
          single_node},
      Scenario{"raft_cluster",
               "The metadata Raft group stays consistent through crashes, partitions and "
               "membership changes.",
               raft_cluster},
      Scenario{"log_cluster",
               "Writers compete for a replicated log; every reader sees every acknowledged record.",
               log_cluster},
      Scenario{"table_store",
               "Reads and scans of a partition's rows are right through checkpoints.", table_store},
      Scenario{"handler_features", "Every feature of the C++ SDK behaves correctly under faults.",
               handler_features},
      Scenario{"cluster",
               "A cluster keeps its guarantees through crashes, partitions and lost disks.",
               cluster},
      Scenario{"generated",
               "Random services, handlers and operations on a cluster behave as the model says.",
               generator::run_generated},
      Scenario{"contract",
               "Retries, timeouts, retention, jobs and settings do what the manual promises.",
               contract::run_contract},
      Scenario{"backup",
               "A cluster that loses every disk is restored from its bucket, with each call "
               "exactly once.",
               backup_and_restore},
      Scenario{"bad_deployment",
               "A deployment with a lasting defect affects no other, and its retries end.",
               bad_deployment},
      Scenario{"scoped_objects",
               "Equal keys in different scopes share no state, promise, lock or result.",
               scoped_objects},
      Scenario{"flow_control",
               "Limits, rates and pauses hold through failovers, and tenants take turns.",
               flow_control},
      Scenario{"bulk_jobs",
               "A job acts exactly once on each invocation that matches, and on no other.",
               bulk_jobs},
      Scenario{"expiring_promises",
               "The promises of a workflow expire only if it never runs and no handler waits.",
               expiring_promises},
      Scenario{"expiring_state",
               "State expires whole, only when idle, and only under the current setting.",
               expiring_state},
      Scenario{"canary",
               "A canary receives its share of new invocations, and none after a rollback.",
               canary},
      Scenario{"kafka",
               "Each record of a topic starts one invocation, through rebalances and crashes.",
               kafka_subscriptions},
      Scenario{"schedules",
               "Each tick of a schedule starts one invocation, through crashes and clock steps.",
               scheduled_calls},
      Scenario{"serverless",
               "Calls to Lambda and Cloud Run carry the right credentials, and run exactly once.",
               serverless_calls},
      Scenario{"follower_reads",
               "Shared handlers that run on followers are linearizable, or stale within the bound.",
               follower_reads},
      Scenario{"traced_calls",
               "Spans link up across failovers, and a faulty collector costs only spans.",
               traced_calls},
      Scenario{"stateful_set",
               "Nodes that an orchestrator scales and replaces stay one cluster and lose no call.",
               stateful_set},
      Scenario{"failover",
               "When one node of a loaded cluster fails, no client of another waits over 1.2 s.",
               failover},
      Scenario{"s3_client", "The S3 client reports what a faulty service has really done.",
               s3_client},
      Scenario{"placement",
               "Replicas and leaders move, and nodes are removed, under faults and a light load.",
               placement},
      Scenario{"takeover", "Another node takes over when a leader dies, freezes or is cut off.",
               procedure_scenario<ClusterProcedure::takeover>},
      Scenario{"handover", "A leader hands over on SIGTERM, or at an operator's command.",
               procedure_scenario<ClusterProcedure::handover>},
      Scenario{"move_replica",
               "Replicas start from snapshots when a node is drained or the replication rises.",
               procedure_scenario<ClusterProcedure::move_replica>},
      Scenario{"remove_node", "A node is drained and removed, and joins again with an empty disk.",
               procedure_scenario<ClusterProcedure::remove_node>},
      Scenario{"replace_node",
               "The replicas of a dead node are replaced, after a timeout or a drain.",
               procedure_scenario<ClusterProcedure::replace_node>},
      Scenario{"replace_disk",
               "A node that has lost its disk joins again, and the lost copies are restored.",
               procedure_scenario<ClusterProcedure::replace_disk>},
      Scenario{"trim", "Replicas take checkpoints and snapshots, and the log is trimmed.",
               procedure_scenario<ClusterProcedure::trim>},
      Scenario{"restore_point", "Logs and snapshots are uploaded, and become a restore point.",
               procedure_scenario<ClusterProcedure::restore_point>},
      Scenario{"cold_start", "All nodes recover after they have lost power at once.",
               procedure_scenario<ClusterProcedure::cold_start>},
      Scenario{"seal", "A new writer seals the log of a failed one, and repairs its tail.",
               procedure_scenario<LogProcedure::seal>},
      Scenario{"relocation", "A new writer copies the tail to spare nodes, for want of a quorum.",
               procedure_scenario<LogProcedure::relocation>},
      Scenario{"renewal", "A writer moves to a new loglet while it has records in flight.",
               procedure_scenario<LogProcedure::renewal>},
      Scenario{"repair", "The records of a lost disk are copied to other nodes.",
               procedure_scenario<LogProcedure::repair>},
      Scenario{"wal_rollover", "The WAL begins new segments, and retires those that are trimmed.",
               procedure_scenario<LogProcedure::wal_rollover>},
      Scenario{"election", "The metadata group replaces a failed leader.",
               procedure_scenario<RaftProcedure::election>},
      Scenario{"raft_compaction", "Each member replaces its snapshot and shortens its log.",
               procedure_scenario<RaftProcedure::compaction>},
      Scenario{"raft_snapshot", "A member that is behind the compacted log receives a snapshot.",
               procedure_scenario<RaftProcedure::snapshot>},
      Scenario{"raft_membership",
               "The metadata group adds, demotes or removes a member, or transfers its leadership.",
               procedure_scenario<RaftProcedure::membership>},
      Scenario{"journal",
               "Simulator self-test: a minimal journal server keeps every acknowledged value.",
               journal<Bug::none>},
      Scenario{"journal_answers_before_sync",
               "Deliberate bug: the journal server acknowledges before it syncs.",
               journal<Bug::answers_before_sync>, "acked-is-durable"},
      Scenario{"journal_forgets_the_folder",
               "Deliberate bug: the journal server never syncs its directory.",
               journal<Bug::forgets_the_folder>, "acked-is-durable"},
      Scenario{"journal_stops_at_torn_records",
               "Deliberate bug: the journal server ignores the files after a torn record.",
               journal<Bug::stops_at_torn_records>, "acked-is-durable"},
      Scenario{"journal_goes_on_after_failed_sync",
               "Deliberate bug: the journal server trusts a sync that follows a failed one.",
               journal<Bug::goes_on_after_failed_sync>, "acked-is-durable"},
      Scenario{"journal_assumes_whole_reads",
               "Deliberate bug: the journal server treats a partial read as a whole request.",
               journal<Bug::assumes_whole_reads>, "nothing-invented"},
      Scenario{"journal_depends_on_addresses",
               "Deliberate bug: a delay in the journal server depends on a memory address.",
               journal<Bug::depends_on_addresses>, "harness.nondeterminism"},
  };
  return built_in;
}

}  // namespace perdure::sim
