#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <set>
#include <utility>

#include "engine/metadata/group_members.h"
#include "engine/metadata/metadata_client.h"
#include "engine/rpc/rpc.h"
#include "faults/catalogue.h"
#include "sim/framework/sweep/sweep.h"
#include "sim/framework/world/guests.h"
#include "sim/perdure/cluster/settling.h"
#include "sim/perdure/workloads/components/raft_hosts.h"
#include "sim/perdure/workloads/procedures/procedures.h"
#include "sim/perdure/workloads/procedures/redial.h"

namespace perdure::sim {
namespace {

using metadata::GroupAct;
using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Duration election_timeout = milliseconds(300);
// docs/design/simulator.md gives the waits of correct code beside these bounds.
constexpr Duration election_bound = 8 * election_timeout;
constexpr Duration catching_up_bound = seconds(5);
constexpr Duration change_bound = seconds(6);
constexpr Duration compaction_bound = seconds(10);  // It depends on how much the clients write.
constexpr Duration group_setup_timeout = seconds(60);

std::string_view verb_of(GroupAct act) {
  switch (act) {
    case GroupAct::add: return "add";
    case GroupAct::remove: return "remove";
    case GroupAct::transfer: return "transfer to";
    case GroupAct::demote: return "demote";
  }
  std::unreachable();
}

class RaftProcedureRun {
 public:
  RaftProcedureRun(const Config& config, RaftProcedure procedure)
      : procedure_(procedure),
        group_(config, faults::all_kinds()),
        experiment_(group_.experiment()),
        plan_(group_.plan()),
        sweep_(experiment_.sweep()),
        dice_(experiment_.dice("procedure")) {}

  Verdict run() {
    if (prepare()) {
      sweep_.begin(describe());
      begin();
      if (sweep_.run()) restart_and_read_all();
    }
    return group_.verdict();
  }

 private:
  Loop& loop() { return experiment_.universe().loop; }
  const raft::Raft* leader() const { return group_.rules().leader(); }
  Host& host_of(NodeId node) const { return *group_.hosts()[node.raw() - 1]; }
  Host& some_follower() {
    std::vector<NodeId> voters = leader()->configuration().voters;
    std::erase(voters, *leader()->leader());
    return host_of(voters[dice_.below(voters.size())]);
  }
  bool commits_more(std::uint64_t entries) {
    return comes_to_be(experiment_, group_setup_timeout, "liveness.forming",
                       [this, entries, first = Index()]() mutable {
                         if (leader() != nullptr && first == Index()) first = leader()->commit();
                         return leader() != nullptr && leader()->commit() >= first + entries
                                    ? ""
                                    : "the group commits too little";
                       });
  }

  bool compacts_its_log() {
    return comes_to_be(
        experiment_, 10 * group_setup_timeout, "liveness.forming", [this, last = leader()->last()] {
          return leader() != nullptr && !leader()->term_of(last) ? "" : "the log is not compacted";
        });
  }

  bool prepare() {
    constexpr std::array<std::uint64_t, 6> usual_voters = {2, 3, 3, 3, 4, 5};
    const bool needs_spare_voter =
        procedure_ == RaftProcedure::election || procedure_ == RaftProcedure::snapshot;
    plan_.voters =
        experiment_.setting_within("cluster.voters", usual_voters[dice_.below(usual_voters.size())],
                                   needs_spare_voter ? 3 : 2, 9);
    if (procedure_ == RaftProcedure::compaction) plan_.snapshot_after_bytes = 256;
    plan_.spares = 1;
    plan_.clients = 2;
    plan_.between_calls = milliseconds(60);
    plan_.election_timeout = election_timeout;
    plan_.call_timeout_max = milliseconds(300);
    variant_ = experiment_.setting("limit.variant", dice_.below(12));
    redial_restarted_hosts(experiment_.universe());
    group_.start();
    if (!commits_more(dice_.between(3, 12))) return false;
    if (procedure_ == RaftProcedure::snapshot) {
      absent_ = &some_follower();
      absent_->crash(Death::power_loss);
    }
    const bool needs_snapshot = absent_ != nullptr || procedure_ == RaftProcedure::compaction;
    if (needs_snapshot && !compacts_its_log()) return false;
    if (!experiment_.begin_faults({.nodes = group_.names(), .helpers = {}})) return false;
    // The procedure then begins beside an entry that only some members have.
    (void)experiment_.universe().run_until(loop().now() + nanos(group_setup_timeout), [this] {
      return leader() != nullptr && leader()->commit() < leader()->last();
    });
    return !loop().stopped();
  }

  void begin() {
    const NodeId led_by = *leader()->leader();
    const std::string& node = host_of(led_by).name();
    switch (procedure_) {
      case RaftProcedure::election:
        return sweep_.inject(std::array{death(node), outage(node), pause(node),
                                        isolation(node, group_.names())}[variant_ % 4]);
      case RaftProcedure::compaction: return;
      case RaftProcedure::snapshot: return absent_->restart();
      case RaftProcedure::membership: break;
    }
    const GroupAct act = std::array{GroupAct::add, GroupAct::remove, GroupAct::demote,
                                    GroupAct::transfer}[variant_ % 4];
    if (act == GroupAct::add) return command(act, plan_.members.back());
    removes_ = act != GroupAct::transfer;
    command(act, removes_ && variant_ / 4 != 1 ? led_by : some_follower().node());
  }

