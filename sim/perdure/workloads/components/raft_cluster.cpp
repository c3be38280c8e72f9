#include "sim/perdure/workloads/components/raft_cluster.h"

#include <fmt/format.h>

#include <algorithm>

#include "engine/io/fibers.h"
#include "engine/io/random.h"
#include "engine/metadata/group_members.h"
#include "engine/metadata/metadata_client.h"
#include "engine/rpc/rpc.h"
#include "sim/framework/world/guests.h"
#include "sim/perdure/check/raft_history.h"
#include "sim/perdure/workloads/components/leader_trouble.h"
#include "sim/perdure/workloads/components/raft_guest.h"

namespace perdure::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Duration chaos = seconds(40);
constexpr Duration heal = seconds(60);
constexpr std::uint32_t registers = 3;

struct RaftPlan {
  std::uint32_t voters = 3, spares = 1, clients = 3;
  Duration between_calls = milliseconds(100);
  Duration election_timeout = milliseconds(1000);
  std::vector<NodeId> members;  // hosts of the group, spares at the end
  std::vector<NodeId> in;       // those that the operators want
  bool chaos_over = false;
  std::uint32_t clients_done = 0;
};

// Limits are drawn tiny, so that seams that are rare in life are met in every run.
RaftGuestOptions draw_options(const Experiment& experiment, const RaftPlan& plan, NodeId self) {
  Dice dice = experiment.dice("raft.options");  // the same on every member
  RaftGuestOptions options;
  options.segment_bytes = (32u << 10) << dice.below(4);
  metadata::RaftMetadataOptions& metadata = options.metadata;
  metadata.self = self;
  metadata.group = 0xC1;
  metadata.snapshot_after_bytes = 64u << dice.below(8);
  metadata.raft.election_timeout = plan.election_timeout;
  metadata.raft.heartbeat_every = metadata.raft.election_timeout / 5;
  metadata.raft.batch_bytes = 64u << dice.below(8);
  metadata.raft.window_messages = static_cast<std::uint32_t>(1 + dice.below(16));
  metadata.raft.entries_kept = dice.log_between(1, 50) - 1;
  metadata.raft.snapshot_part_bytes = 16u << dice.below(10);
  if (self <= plan.members.at(plan.voters - 1)) {
    for (std::uint32_t i = 0; i < plan.voters; ++i) {
      metadata.first_members.voters.push_back(plan.members[i]);
    }
  }
  return options;
}

// One client: reads and writes of registers, one after the other, as long as chaos lasts;
// then, in fair weather, a last write and a read of each that must go well.
class RegisterClient {
 public:
  RegisterClient(Universe& universe, io::World& world, RaftPlan& plan, RegisterHistory& history,
                 std::uint32_t number)
      : universe_(universe),
        world_(world),
        plan_(plan),
        history_(history),
        number_(number),
        rpc_(world),
        members_(rpc_),
        client_(world.fibers, members_, [&plan] { return plan.members; }) {}

  void run() {
    while (!plan_.chaos_over) {
      const std::string key = "r" + std::to_string(below("key", registers));
      const Duration patience = milliseconds(500 + below("patience", 3000));
      const std::uint64_t verb = below("verb", 8);
      if (verb == 0) {
        watch(key, patience);
      } else if (verb < 4) {
        (void)read(key, patience);
      } else {
        (void)write(key, patience);
      }
      const auto pause = static_cast<std::uint64_t>(plan_.between_calls.count());
      if (!world_.fibers.sleep_until(world_.fibers.now() + Duration(below("pause", 2 * pause)))) {
        return;
      }
    }
    for (std::uint32_t n = 0; n < registers; ++n) {
      const std::string key = "r" + std::to_string(n);
      while (!write(key, seconds(10))) {
        if (!world_.fibers.sleep_until(world_.fibers.now() + milliseconds(50))) return;
      }
      while (!read(key, seconds(10))) {
        if (!world_.fibers.sleep_until(world_.fibers.now() + milliseconds(50))) return;
      }
    }
    ++plan_.clients_done;
  }

 private:
  std::uint64_t below(std::string_view what, std::uint64_t n) {
    return world_.random.below(what, n);
  }

  bool read(const std::string& key, Duration patience) {
    const std::size_t call =
        history_.begin({.span = {}, .key = key, .is_read = true, .value = {}}, now());
    const auto found = client_.get(key, world_.fibers.now() + patience);
    if (found) {
      seen_[key] = found->version;
      history_.call(call).version = found->version;
      history_.call(call).value = found->value;
    }
    history_.end(call, now(), found ? RegisterCall::End::done : RegisterCall::End::unknown);
    return found.has_value();
  }

  // Any member answers, with what it has: that may be old, but no other than what was written.
  void watch(const std::string& key, Duration patience) {
    const std::uint64_t known = seen_[key];
    const auto found = client_.wait_newer(key, known, world_.fibers.now() + patience);
    if (!found) return;
    history_.watched(key, known, found->version, found->value);
    seen_[key] = found->version;
  }

