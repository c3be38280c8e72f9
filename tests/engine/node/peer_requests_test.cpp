// What a node asks of its peer, when that is down, busy or unknown.
#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include "engine/backup/control.h"
#include "engine/cluster/log_servers.h"
#include "engine/node/admin_registry.h"
#include "engine/node/known_nodes.h"
#include "sim/framework/world/guests.h"
#include "sim/framework/world/universe.h"

namespace perdure::node::peer_requests_test {
namespace {

// Has only the list of the nodes n1 and n2, which never changes.
class TwoNodes final : public metadata::Metadata {
 public:
  explicit TwoNodes(io::Fibers& fibers) : fibers_(fibers) {}

  Result<metadata::Versioned> get(std::string_view key, Instant /*deadline*/) override {
    if (key != membership::nodes_key) return metadata::Versioned();
    const membership::Nodes nodes{.nodes = {{.id = NodeId(1), .address = "n1:5122"},
                                            {.id = NodeId(2), .address = "n2:5122"}}};
    return metadata::Versioned{.version = 1, .value = wire::encode(nodes)};
  }
  Result<void> compare_and_set(metadata::Proposal /*proposal*/, Instant /*deadline*/) override {
    return fail(Code::invalid, "the test changes nothing");
  }
  Result<metadata::Versioned> wait_newer(std::string_view /*key*/, std::uint64_t /*seen*/,
                                         Instant deadline) override {
    TRY_VOID(fibers_.sleep_until(deadline));
    return fail(Code::timed_out, "nothing has changed");
  }

 private:
  io::Fibers& fibers_;
};

struct Node final : sim::Guest {
  using Body = std::function<void(Node&)>;
  Node(const io::World& its_world, Body its_body) : world(its_world), body(std::move(its_body)) {}
  void run(std::uint32_t /*shard*/) override {
    ASSERT_TRUE(state.open(io::never));
    body(*this);
  }

  io::World world;
  const Body body;
  rpc::Rpc rpc{world};
  TwoNodes metadata{world.fibers};
  const cluster::Layout layout{.node = world.peers.self().node};
  cluster::ClusterState state{world, metadata, layout};
};

// n1 serves `verb` with `serve`, and n2 runs `body` once they are connected.
void run_beside_peer(rpc::Verb verb, const std::function<Result<std::string>()>& serve,
                     const Node::Body& body) {
  bool has_ended = false;
  sim::Universe universe({.seed = 3});
  const auto start = [&universe](const char* name, Node::Body of_node) {
    universe.add_host({.name = name})
        .start([of_node = std::move(of_node)](std::span<const io::World> worlds) {
          return std::make_unique<Node>(worlds[0], of_node);
        });
  };
  start("n1", [&](Node& node) { node.rpc.serve(verb, [&](std::string_view) { return serve(); }); });
  start("n2", [&](Node& node) {
    (void)node.world.fibers.sleep_until(node.world.fibers.now() + std::chrono::seconds(1));
    body(node);
    has_ended = true;
  });
  EXPECT_TRUE(universe.run_until(30 * sim::second, [&] { return has_ended; }));
}

TEST(PeerRequests, AStartingNodeAsksTheStoredNodesUntilItHasReadTheList) {
  run_beside_peer(
      rpc::Verb::backup_control, [] { return std::string(); },
      [](Node& node) {
        const membership::Nodes stored{.nodes = {{.id = NodeId(1), .address = "n1:5122"}}};
        const cluster::ClusterState unread(node.world, node.metadata, node.layout);
        EXPECT_EQ(known_nodes(nullptr, &stored).nodes.size(), 1);
        EXPECT_EQ(known_nodes(&unread, &stored).nodes.size(), 1);
        EXPECT_EQ(known_nodes(&node.state, &stored).nodes.size(), 2);
      });
}

TEST(PeerRequests, TheSearchForTheBackupCoordinatorSkipsANodeThatIsDown) {
  const auto status_of = [](std::uint64_t node) {
    return wire::encode(backup::Status{.coordinator = NodeId(node)});
  };
  run_beside_peer(
      rpc::Verb::backup_control, [&] { return status_of(1); },
      [&](Node& node) {
        node.rpc.serve(rpc::Verb::backup_control, [&](std::string_view) { return status_of(2); });
        const auto coordinator = [&node] {
          return backup::ask_coordinator(node.world, node.rpc, node.state, {}).value().coordinator;
        };
        EXPECT_EQ(coordinator(), NodeId(1));
        node.state.usable().tell({.alive = {NodeId(2)}});
        EXPECT_EQ(coordinator(), NodeId(2));
      });
}

TEST(PeerRequests, AChangeOfTheSchemaWaitsForANodeThatIsBusyAtFirst) {
  int asked = 0;
  const auto serve = [&asked]() -> Result<std::string> {
    if (++asked < 3) return fail(Code::retry_later, "too many requests");
    return std::string();
  };
  run_beside_peer(rpc::Verb::schema_seen, serve, [](Node& node) {
    io::World& world = node.world;
    registry::Discovery discovery(world.http, world.fibers, {});
    registry::Registry registry(
        {node.metadata, discovery, world.fibers, world.clock, world.random});
    SchemaView view(world, node.metadata);
    AdminRegistry admin(world, registry, view, node.rpc, node.state);
    EXPECT_TRUE(admin.edit("a test", [](wire::Schema&) { return admin::OrRefused<void>(); }));
  });
  EXPECT_EQ(asked, 3);
}

TEST(PeerRequests, ALogServerThatIsNotInTheNodeListIsNotAsked) {
  run_beside_peer(
      rpc::Verb::log_ask, [] { return std::string(); },
      [](Node& node) {
        cluster::LogServers servers(node.rpc,
                                    {.address_of = [&node](NodeId id, PartitionId partition) {
                                      return node.state.shard_of(id, partition);
                                    }});
        const Instant deadline = node.world.fibers.now() + std::chrono::seconds(1);
        EXPECT_TRUE(servers.ask(NodeId(1), PartitionId(0), "", deadline));
        const Result<std::string> answer = servers.ask(NodeId(7), PartitionId(0), "", deadline);
        ASSERT_FALSE(answer);
        EXPECT_EQ(answer.error().detail, "node 7 is not known");
      });
}

}  // namespace
}  // namespace perdure::node::peer_requests_test
