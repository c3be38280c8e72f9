// The supported API of the framework. This program links nothing of the server.
#include "sim/framework/api/simulation.h"

#include <gtest/gtest.h>

#include <set>

#include "sim/framework/api/history.h"
#include "tests/framework/seeds.h"

namespace perdure::framework {
namespace {

using namespace std::chrono_literals;

// Appends one byte to a file at each start.
io::Main counts_starts(bool syncs, std::uint64_t& written, std::uint64_t& found) {
  return [syncs, &written, &found](io::Process& process) {
    const auto file = process.disk.open("starts", io::Open::create);
    if (!file || !process.disk.sync_folder("")) return;
    const Result<std::uint64_t> size = (*file)->size();
    if (!size) return;
    found = *size;
    const std::byte mark{1};
    if (!(*file)->write(*size, {&mark, 1}) || (syncs && !(*file)->sync())) return;
    written = *size + 1;
    idle(process);
  };
}

TEST(Simulation, ASeedRepeatsAndSeedsDiffer) {
  const Scenario scenario = {.body = [](Simulation& simulation) {
    simulation.add_node("n1", idle);
    simulation.add_workload([](io::Process& client, Step) {
      client.trace.event(io::Level::info, "drew", {{"number", client.random.draw("number")}});
    });
    simulation.run();
  }};
  EXPECT_EQ(run_one(scenario, 1).digest, run_one(scenario, 1).digest);
  EXPECT_NE(run_one(scenario, 1).digest, run_one(scenario, 2).digest);
}

TEST(Simulation, AFinalClientStartsAfterAPowerLoss) {
  const auto with = [](bool syncs) -> Scenario {
    return {.body = [syncs](Simulation& simulation) {
      std::uint64_t written = 0, found = 0, promised = 0;
      simulation.add_node("n1", counts_starts(syncs, written, found));
      simulation.add_final_client("reader", [&](io::Process& client) {
        promised = written;
        (void)client.fibers.sleep_until(client.fibers.now() + 1s);
      });
      if (simulation.run() && found < promised) simulation.fail("durable", "lost");
    }};
  };
  const sim::Plan no_faults = {.no_chance = true};
  EXPECT_EQ(checks_failed(with(true), 20, no_faults), std::set<std::string>());
  EXPECT_EQ(checks_failed(with(false), 20, no_faults), std::set<std::string>{"durable"});
}

TEST(Simulation, ANodeThatReturnsIsStartedAgain) {
  int starts = 0;
  const Scenario scenario = {.body =
                                 [&](Simulation& simulation) {
                                   simulation.add_node("n1", [&](io::Process&) { ++starts; });
                                   simulation.run();
                                 },
                             .faults_for = 900ms};
  EXPECT_TRUE(run_one(scenario, 1, {.no_chance = true}).passed());
  EXPECT_EQ(starts, 5);
}

TEST(Simulation, AnInvariantSeesAStateThatDoesNotLast) {
  const Scenario scenario = {.body = [](Simulation& simulation) {
    bool is_broken = false;
    simulation.add_node("n1", [&](io::Process& process) {
      is_broken = true;
      (void)process.fibers.sleep_until(process.fibers.now() + 1ms);
      is_broken = false;
      idle(process);
    });
    simulation.add_invariant("whole", [&]() -> std::optional<std::string> {
      return is_broken ? std::optional("it is broken") : std::nullopt;
    });
    EXPECT_FALSE(simulation.run());
  }};
  const sim::Verdict verdict = run_one(scenario, 1);
  ASSERT_TRUE(verdict.finding);
  EXPECT_EQ(verdict.finding->check, "whole");
  EXPECT_EQ(verdict.finding->detail, "it is broken");
}

TEST(Simulation, AClientThatNeverFinishesIsReported) {
  const Scenario scenario = {.body = [](Simulation& simulation) {
    simulation.add_node("n1", idle);
    simulation.add_client("waiter", [](io::Process& client) {
      while (client.fibers.sleep_until(client.fibers.now() + 1s)) continue;
    });
    simulation.run();
  }};
  const sim::Verdict verdict = run_one(scenario, 1);
  ASSERT_TRUE(verdict.finding);
  EXPECT_EQ(verdict.finding->check, "liveness.stuck");
  EXPECT_TRUE(verdict.finding->detail.contains("waiter")) << verdict.finding->detail;
}

TEST(Simulation, DisksAreLostOnlyAsAllowed) {
  const auto wipes = [](std::uint32_t allowed) {
    const Scenario scenario = {.body = [allowed](Simulation& simulation) {
      simulation.add_node("n1", idle);
      simulation.add_node("n2", idle);
      simulation.allow_lost_disks(allowed);
      simulation.run();
    }};
    const sim::Plan both = {.no_chance = true,
                            .misfortunes = {{.at = 1s, .fault = faults::WipeDisk{.host = "n1"}},
                                            {.at = 2s, .fault = faults::WipeDisk{.host = "n2"}}}};
    return run_one(scenario, 1, both).marks["fault.wipe_disk"];
  };
  EXPECT_EQ(wipes(0), 0U);
  EXPECT_EQ(wipes(1), 1U);
}

TEST(Simulation, AForbiddenFaultNeverOccurs) {
  const auto pauses = [](std::vector<std::string> without) {
    const Scenario scenario = {.body =
                                   [](Simulation& simulation) {
                                     simulation.add_node("n1", idle);
                                     simulation.run();
                                   },
                               .without_faults = std::move(without)};
    std::uint64_t count = 0;
    for (std::uint64_t seed = 1; seed <= 50; ++seed) {
      count += run_one(scenario, seed).marks["fault.pause"];
    }
    return count;
  };
  EXPECT_GT(pauses({}), 0U);
  EXPECT_EQ(pauses({"pause"}), 0U);
}

TEST(Simulation, AFaultAtAProbeStrikesANodeButNoClient) {
  int client_starts = 0;
  const auto reach_probe = [](io::Process& process, Duration after) {
    (void)process.fibers.sleep_until(process.fibers.now() + after);
    PROBE("test.shared_code");
  };
  const Scenario scenario = {.body = [&](Simulation& simulation) {
    simulation.add_node("n1", [&](io::Process& node) { reach_probe(node, 2s), idle(node); });
    simulation.add_client("c",
                          [&](io::Process& client) { ++client_starts, reach_probe(client, 1s); });
    simulation.run();
  }};
  const sim::Plan plan = {.no_chance = true,
                          .misfortunes = {{.on_mark = "probe.test.shared_code",
                                           .nth = 1,
                                           .fault = faults::ProcessCrash{.host = "$self"}}}};
  EXPECT_EQ(run_one(scenario, 1, plan).marks["fault.process_crash"], 1U);
  EXPECT_EQ(client_starts, 1);
}

TEST(Simulation, ASkippedOperationLeavesTheOthersTheirRandomNumbers) {
  std::map<std::uint32_t, std::uint64_t> drawn;
  const Scenario scenario = {.body = [&](Simulation& simulation) {
    drawn.clear();
    simulation.add_node("n1", idle);
    simulation.add_workload(
        [&](io::Process& client, Step step) { drawn[step.number] = client.random.draw("x"); });
    simulation.run();
  }};
  sim::Plan plan = {.settings = {{"workload.clients", 1}, {"workload.operations", 3}}};
  ASSERT_TRUE(run_one(scenario, 1, plan).passed());
  auto expected = drawn;
  ASSERT_EQ(expected.erase(2), 1U);
  plan.skipped = {"c1-2"};
  ASSERT_TRUE(run_one(scenario, 1, plan).passed());
  EXPECT_EQ(drawn, expected);
}

TEST(Simulation, ASettingIsDrawnWithinItsRangeUnlessAFileGivesIt) {
  std::set<std::uint64_t> seen;
  const Scenario scenario = {.body = [&](Simulation& simulation) {
    seen.insert(simulation.setting("nodes", 3, 5));
    simulation.add_node("n1", idle);
    simulation.run();
  }};
  EXPECT_EQ(checks_failed(scenario, 30), std::set<std::string>());
  EXPECT_EQ(seen, (std::set<std::uint64_t>{3, 4, 5}));
  seen.clear();
  EXPECT_EQ(checks_failed(scenario, 5, {.settings = {{"limit.nodes", 4}}}),
            std::set<std::string>());
  EXPECT_EQ(seen, std::set<std::uint64_t>{4});
  EXPECT_EQ(detail_of(scenario, {.settings = {{"limit.nodes", 9}}}),
            "the setting 'nodes' is 9, but must be from 3 to 5");
}

TEST(Simulation, AWrongCallIsExplained) {
  const auto detail = [](void (*body)(Simulation&)) { return detail_of({.body = body}); };
  EXPECT_EQ(detail([](Simulation&) {}), "the scenario returned without calling run()");
  EXPECT_EQ(detail([](Simulation& s) { s.run(); }),
            "the simulation has no node; call add_node() before run()");
  EXPECT_EQ(detail([](Simulation& s) { s.add_node("a", idle), s.add_client("a", idle); }),
            "there are two hosts named 'a'");
  EXPECT_EQ(detail([](Simulation& s) { s.add_node("a b", idle); }),
            "invalid host name 'a b'; use letters, digits, '-', '_' and '.'");
  EXPECT_EQ(detail([](Simulation& s) { s.add_node("a", idle), s.run(), s.add_node("b", idle); }),
            "add_node() was called after run() had begun");
  EXPECT_EQ(
      detail([](Simulation& s) { s.add_workload([](io::Process&, Step) {}, {.clients_max = 0}); }),
      "workload.clients is 0, but must be from 1 to 100");
}

// One client runs `script`. The model is a register for each key.
std::string finding_of_history(const std::function<void(History&, io::Process&)>& script) {
  return detail_of({.body = [&script](Simulation& simulation) {
    History history(simulation);
    simulation.add_node("n1", idle);
    simulation.add_client("c", [&](io::Process& client) { script(history, client); });
    simulation.run();
    history.check_linearizable("0", [](std::string& state, const Call& call) -> std::string {
      if (call.operation == "get") return state;
      state = call.argument;
      return "ok";
    });
  }});
}

TEST(History, AStaleReadIsNamedAlthoughNoTimePasses) {
  EXPECT_EQ(finding_of_history([](History& history, io::Process& client) {
              history.complete(history.invoke(client, {"put", "1"}), "ok");
              history.complete(history.invoke(client, {"get"}), "0");
            }),
            "c: get() returned \"0\" at 0.000 s, but the model returns \"1\"\n"
            "the longest valid order ends with:\n"
            "  c: put(1) returned \"ok\" at 0.000 s");
}

TEST(History, AnOpenWriteMayTakeEffectButADiscardedOneMayNot) {
  const auto read_after = [](bool discards) {
    return finding_of_history([discards](History& history, io::Process& client) {
      const std::size_t write = history.invoke(client, {"put", "1"});
      if (discards) history.discard(write);
      history.complete(history.invoke(client, {"get"}), "1");
    });
  };
  EXPECT_EQ(read_after(false), "");
  EXPECT_TRUE(read_after(true).contains("but the model returns \"0\""));
}

TEST(History, KeysAreIndependent) {
  EXPECT_EQ(finding_of_history([](History& history, io::Process& client) {
              history.complete(history.invoke(client, {"put", "1", "a"}), "ok");
              history.complete(history.invoke(client, {"get", "", "b"}), "0");
            }),
            "");
}

TEST(History, ManyWritesWithoutAResponseDoNotHideAViolation) {
  EXPECT_TRUE(finding_of_history([](History& history, io::Process& client) {
                for (int i = 0; i < 60; ++i)
                  history.invoke(client, {"put", std::to_string(100 + i)});
                history.complete(history.invoke(client, {"put", "1"}), "ok");
                history.complete(history.invoke(client, {"get"}), "0");
              }).starts_with("c: get() returned \"0\""));
}

}  // namespace
}  // namespace perdure::framework
