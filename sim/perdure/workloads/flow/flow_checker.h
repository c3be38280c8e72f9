// Checks the decisions of flow control in the committed records of all partitions.
//
//     flow-limit    a slot or a permit was given beyond a concurrency limit, an invocation runs
//                   without the permit that it needs, or a permit was freed under its holder
//     flow-rate     more invocations were started than a rate allows
//     flow-paused   an invocation started although its service, deployment or queue is paused
//     flow-order    an invocation has overtaken another one of its lane
//
// A Dispatch names the schema version by which it was decided. For any other decision, the checker
// allows the most that a version which the leader can have had allows.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "engine/tables/rows.h"
#include "sim/framework/world/universe.h"
#include "sim/perdure/check/replicas.h"
#include "sim/perdure/workloads/flow/limit_history.h"

namespace perdure::sim {

class FlowChecker {
 public:
  using Id = wire::InvocationId;
  struct Invocation {
    wire::Target target;
    std::vector<FlowCounter> counters;
    std::uint64_t oldest_version = 0;  // of the schema, by which a leader can have decided about it
    std::uint64_t oldest_slot_version = 0;  // by which it can have been granted a slot
    tables::FlowState flow;
    bool is_paused = false;
    bool has_run = false;
  };

  // It follows only the invocations of these services.
  FlowChecker(Universe& universe, LimitHistory& limits, std::set<std::string> services);

  void follow(const CommittedRecord& committed);

  const Invocation* find(const Id& id) const;  // also after its end
  const std::set<Id>& live() const { return live_; }
  // Describes a flow row that is left although no invocation is live; empty if there is none.
  std::string leftover() const;

 private:
  using Permit = std::pair<Id, std::uint64_t>;  // with its ticket
  // The generic cell rate algorithm, with the most lenient time for each decision.
  struct RateUse {
    WallTime last_start;
    std::chrono::microseconds owed{0};  // at `last_start`, until the burst is whole again
    std::uint64_t version = 0;
  };
  // Rates are checked on a time that passes at least as fast as true time: the leader's wall clock,
  // plus all that steps of clocks and changes of the leader may have taken from it.
  struct Partition {
    const std::map<std::string, std::string, std::less<>>* rows = nullptr;
    Epoch epoch;                        // of the latest decision
    Duration lost_in_failovers = {};    // the most by which new leaders' clocks were behind
    Duration lost_before_record = {};   // by the time that the latest decision was committed
    WallTime last_decision;             // the earliest time at which its record was stamped
    WallTime last_stamp;                // of that record, by its leader's time
    Duration lost_in_corrections = {};  // by which the stamps have gone back
    std::map<FlowCounter, RateUse> rates;
    std::map<std::string, std::set<std::uint64_t>> lanes;  // their tickets
  };

  void follow_import(const CommittedRecord& committed);
  void follow_agreed_time(Partition& partition, WallTime stamp) const;
  void follow_leader(Partition& partition, const wire::Record& decision) const;
  Duration lost_time(const Partition& partition) const;
  void follow_invocation(const CommittedRecord& committed, const Id& id);
  void check_unlimited_start(const CommittedRecord& committed, const Id& id,
                             const Invocation& started, wire::DeploymentId deployment);
  void count_in(Partition& partition, const Id& id, const Invocation& invocation, bool is_added);
  void check_free_slot(const CommittedRecord& committed, const Id& id, Invocation started);
  void check_dispatch(const CommittedRecord& committed, const wire::Dispatch& dispatch,
                      const Invocation& before);
  void follow_permit(const CommittedRecord& committed, const std::string& key);
  void check_grant(const CommittedRecord& committed, const wire::RequestPermit& request);
  void check_rate(const CommittedRecord& committed, const FlowCounter& counter,
                  const Invocation& started, LimitHistory::Versions versions);
  void report(std::string check, const CommittedRecord& committed, const std::string& what);

  Universe& universe_;
  LimitHistory& limits_;
  const std::set<std::string> services_;
  std::map<Id, Invocation> invocations_;
  std::set<Id> live_;
  std::map<PartitionId, Partition> partitions_;
  std::map<FlowCounter, std::size_t> used_;  // slots, or permits if the counter is cluster-wide
  std::map<Permit, std::vector<FlowCounter>> granted_;
  // LimitHistory::settled() when a record was first appended there, by partition and LSN
  std::map<std::pair<std::uint64_t, std::uint64_t>, std::uint64_t> settled_at_append_;
};

}  // namespace perdure::sim
