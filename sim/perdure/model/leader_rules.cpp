#include "sim/perdure/model/leader_rules.h"
#include "sim/perdure/cluster/shard_view.h"

#include <fmt/format.h>

#include <algorithm>

namespace perdure::sim {
namespace {

constexpr std::uint32_t sightings_max = 4;  // a second apart

// A new leader may not have reached the invocation in its scan yet.
bool may_be_deriving(const host::Scheduler& scheduler) {
  const auto parked = scheduler.parked();
  return scheduler.has_ready() ||
         std::ranges::find(parked, "derive", &host::Scheduler::Waiting::name) != parked.end();
}

}  // namespace

void LeaderRules::check(Host& host) {
  const Nanos now = universe_.loop.now();
  for (const ShardView& shard : shards_on(host)) {
    if (!shard.replicas() || shard.has_stopped()) continue;
    for (const auto& [number, replica] : shard.replicas()->all()) {
      const processor::Partition* const partition = replica->partition();
      if (partition == nullptr || !partition->leads()) continue;
      if (const MirrorRows* rows = timeline_.replicas().rows_of(host, number)) {
        partition->check_leader_against(rows->rows());
      }
      const Lsn applied = partition->applied();
      for (const auto& attempt : shard.invoker()->list(number, std::nullopt, SIZE_MAX)) {
        const InvocationState& state = timeline_.state_at(attempt.id, applied);
        if (!attempt.in_flight || state.may_have_attempt()) continue;
        report(host, attempt.id,
               fmt::format("has an attempt, but is {}",
                           state.waits_for_slot ? "waiting for a slot" : name_of(state.stage)));
      }
      if (shard.is_paused()) continue;  // The invoker is told after the resume.
      for (const wire::InvocationId& id : timeline_.live_in(number)) {
        const InvocationState& state = timeline_.state_at(id, applied);
        if (!state.may_have_attempt() || shard.invoker()->find(id)) continue;
        if (may_be_deriving(host.shard(shard.index()).scheduler())) continue;
        Suspicion& suspicion = suspicions_[{id, partition->epoch(), state.entered}];
        if (now < suspicion.seen_at + second || applied <= suspicion.applied) continue;
        // The invoker may have given it up for a record that is still in flight, such as Enqueue.
        const std::size_t in_flight = suspicion.times == 0 ? partition->pending() : 0;
        suspicion = {.seen_at = now, .applied = applied + in_flight, .times = suspicion.times + 1};
        if (suspicion.times < sightings_max) continue;
        report(host, id, "should run, but the invoker has not known of it for seconds");
      }
    }
  }
}

void LeaderRules::report(const Host& host, const wire::InvocationId& id, std::string_view what) {
  universe_.loop.report({.check = "leader-follows-log",
                         .subject = "invoker",
                         .detail = fmt::format("on {}, {} {}", host.name(), id.text(), what)});
}

}  // namespace perdure::sim