  // The operator repeats a command until the group accepts or refuses it.
  void command(GroupAct act, NodeId node) {
    const std::string what = fmt::format("{} n{}", verb_of(act), node.raw());
    if (act == GroupAct::demote) demoted_.insert(node);
    experiment_.universe().recorder.tell_fault(Life(), "operator", "operator: " + what, 0);
    commands_.push_back(what);
    experiment_.universe()
        .add_host({.name = fmt::format("operator{}", commands_.size()), .helper = true})
        .start(on_shard_0([this, act, node, index = commands_.size() - 1](io::World& world) {
          rpc::Rpc rpc(world);
          metadata::GroupMembers members(rpc);
          metadata::MetadataClient client(world.fibers, members, [this] { return plan_.members; });
          Result<void> done;
          do {
            done = client.act(act, node, world.fibers.now() + seconds(1));
          } while (!done && done.error().code == Code::timed_out && act != GroupAct::transfer);
          commands_[index].clear();
        }));
  }

  Procedure describe() {
    Procedure described{
        .nodes = group_.names(),
        .goals = {{"liveness.election", election_bound, [this](Nanos) { return unled(); }},
                  {"liveness.catching_up", catching_up_bound, [this](Nanos) { return lagging(); }},
                  {"liveness.membership", change_bound, [this](Nanos) { return unchanged(); },
                   true}},
        .tolerates = [this](const auto& permanent) { return tolerates(permanent); },
        .adjust_faults = [this](const IoStep& step, auto& all) { adjust_faults(step, all); },
        .on_fault =
            [this](const SecondFault& fault) { has_death_ = has_death_ || fault.is_lasting(); }};
    if (procedure_ != RaftProcedure::compaction) return described;
    const Recorder& recorder = experiment_.universe().recorder;
    const std::uint64_t wanted = recorder.hits("raft.compacted") + plan_.voters;
    described.goals.push_back({"liveness.compaction", compaction_bound, [&recorder, wanted](Nanos) {
                                 return recorder.hits("raft.compacted") < wanted
                                            ? "too few logs were compacted"
                                            : "";
                               }});
    return described;
  }

  std::string unled() const {
    if (leader() == nullptr) return "the group has no leader";
    if (leader()->settled() && leader()->commit() == leader()->last()) return "";
    return fmt::format("the leader n{} has not committed entry {}", leader()->leader()->raw(),
                       leader()->commit().next().raw());
  }

  std::string lagging() const {
    if (leader() == nullptr) return "";
    for (const Host* host : group_.hosts()) {
      const NodeId node = host->node();
      if (node == leader()->leader() || !leader()->configuration().is_member(node) ||
          sweep_.is_affected(host->name()) || leader()->match_of(node) >= leader()->commit())
        continue;
      return fmt::format("{} has not caught up with the leader", host->name());
    }
    return "";
  }

  std::string unchanged() const {
    for (const std::string& what : commands_) {
      if (!what.empty()) return fmt::format("the command '{}' has not ended", what);
    }
    if (leader() == nullptr) return "";
    for (const NodeId node : leader()->configuration().learners) {
      if (!demoted_.contains(node))
        return fmt::format("the learner n{} has not become a voter", node.raw());
    }
    return "";
  }

  // Raft promises nothing for a member that forgets its vote or its log.
  bool tolerates(const std::vector<SecondFault>& permanent) const {
    return std::ranges::all_of(permanent,
                               [](const SecondFault& each) { return each.kind() == "death"; }) &&
           2 * permanent.size() < plan_.voters - (removes_ ? 1 : 0);
  }

  void adjust_faults(const IoStep& step, std::vector<SecondFault>& all) {
    const auto add = [&](std::string name, GroupAct act, NodeId node) {
      all.push_back({.name = std::move(name), .action = [this, act, node] { command(act, node); }});
    };
    add("add_member", GroupAct::add, plan_.members.back());
    if (step.host->helper()) return;
    add("transfer:" + step.host->name(), GroupAct::transfer, step.host->node());
    add("demote:" + step.host->name(), GroupAct::demote, step.host->node());
    // A demotion is refused if it would end the quorum beside a dead member, but a removal is not.
    if (!has_death_) add("remove:" + step.host->name(), GroupAct::remove, step.host->node());
  }

  void restart_and_read_all() {
    for (Host* host : group_.hosts()) host->crash(Death::power_loss);
    for (Host* host : group_.hosts()) host->restart();
    (void)group_.finish(group_setup_timeout);
  }

  const RaftProcedure procedure_;
  RaftHosts group_;
  Experiment& experiment_;
  RaftPlan& plan_;
  Sweep& sweep_;
  Dice dice_;
  std::uint64_t variant_ = 0;
  Host* absent_ = nullptr;
  bool removes_ = false, has_death_ = false;
  std::set<NodeId> demoted_;
  std::vector<std::string> commands_;  // Each is emptied when it has ended.
};

}  // namespace

Verdict run_procedure(const Config& config, RaftProcedure procedure) {
  return RaftProcedureRun(config, procedure).run();
}

}  // namespace perdure::sim
