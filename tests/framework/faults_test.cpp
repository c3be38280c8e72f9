// Each test has a bug that the usual faults do not reveal, and the correct code beside it.
#include <gtest/gtest.h>

#include <span>

#include "sim/framework/trace/view.h"
#include "tests/framework/seeds.h"

namespace perdure::framework {
namespace {

using namespace std::chrono_literals;
using Checks = std::set<std::string>;

bool nap(io::Process& process, Duration span) {
  return process.fibers.sleep_until(process.fibers.now() + span).has_value();
}

// Appends one synced byte at each `stride`, and verifies the earlier ones at each start.
Scenario log_with_stride(std::uint64_t stride, bool has_all_faults) {
  return {.body = [=](Simulation& simulation) {
    if (has_all_faults) simulation.allow_all_faults();
    std::uint64_t acknowledged = 0;
    simulation.add_node("n1", [&](io::Process& process) {
      const auto file = process.disk.open("log", io::Open::create);
      if (!file || !process.disk.sync_folder("")) return;
      std::array record = {std::byte{0}};
      for (std::uint64_t i = 0; i < acknowledged; ++i) {
        if (!(*file)->read(i * stride, record)) return;
        if (record[0] != std::byte{7}) return simulation.fail("durable", "a record is damaged");
      }
      for (record = {std::byte{7}}; acknowledged < 40; ++acknowledged) {
        if (!nap(process, 300ms) || !(*file)->write(acknowledged * stride, record)) return;
        if (!nap(process, 100ms) || !(*file)->sync()) return;
      }
      idle(process);
    });
    simulation.run();
  }};
}

TEST(AllFaults, ATornWriteDamagesSyncedRecordsInItsSector) {
  EXPECT_EQ(checks_failed(log_with_stride(512, false), 200), Checks());
  EXPECT_EQ(checks_failed(log_with_stride(512, true), 200), Checks{"durable"});
  EXPECT_EQ(checks_failed(log_with_stride(4096, true), 200), Checks());
}

// The holder of a lease of 2 s writes at once, to a store that may check a fencing token.
Scenario lease(bool is_fenced, bool has_all_faults) {
  return {.body = [=](Simulation& simulation) {
    if (has_all_faults) simulation.allow_all_faults();
    simulation.add_node("n1", idle);
    std::uint64_t granted = 0;
    std::uint64_t written = 0;
    WallTime expires;
    simulation.add_workload([&](io::Process& client, Step /*step*/) {
      if (client.clock.wall() < expires) return;
      expires = client.clock.wall() + 2s;
      const std::uint64_t token = ++granted;
      if (!nap(client, 5ms) || (is_fenced && token < written)) return;
      if (token < written) simulation.fail("fenced", "a former holder has written");
      written = token;
      if (token == granted) expires = {};
    });
    simulation.run();
  }};
}

TEST(AllFaults, APausedClientOutlivesItsLease) {
  EXPECT_EQ(checks_failed(lease(false, false), 200), Checks());
  EXPECT_EQ(checks_failed(lease(false, true), 200), Checks{"fenced"});
  EXPECT_EQ(checks_failed(lease(true, true), 200), Checks());
}

// The last client retries until so many of the three nodes greet it.
Scenario greeted_by(int needed, std::uint32_t lasting_faults) {
  return {.body = [=](Simulation& simulation) {
    simulation.allow_lasting_faults(lasting_faults);
    const std::array<std::string, 3> nodes = {"n1", "n2", "n3"};
    for (const std::string& name : nodes) {
      simulation.add_node(name, [](io::Process& process) {
        const auto listener = process.streams.listen("0.0.0.0:1");
        while (const auto stream = (*listener)->accept(io::never)) {
          (*stream)->finish();
          nap(process, 100ms);
        }
      });
    }
    simulation.add_final_client("client", [&](io::Process& client) {
      const auto greets = [&](const std::string& name) {
        std::array<std::byte, 1> byte = {};
        const auto stream = client.streams.connect(name + ":1", client.fibers.now() + 1s);
        return stream && (*stream)->read(byte, client.fibers.now() + 1s);
      };
      while (std::ranges::count_if(nodes, greets) < needed) nap(client, 100ms);
    });
    simulation.run();
  }};
}

TEST(LastingFaults, AQuorumMustNotWaitForEveryReplica) {
  EXPECT_EQ(checks_failed(greeted_by(3, 0), 100), Checks());
  EXPECT_EQ(checks_failed(greeted_by(3, 1), 100), Checks{"liveness.stuck"});
  EXPECT_EQ(checks_failed(greeted_by(2, 1), 100), Checks());
  EXPECT_EQ(checks_failed(greeted_by(2, 2), 100), Checks{"liveness.stuck"});
  EXPECT_EQ(detail_of(greeted_by(2, 3)), "allow_lasting_faults(3) would leave none of the 3 nodes");
}

TEST(DirectFaults, AClientCrashesPausesAndPartitions) {
  const Scenario scenario = {.body = [](Simulation& simulation) {
    int starts = 0;
    int ticks = 0;
    simulation.add_node("n1", [&](io::Process& process) {
      const auto listener = process.streams.listen("0.0.0.0:1");
      for (++starts; nap(process, 100ms);) ++ticks;
    });
    simulation.add_client("operator", [&](io::Process& client) {
      const auto connects = [&] {
        return client.streams.connect("n1:1", client.fibers.now() + 500ms).has_value();
      };
      nap(client, 1s);
      simulation.crash("n1", 1s), nap(client, 2s);
      simulation.cut_power("n1", 1s), nap(client, 2s);
      EXPECT_EQ(starts, 3);
      simulation.pause("n1", 2s), nap(client, 1ms);
      const int before = ticks;
      nap(client, 1s);
      EXPECT_EQ(ticks, before);
      nap(client, 2s);
      EXPECT_TRUE(connects());
      simulation.partition({"n1"}, 1s), nap(client, 1ms);
      EXPECT_FALSE(connects());
      nap(client, 2s);
      EXPECT_TRUE(connects());
      simulation.crash("operator", 1s);
    });
    simulation.run();
  }};
  EXPECT_EQ(detail_of(scenario, {.no_chance = true}), "crash(): there is no node 'operator'");
  EXPECT_EQ(detail_of({.body = [](Simulation& simulation) { simulation.pause("n1", 1s); }}),
            "pause() must be called during run(), by a node or a client");
}

// The first start writes a/1, and then creates b/2, without any sync.
Scenario two_files(FileSystem file_system, std::set<std::string>& survivors) {
  return {.body = [file_system, &survivors](Simulation& simulation) {
    simulation.use_file_system(file_system);
    bool is_first_start = true;
    simulation.add_node("n1", [&](io::Process& process) {
      io::Disk& disk = process.disk;
      if (std::exchange(is_first_start, false)) {
        CHECK(disk.make_folder("a") && disk.make_folder("b") && disk.sync_folder(""));
        CHECK(disk.open("a/1", io::Open::create)
                  .value()
                  ->write(0, std::as_bytes(std::span("text")))
                  .has_value());
        CHECK(disk.open("b/2", io::Open::create).has_value());
        simulation.cut_power("n1", 1s);
      } else {
        survivors.insert(std::to_string(disk.list("a")->size()) +
                         std::to_string(disk.list("b")->size()));
      }
      idle(process);
    });
    simulation.run();
  }};
}

TEST(FileSystems, OrderedChangesSurviveAsAPrefix) {
  std::set<std::string> survivors;
  EXPECT_EQ(checks_failed(two_files(FileSystem::ordered, survivors), 50, {.no_chance = true}),
            Checks());
  EXPECT_EQ(survivors, (std::set<std::string>{"00", "10", "11"}));
  EXPECT_EQ(checks_failed(two_files(FileSystem::posix, survivors), 50, {.no_chance = true}),
            Checks());
  EXPECT_TRUE(survivors.contains("01"));
}

TEST(FileSystems, TheTraceSaysWhatAPowerCutHasLost) {
  std::set<std::string> survivors;
  std::set<std::string> losses;
  for (std::uint64_t seed = 1; seed <= 50; ++seed) {
    sim::trace::Story story;
    (void)run_seed(two_files(FileSystem::posix, survivors),
                   {.seed = seed, .story = &story, .plan = {.no_chance = true}});
    for (const std::uint64_t number : sim::trace::chosen(story, {})) {
      if (story.text(story.moment(number).name) == "disk.lost")
        losses.emplace(story.text(story.moment(number).detail));
    }
  }
  EXPECT_EQ(losses, (std::set<std::string>{"a/1: its directory entry is gone",
                                           "a/1: its size went from 5 to 0 bytes",
                                           "b/2: its directory entry is gone"}));
}

}  // namespace
}  // namespace perdure::framework
