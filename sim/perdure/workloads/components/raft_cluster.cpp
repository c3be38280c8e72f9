#include "sim/perdure/workloads/components/raft_cluster.h"

#include <fmt/format.h>

#include <algorithm>

#include "engine/io/fibers.h"
#include "engine/io/random.h"
#include "engine/metadata/group_members.h"
#include "engine/metadata/metadata_client.h"
#include "engine/rpc/rpc.h"
#include "sim/framework/world/guests.h"
#include "sim/perdure/workloads/components/leader_trouble.h"
#include "sim/perdure/workloads/components/raft_hosts.h"

namespace perdure::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Duration chaos = seconds(40);
constexpr Duration heal = seconds(60);

// Now and then many proposals at once, none of which can happen: a leader that is cut off has a
// long end to his log then, longer than what his successor keeps of his own.
void flood(io::World& world, const RaftPlan& plan) {
  rpc::Rpc rpc(world);
  metadata::GroupMembers members(rpc);
  metadata::MetadataClient client(world.fibers, members, [&plan] { return plan.members; });
  const auto timeout = static_cast<std::uint64_t>(plan.election_timeout.count());
  while (!plan.chaos_over) {
    io::Group asking(world.fibers);
    for (std::uint64_t n = 1 + world.random.below("flood.many", 20); n > 0; --n) {
      asking.start("flood", [&] {
        metadata::Proposal proposal{.id = {.high = 0, .low = world.random.draw("id")}};
        proposal.writes.push_back({.key = "never", .expected = 1, .value = ""});
        (void)client.compare_and_set(std::move(proposal),
                                     world.fibers.now() + plan.election_timeout);
      });
    }
    asking.join();
    const Duration pause(world.random.below("flood.pause", 2 * timeout));
    if (!world.fibers.sleep_until(world.fibers.now() + pause)) return;
  }
}

// An operator: members come and go, leadership is given away.  Never fewer than two voters
// are wanted, and never more than all hosts.  Two of them do not wait for one another.
void operate(io::World& world, RaftPlan& plan) {
  rpc::Rpc rpc(world);
  metadata::GroupMembers members(rpc);
  metadata::MetadataClient client(world.fibers, members, [&plan] { return plan.members; });
  std::vector<NodeId>& in = plan.in;
  while (!plan.chaos_over) {
    const Instant next =
        world.fibers.now() + milliseconds(100 + world.random.below("operator.pause", 5000));
    if (!world.fibers.sleep_until(next) || plan.chaos_over) return;
    const Instant deadline = world.fibers.now() + seconds(5);
    const NodeId node = plan.members[world.random.below("operator.who", plan.members.size())];
    const bool is_in = std::ranges::find(in, node) != in.end();
    if (!is_in) {
      if (!client.act(metadata::GroupAct::add, node, deadline)) continue;
      std::erase(in, node);  // the other one was faster
      in.push_back(node);
    } else if (in.size() > 2 && world.random.below("operator.what", 2) == 0) {
      // Whether it goes or not: what is not in is added again some day.
      std::erase(in, node);
      (void)client.act(metadata::GroupAct::remove, node, deadline);
    } else {
      (void)client.act(metadata::GroupAct::transfer, node, deadline);
    }
  }
}

}  // namespace

Verdict raft_cluster(const Config& config) {
  RaftHosts group(config);
  Experiment& experiment = group.experiment();
  Universe& universe = experiment.universe();
  RaftPlan& plan = group.plan();
  experiment.explore_races(Trigger::Where::cluster);

  Dice dice = experiment.dice("raft.plan");
  const auto setting = [&experiment](std::string_view name, std::uint64_t drawn) {
    return static_cast<std::uint32_t>(experiment.setting(name, drawn));
  };
  plan.voters = std::max(setting("cluster.voters", dice.below(2) == 0 ? 3 : 5), 1u);
  plan.spares = setting("limit.spares", dice.below(3));
  plan.clients = setting("workload.clients", 2 + dice.below(3));
  plan.between_calls =
      experiment.setting_ms("workload.gap_ms", milliseconds(dice.log_between(20, 400)));
  plan.election_timeout =
      experiment.setting_ms("limit.election_ms", milliseconds(dice.log_between(60, 1200)));
  const std::uint32_t operators = setting("limit.operators", dice.below(3));
  // In so many election timeouts; 0: none.
  const std::uint32_t trouble_every =
      setting("limit.trouble_every", dice.below(4) == 0 ? 0 : dice.log_between(2, 40));

  group.start();
  const faults::Victims victims = {.nodes = group.names(), .helpers = group.client_names()};
  for (std::uint32_t i = 1; i <= operators; ++i) {
    universe.add_host({.name = fmt::format("operator{}", i), .helper = true})
        .start(on_shard_0([&plan](io::World& world) { operate(world, plan); }));
  }
  if (setting("limit.flooded", dice.below(2)) != 0) {
    universe.add_host({.name = "flood", .helper = true})
        .start(on_shard_0([&plan](io::World& world) { flood(world, plan); }));
  }

  LeaderTrouble trouble(universe, group.rules(), group.post(), plan.election_timeout);
  if (trouble_every > 0) trouble.begin(trouble_every * plan.election_timeout);
  const bool went_through = experiment.chaos(victims, chaos * (experiment.explores() ? 2 : 1));
  trouble.end();
  if (went_through && group.finish(heal)) (void)trouble.drill();
  Verdict verdict = group.verdict();
  verdict.drawn += fmt::format("; {} operators", operators);
  return verdict;
}

}  // namespace perdure::sim
