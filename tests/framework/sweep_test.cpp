// Sweeps of a user's scenario.
#include "sim/framework/sweep/sweep.h"

#include <gtest/gtest.h>

#include <map>
#include <set>

#include "engine/base/bytes.h"
#include "sim/framework/sweep/choice.h"
#include "sim/framework/trace/why.h"
#include "tests/framework/seeds.h"

namespace perdure::framework {
namespace {

using namespace std::chrono_literals;

// The outcome of each branch, by the description of its step and its fault.
std::map<std::string, std::string> sweep(const Scenario& scenario) {
  sim::Plan plan = sim::with_branch({.seed = 1}, {});
  std::vector<std::pair<std::string, sim::Plan::Branch>> branches;
  const auto list = [&](const sim::SweptStep& step) {
    for (const std::string& fault : step.faults())
      branches.push_back({step.description + " / " + fault, {.nth = step.number, .fault = fault}});
    return std::string();
  };
  EXPECT_TRUE(run_seed(scenario, {.seed = 1, .plan = plan, .at_step = list}).passed());
  std::map<std::string, std::string> outcomes;
  for (const auto& [name, branch] : branches) {
    plan.branch = branch;
    outcomes[name] = run_one(scenario, 1, plan).finding.value_or(sim::Finding()).check;
  }
  return outcomes;
}

std::set<std::string> failures(const std::map<std::string, std::string>& outcomes) {
  std::set<std::string> failed;
  for (const auto& [name, check] : outcomes) {
    if (!check.empty()) failed.insert(name);
  }
  return failed;
}

// The node takes a lock file at its start, and removes it once it has written its state. With the
// bug, a start that finds the lock waits for a long time.
Scenario locking_node(bool has_bug) {
  const auto body = [has_bug](Simulation& simulation) {
    bool is_ready = false;
    simulation.add_node("n1", [&](io::Process& process) {
      is_ready = false;
      if (has_bug && process.disk.open("lock", io::Open::existing))
        (void)process.fibers.sleep_until(process.fibers.now() + 1500ms);
      if (!process.disk.open("lock", io::Open::create)) return;
      const auto state = process.disk.open("state", io::Open::create);
      if (!state || !(*state)->write_and_sync(0, as_bytes("x")) || !process.disk.remove("lock"))
        return;
      is_ready = true;
      idle(process);
    });
    simulation.add_sweep_goal("starts", 500ms, [&]() -> std::optional<std::string> {
      return is_ready ? std::nullopt : std::optional("n1 is not ready");
    });
    simulation.run();
  };
  return {.body = body, .faults_for = 100ms};
}

TEST(Sweep, FindsAStallThatNeedsAFaultAtOneStep) {
  EXPECT_EQ(failures(sweep(locking_node(false))), std::set<std::string>());
  const auto outcomes = sweep(locking_node(true));
  EXPECT_EQ(outcomes.at("n1: write state / crash:n1"), "starts");
  EXPECT_EQ(outcomes.at("n1: sync state / io_error:n1"), "starts");
  EXPECT_EQ(outcomes.at("n1: sync state / pause:n1"), "");
}

// Node n1 is ready once it has reached `needed` of the two others.
Scenario quorum_of(std::size_t needed, bool allows_death) {
  const auto body = [needed, allows_death](Simulation& simulation) {
    std::set<std::string> reached;
    bool is_up = false;
    simulation.add_node("n1", [&](io::Process& process) {
      is_up = true;
      const std::shared_ptr<void> down(nullptr, [&is_up](void*) { is_up = false; });
      while (reached.size() < needed && process.fibers.sleep_until(process.fibers.now() + 5ms)) {
        for (const char* peer : {"n2:1", "n3:1"}) {
          if (process.streams.connect(peer, process.fibers.now() + 50ms)) reached.insert(peer);
        }
      }
      idle(process);
    });
    for (const char* name : {"n2", "n3"}) {
      simulation.add_node(name, [](io::Process& process) {
        const auto listener = process.streams.listen("0.0.0.0:1");
        idle(process);
      });
    }
    simulation.add_sweep_goal("quorum", 2s, [&]() -> std::optional<std::string> {
      return !is_up || reached.size() >= needed ? std::nullopt : std::optional("no quorum");
    });
    if (allows_death) simulation.allow_lasting_fault_in_sweeps();
    simulation.run();
  };
  return {.body = body, .faults_for = 100ms};
}

TEST(Sweep, HoldsTheGoalsBesideADeadNodeOnlyIfThatIsAllowed) {
  EXPECT_EQ(failures(sweep(quorum_of(1, true))), std::set<std::string>());
  EXPECT_EQ(sweep(quorum_of(2, true)).at("n2 receives connect from n1 / death:n2"), "quorum");
  const auto outcomes = sweep(quorum_of(2, false));
  EXPECT_EQ(failures(outcomes), std::set<std::string>());
  EXPECT_FALSE(outcomes.contains("n2 receives connect from n1 / death:n2"));
  EXPECT_FALSE(outcomes.contains("n2 receives connect from n1 / lost_disk:n2"));
}

TEST(Sweep, LeavesOutTheFaultsThatAScenarioForbids) {
  Scenario scenario = locking_node(true);
  scenario.without_faults = {"process_crash"};
  EXPECT_FALSE(sweep(scenario).contains("n1: write state / crash:n1"));
}

TEST(Sweep, MayReadTheRealClockAtAStep) {
  int steps = 0;
  const auto at_step = [&steps](const sim::SweptStep& /*step*/) {
    if (std::chrono::steady_clock::now().time_since_epoch() > 0s) ++steps;
    return std::string();
  };
  const sim::Config config{
      .seed = 1, .plan = sim::with_branch({.seed = 1}, {}), .at_step = at_step};
  EXPECT_TRUE(run_seed(locking_node(false), config).passed());
  EXPECT_GT(steps, 0);
}

TEST(Sweep, SaysWhenABranchDoesNotExist) {
  const auto detail = [](sim::Plan::Branch branch) {
    return detail_of(locking_node(false), sim::with_branch({.seed = 1}, std::move(branch)));
  };
  EXPECT_TRUE(detail({.nth = 999, .fault = "crash:n1"}).contains("is not among them"));
  EXPECT_TRUE(detail({.nth = 1, .fault = "crash:n9"}).contains("use one of: outage:n1"));
}

TEST(Sweep, TakesTheNodeThatAMissedGoalNamesForTheStuckOne) {
  const Scenario scenario = {.body = [](Simulation& simulation) {
    for (const char* name : {"n1", "n2"}) simulation.add_node(name, idle);
    simulation.add_sweep_goal("ready", 10ms,
                              [] { return std::optional<std::string>("not yet: n2"); });
    simulation.run();
  }};
  EXPECT_EQ(run_one(scenario, 1, sim::with_branch({.seed = 1}, {})).finding.value().stuck, "n2");
}

TEST(Sweep, ExplainsAMissedGoalFromTheLastWarningAfterTheFault) {
  using sim::trace::What;
  sim::trace::Story story;
  story.about.check = "starts";
  story.about.subject = "bound";
  story.hosts.push_back({.name = "n1"});
  story.add({.host = 1, .what = What::mark, .level = io::Level::warn});
  story.add({.host = 1, .what = What::fault});
  const std::uint64_t event = story.add({.host = 1, .what = What::mark, .level = io::Level::info});
  story.add({.host = 1, .what = What::disk});
  EXPECT_EQ(origin_of_failure(story), event);
  const std::uint64_t warning =
      story.add({.host = 1, .what = What::mark, .level = io::Level::warn});
  story.add({.host = 1, .what = What::mark, .level = io::Level::info});
  EXPECT_EQ(origin_of_failure(story), warning);
}

TEST(ChooseBranches, TakesTheFirstAndTheLastOfEqualStepsAndPrefersRareOnes) {
  std::vector<sim::TrunkStep> steps(
      100, {.description = "gossip", .is_routine = true, .faults = {"a", "b"}});
  steps[40] = {.description = "seal", .faults = {"a", "b"}};
  const sim::Branches all = choose_branches(steps, {.repeats = 2}, 1);
  EXPECT_EQ(all, (sim::Branches{{1, {"a", "b"}}, {41, {"a", "b"}}, {100, {"a", "b"}}}));
  EXPECT_EQ(choose_branches(steps, {.repeats = 100}, 1).size(), 100U);
  int at_seal = 0;
  for (std::uint64_t seed = 1; seed <= 100; ++seed)
    at_seal += choose_branches(steps, {.branches = 1}, seed).contains(41) ? 1 : 0;
  EXPECT_GT(at_seal, 80);
  EXPECT_LT(at_seal, 100);
}

TEST(ChooseBranches, DrawsAFaultThatFitsOneStepAsOftenAsOneThatFitsAll) {
  std::vector<sim::TrunkStep> steps(50, {.description = {}, .faults = {"pause:n1", "pause:n2"}});
  for (std::size_t i = 0; i < steps.size(); ++i) steps[i].description = std::to_string(i);
  steps[9].faults = {"corrupt:n1"};
  int corrupted = 0;
  for (std::uint64_t seed = 1; seed <= 100; ++seed)
    corrupted += choose_branches(steps, {.branches = 1}, seed).contains(10) ? 1 : 0;
  EXPECT_NEAR(corrupted, 50, 15);
}

}  // namespace
}  // namespace perdure::framework