  bool write(const std::string& key, Duration patience) {
    const std::string value = fmt::format("c{}-{}", number_, ++written_);
    const std::uint64_t expected = seen_[key];
    const std::size_t call =
        history_.begin({.span = {}, .key = key, .version = expected, .value = value}, now());
    metadata::Proposal proposal{
        .id = {.high = world_.random.draw("id"), .low = world_.random.draw("id")}};
    proposal.writes.push_back({.key = key, .expected = expected, .value = value});
    const auto done = client_.compare_and_set(std::move(proposal), world_.fibers.now() + patience);
    if (done) {
      seen_[key] = expected + 1;
      history_.end(call, now(), RegisterCall::End::done);
      return true;
    }
    const bool conflict = done.error().code == Code::conflict;
    history_.end(call, now(), conflict ? RegisterCall::End::conflict : RegisterCall::End::unknown);
    // Whoever lost, or does not know, looks again.
    (void)read(key, patience);
    return false;
  }

  Nanos now() const { return universe_.loop.now(); }

  Universe& universe_;
  io::World& world_;
  RaftPlan& plan_;
  RegisterHistory& history_;
  const std::uint32_t number_;
  rpc::Rpc rpc_;
  metadata::GroupMembers members_;
  metadata::MetadataClient client_;
  std::map<std::string, std::uint64_t> seen_;
  std::uint64_t written_ = 0;
};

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
  // These outlive the fibers that know them.
  RaftPlan plan;
  std::optional<Experiment> experiment(std::in_place, config);
  const auto report = [&](Finding finding) { experiment->report(std::move(finding)); };
  RegisterHistory history(report);
  RaftWitnesses witnesses{.group = RaftGroup(report), .rules = RaftRules(report)};
  Universe& universe = experiment->universe();
  RaftPost post(universe);
  experiment->explore_races(Trigger::Where::cluster);

  Dice dice = experiment->dice("raft.plan");
  const auto setting = [&experiment](std::string_view name, std::uint64_t drawn) {
    return static_cast<std::uint32_t>(experiment->setting(name, drawn));
  };
  plan.voters = std::max(setting("cluster.voters", dice.below(2) == 0 ? 3 : 5), 1u);
  plan.spares = setting("limit.spares", dice.below(3));
  plan.clients = setting("workload.clients", 2 + dice.below(3));
  plan.between_calls =
      experiment->setting_ms("workload.gap_ms", milliseconds(dice.log_between(20, 400)));
  plan.election_timeout =
      experiment->setting_ms("limit.election_ms", milliseconds(dice.log_between(60, 1200)));
  const std::uint32_t operators = setting("limit.operators", dice.below(3));
  // In so many election timeouts; 0: none.
  const std::uint32_t trouble_every =
      setting("limit.trouble_every", dice.below(4) == 0 ? 0 : dice.log_between(2, 40));

  faults::Victims victims;
  std::vector<Host*> hosts;
  for (std::uint32_t i = 1; i <= plan.voters + plan.spares; ++i) {
    const std::string name = fmt::format("n{}", i);
    hosts.push_back(&universe.add_host({.name = name}));
    plan.members.push_back(hosts.back()->node());
    if (i <= plan.voters) plan.in.push_back(hosts.back()->node());
    victims.nodes.push_back(name);
  }
  for (Host* host : hosts) {
    host->start(raft_guest(universe, *host, witnesses, post,
                           draw_options(*experiment, plan, host->node())));
  }
  for (std::uint32_t i = 1; i <= plan.clients; ++i) {
    const std::string name = fmt::format("client{}", i);
    victims.helpers.push_back(name);
    universe.add_host({.name = name, .helper = true})
        .start(on_shard_0([&universe, &plan, &history, i](io::World& world) {
          RegisterClient(universe, world, plan, history, i).run();
        }));
  }
  for (std::uint32_t i = 1; i <= operators; ++i) {
    universe.add_host({.name = fmt::format("operator{}", i), .helper = true})
        .start(on_shard_0([&plan](io::World& world) { operate(world, plan); }));
  }
  if (setting("limit.flooded", dice.below(2)) != 0) {
    universe.add_host({.name = "flood", .helper = true})
        .start(on_shard_0([&plan](io::World& world) { flood(world, plan); }));
  }

  LeaderTrouble trouble(universe, witnesses.rules, post, plan.election_timeout);
  if (trouble_every > 0) trouble.begin(trouble_every * plan.election_timeout);
  const bool went_through = experiment->chaos(victims, chaos * (experiment->explores() ? 2 : 1));
  trouble.end();
  plan.chaos_over = true;
  const bool healed =
      went_through && experiment->heal(heal, [&] { return plan.clients_done == plan.clients; });
  if (healed) history.judge();
  if (healed && !universe.loop.stopped()) (void)trouble.drill();
  Verdict verdict = experiment->verdict();
  verdict.drawn += fmt::format(
      "; {} voters, {} spares, {} operators; {} terms, {} entries, {} calls, {} with unknown "
      "outcome",
      plan.voters, plan.spares, operators, witnesses.group.elections(), witnesses.group.committed(),
      history.size(), history.in_doubt());
  if (history.undecided() > 0) verdict.marks["metadata-register.undecided"] = history.undecided();
  experiment.reset();  // before what its fibers know
  return verdict;
}

}  // namespace perdure::sim
