#include "sim/perdure/workloads/flow/flow_control.h"

#include <fmt/format.h>

#include <functional>
#include <optional>

#include "engine/node/rooms.h"
#include "sim/perdure/check/at_rest.h"
#include "sim/perdure/cluster/fleet.h"
#include "sim/perdure/cluster/node_guest.h"
#include "sim/perdure/cluster/serving.h"
#include "sim/perdure/workloads/flow/flow_workload.h"

namespace perdure::sim {
namespace {

// Longer than the minute for which a leader may sleep before it erases a rate counter.
constexpr Duration flow_rest_timeout = std::chrono::seconds(90);

std::string flow_held_by(const Fleet& fleet) {
  for (Host* const host : fleet.hosts()) {
    if (std::string held = held_at_rest(*host); !held.empty()) return held;
    for (const node::Shard::Rooms* const rooms : rooms_on(*host)) {
      const processor::Handlers::FlowLoad load = rooms->handlers->flow_load();
      if (load.waiting + load.lanes + load.slots + load.permit_requests == 0) continue;
      return fmt::format("{} counts {} waiting invocations, {} lanes, {} slots and {} requests",
                         host->name(), load.waiting, load.lanes, load.slots, load.permit_requests);
    }
  }
  return "";
}

void expect_nothing_left(Experiment& experiment, std::string check,
                         const std::function<std::string()>& left) {
  Loop& loop = experiment.universe().loop;
  const Nanos deadline = loop.now() + nanos(flow_rest_timeout);
  while (!loop.stopped() && !left().empty()) {
    if (loop.now() >= deadline) {
      return experiment.report({.check = std::move(check), .subject = "flow", .detail = left()});
    }
    loop.run(loop.now() + 250 * millisecond);
  }
}

}  // namespace

Verdict flow_control(const Config& config) {
  // Lost disks need the budget that only the scenario `cluster` keeps.
  std::optional<Experiment> experiment(
      std::in_place, config,
      std::set{faults::Kind::wipe_disk, faults::Kind::bit_rot, faults::Kind::misdirected_write});
  const auto report = [&](Finding finding) { experiment->report(std::move(finding)); };
  Universe& universe = experiment->universe();
  experiment->explore_races(Trigger::Where::cluster);
  FleetShape shape = draw_fleet(*experiment);
  shape.upgraded_in.clear();  // An older release refuses limits.
  Replicas replicas(universe, report, shape.copies);
  Timeline timeline(universe, replicas);
  LeaderRules leaders(universe, timeline);
  RaftGroup group(report);
  const Fleet fleet(*experiment, shape, draw_node_options(*experiment), replicas, group);
  for (Host* host : fleet.hosts()) keep_looking_inside(universe, *host, &leaders);
  FlowWorkload workload(*experiment, replicas, fleet.hosts(), FlowWorkload::Use::alone);

  const Duration heal = experiment->setting_ms("time.heal_ms", std::chrono::seconds(400));
  experiment->have_fair_weather(true);
  bool is_ready = experiment->heal(heal, [&] { return fleet.unformed().empty(); });
  workload.start();
  is_ready = is_ready && experiment->heal(heal, [&] { return workload.is_set_up(); });
  if (is_ready) {
    experiment->have_fair_weather(false);
    const faults::Victims victims = {
        .nodes = fleet.names(),
        .helpers = {std::string(gates_host)},
        .marks = {"processor.leader.announced", "invoker.attempt.started",
                  "processor.outbox.delayed", "node.checkpoint.done"}};
    const bool survived = experiment->chaos(victims, std::chrono::seconds(25));
    workload.stop();
    if (survived && experiment->heal(heal, [&] { return workload.finished(); })) {
      expect_nothing_left(*experiment, "debt-remains", [&] { return workload.leftover(); });
      expect_nothing_left(*experiment, "memory-remains", [&] { return flow_held_by(fleet); });
    }
  }
  Verdict verdict = experiment->verdict();
  verdict.drawn += fmt::format("; {} nodes, replication {}", shape.nodes, shape.copies);
  experiment.reset();  // ends the fibers that use the objects above
  return verdict;
}

}  // namespace perdure::sim
