#include "engine/membership/pulse.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "engine/io/clock.h"
#include "sim/framework/world/host.h"
#include "sim/framework/world/universe.h"

namespace perdure::membership {
namespace {

constexpr NodeId absent_node(2);

// A node that knows of another, which never says anything.  Its shard 0 has an opinion of that
// one; shard 1 opens late, and hears what it is.
class Waiter final : public sim::Guest {
 public:
  Waiter(std::span<const io::World> worlds, Usable& heard)
      : worlds_(worlds.begin(), worlds.end()), heard_(heard) {}
  void run(std::uint32_t shard) override {
    if (shard == 0) {
      pulse_.watch({.nodes = {{.id = NodeId(1)}, {.id = absent_node}}});
      return pulse_.start();
    }
    io::World& world = worlds_[1];
    (void)world.fibers.sleep_until(world.clock.steady() + std::chrono::milliseconds(500));
    hear_usable(late_rpc_, heard_, [] {});
  }

 private:
  std::vector<io::World> worlds_;
  Usable& heard_;
  rpc::Rpc rpc_{worlds_[0]}, late_rpc_{worlds_[1]};
  Pulse pulse_{worlds_[0], rpc_, NodeLife(1), {}, [] {}};
};

// Else a change of services leaves it out, and whoever calls there does not find them.
TEST(Pulse, WhoHasOnlyJustStartedIsCountedInUntilItIsTakenForDead) {
  sim::Universe universe({.seed = 3});
  Usable heard;
  universe.add_host({.name = "n1", .shards = 2}).start([&](std::span<const io::World> worlds) {
    return std::make_unique<Waiter>(worlds, heard);
  });
  ASSERT_TRUE(universe.run_until(2 * sim::second, [&] { return !heard.is(absent_node); }));
  const auto is_dead = [&] { return !heard.may_be(absent_node); };
  EXPECT_FALSE(universe.run_until(2 * sim::second, is_dead));
  EXPECT_TRUE(universe.run_until(5 * sim::second, is_dead));
}

// Sends a large message from its last shard, and notes the longest grace period that follows.
class LargeSender final : public sim::Guest {
 public:
  LargeSender(std::span<const io::World> worlds, Nodes nodes, Duration& grace)
      : worlds_(worlds.begin(), worlds.end()), nodes_(std::move(nodes)), grace_(grace) {}
  void run(std::uint32_t shard) override {
    if (shard == 0) {
      pulse_.on_grace([this](Duration grace) { grace_ = std::max(grace_, grace); });
      pulse_.watch(nodes_);
      pulse_.start();
    }
    if (shard + 1 < worlds_.size()) return;
    if (shard > 0) report_large_messages(other_rpc_.emplace(worlds_[shard]));
    io::Fibers& fibers = worlds_[shard].fibers;
    (void)fibers.sleep_until(fibers.now() + std::chrono::milliseconds(10));
    (void)(other_rpc_ ? *other_rpc_ : rpc_)
        .tell({.node = absent_node, .shard = 0}, rpc::Verb::gossip,
              std::string(3 * rpc::Rpc::large_message_bytes, 'x'));
  }

 private:
  std::vector<io::World> worlds_;
  const Nodes nodes_;
  Duration& grace_;
  std::optional<rpc::Rpc> other_rpc_;
  rpc::Rpc rpc_{worlds_[0]};
  Pulse pulse_{worlds_[0], rpc_, NodeLife(1), {}, [] {}};
};

Duration grace_after_a_large_message(const Nodes& nodes, std::uint32_t shards) {
  Duration grace{};
  sim::Universe universe({.seed = 3});
  universe.add_host({.name = "n1", .shards = shards}).start([&](std::span<const io::World> worlds) {
    return std::make_unique<LargeSender>(worlds, nodes, grace);
  });
  (void)universe.run_until(sim::second, [] { return false; });
  return grace;
}

TEST(Pulse, ALargeMessageExtendsTheTimeoutsOfACluster) {
  const Nodes cluster{.nodes = {{.id = NodeId(1)}, {.id = absent_node}}};
  for (const std::uint32_t shards : {1U, 2U})
    EXPECT_EQ(grace_after_a_large_message(cluster, shards), std::chrono::milliseconds(750));
  EXPECT_EQ(grace_after_a_large_message({.nodes = {{.id = NodeId(1)}}}, 1), Duration());
}

}  // namespace
}  // namespace perdure::membership
