// The control plane's small values: nodes, plans, and that placement comes to rest.
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <algorithm>

#include "engine/cluster/placement.h"
#include "engine/cluster/plan.h"
#include "engine/membership/nodes.h"

namespace perdure::cluster {
namespace {

membership::NodeEntry process(std::string name, std::uint64_t storage) {
  return {.name = std::move(name), .address = "a:1", .zone = {}, .region = {}, .storage = storage};
}

// The same process, as it starts with what it was told when it joined.
membership::NodeEntry start_of(membership::NodeEntry process, std::uint64_t id,
                               std::uint64_t life) {
  process.id = NodeId(id);
  process.life = membership::NodeLife(life);
  return process;
}

TEST(nodes, a_new_disk_is_a_new_node_and_the_same_disk_again_is_not) {
  auto nodes = membership::joined({}, process("one", 11));
  ASSERT_TRUE(nodes);
  nodes = membership::joined(*nodes, process("two", 22));
  ASSERT_TRUE(nodes);
  const membership::Nodes before = *nodes;
  nodes = membership::joined(*nodes, process("two", 22));  // its first answer was lost
  ASSERT_TRUE(nodes);
  EXPECT_EQ(*nodes, before);
  EXPECT_EQ(nodes->find("two")->id, NodeId(2));
  EXPECT_EQ(nodes->find("two")->state, membership::NodeState::joining);
  EXPECT_EQ(membership::joined(*nodes, process("two", 33)).error().code, Code::conflict);
}

TEST(nodes, no_process_has_as_many_shards_as_a_wrong_number_says) {
  membership::NodeEntry wrong = process("one", 11);
  for (const std::uint32_t shards : {0U, ~0U}) {
    wrong.shards = shards;
    EXPECT_EQ(membership::joined({}, wrong).error().code, Code::invalid);
  }
}

TEST(nodes, who_starts_is_active_in_a_later_life_at_its_present_address) {
  auto nodes = membership::joined({}, process("one", 11));
  nodes = membership::started(*nodes, start_of(process("one", 11), 1, 1));
  ASSERT_TRUE(nodes);
  EXPECT_EQ(nodes->find("one")->state, membership::NodeState::active);
  membership::NodeEntry moved = start_of(process("one", 11), 1, 2);
  moved.address = "b:2";
  nodes = membership::started(*nodes, moved);
  ASSERT_TRUE(nodes);
  EXPECT_EQ(nodes->find("one")->address, "b:2");
  EXPECT_EQ(nodes->find("one")->life, membership::NodeLife(2));
  EXPECT_EQ(membership::started(*nodes, moved).error().code, Code::fenced);  // a copy of its disk
}

TEST(nodes, a_disk_does_not_become_another_node) {
  auto nodes = membership::joined({}, process("one", 11));
  nodes = membership::joined(*nodes, process("two", 22));
  EXPECT_EQ(membership::started(*nodes, start_of(process("two", 33), 2, 1)).error().code,
            Code::fenced);
  EXPECT_EQ(membership::started(*nodes, start_of(process("one", 22), 2, 1)).error().code,
            Code::conflict);
  EXPECT_EQ(membership::started(*nodes, start_of(process("three", 33), 3, 1)).error().code,
            Code::fenced);
}

TEST(nodes, who_is_gone_does_not_come_back_and_neither_does_the_id) {
  auto nodes = membership::joined({}, process("one", 11));
  nodes = membership::started(*nodes, start_of(process("one", 11), 1, 1));
  EXPECT_FALSE(membership::with_state(*nodes, NodeId(1),
                                      membership::NodeState::gone));  // it is drained first
  nodes = membership::with_state(*nodes, NodeId(1), membership::NodeState::draining);
  nodes = membership::with_state(*nodes, NodeId(1), membership::NodeState::gone);
  ASSERT_TRUE(nodes);
  EXPECT_FALSE(membership::with_state(*nodes, NodeId(1), membership::NodeState::active));
  EXPECT_EQ(membership::started(*nodes, start_of(process("one", 11), 1, 2)).error().code,
            Code::fenced);
  nodes = membership::joined(*nodes, process("one", 12));
  ASSERT_TRUE(nodes);
  EXPECT_EQ(nodes->find("one")->id, NodeId(2));
}

TEST(nodes, a_lost_disk_makes_room_for_a_new_one_of_its_name) {
  auto nodes = membership::joined({}, process("one", 11));
  nodes = membership::started(*nodes, start_of(process("one", 11), 1, 1));
  nodes = membership::without(*nodes, NodeId(1));
  ASSERT_TRUE(nodes);
  nodes = membership::joined(*nodes, process("one", 12));
  ASSERT_TRUE(nodes);
  EXPECT_EQ(nodes->find("one")->id, NodeId(2));
  EXPECT_EQ(membership::without(*nodes, NodeId(9)).error().code, Code::not_found);
}

membership::NodeEntry of_release(membership::NodeEntry process, std::uint32_t features) {
  process.features = features;
  return process;
}

TEST(nodes, features_are_in_use_when_all_know_them_and_never_less) {
  auto nodes = membership::joined({}, of_release(process("one", 11), 1));
  ASSERT_TRUE(nodes);
  EXPECT_EQ(nodes->features, 1u);  // who makes the cluster has nobody to ask
  nodes = membership::joined(*nodes, of_release(process("two", 22), 2));
  EXPECT_EQ(membership::with_features_of_all(*nodes).features, 1u);
  nodes = membership::started(*nodes, of_release(start_of(process("one", 11), 1, 2), 2));
  ASSERT_TRUE(nodes);
  *nodes = membership::with_features_of_all(*nodes);
  EXPECT_EQ(nodes->features, 2u);
  // The release before cannot come back, neither to its place nor as somebody else.
  EXPECT_EQ(
      membership::started(*nodes, of_release(start_of(process("one", 11), 1, 3), 1)).error().code,
      Code::invalid);
  EXPECT_EQ(membership::joined(*nodes, of_release(process("three", 33), 1)).error().code,
            Code::invalid);
  EXPECT_TRUE(membership::joined(*nodes, of_release(process("three", 33), 3)));
}

TEST(nodes, who_is_gone_holds_no_feature_back) {
  auto nodes = membership::joined({}, of_release(process("one", 11), 2));
  nodes = membership::joined(*nodes, of_release(process("two", 22), 2));
  ASSERT_TRUE(nodes);
  nodes->features = 1;
  nodes->nodes[1].features = 1;
  EXPECT_EQ(membership::with_features_of_all(*nodes).features, 1u);
  nodes = membership::without(*nodes, NodeId(2));
  EXPECT_EQ(membership::with_features_of_all(*nodes).features, 2u);
}

PlanLine planned(std::vector<std::uint64_t> replicas, std::uint64_t leader) {
  PlanLine line{.partition = PartitionId(0), .leader = NodeId(leader)};
  for (const std::uint64_t replica : replicas) line.replicas.emplace_back(replica);
  return line;
}

TEST(plan, nobody_leads_or_is_left_alone_before_he_has_caught_up) {
  const auto never = [](PartitionId, NodeId, NodeId) { return false; };
  const auto always = [](PartitionId, NodeId, NodeId) { return true; };
  const Plan before{.lines = {planned({1, 2}, 1)}};
  const Plan moved{.lines = {planned({1, 2}, 2)}};
  EXPECT_EQ(doable(before, moved, never), before);
  EXPECT_EQ(doable(before, moved, always), moved);
  // n1 is to go, n3 to come: it comes now, and n1 goes later.
  const Plan replaced{.lines = {planned({2, 3}, 2)}};
  EXPECT_EQ(doable(before, replaced, never), (Plan{.lines = {planned({1, 2, 3}, 1)}}));
  const Plan both{.lines = {planned({1, 2, 3}, 2)}};
  EXPECT_EQ(doable(before, replaced, always), both);
  EXPECT_EQ(doable(both, replaced, never), both);  // n2 does not lead yet
  EXPECT_EQ(doable(both, replaced, always), replaced);
  // One more is no reason to wait, and neither is a first plan.
  const Plan grown{.lines = {planned({1, 2, 3}, 1)}};
  EXPECT_EQ(doable(before, grown, never), grown);
  EXPECT_EQ(doable({}, grown, never), grown);
  // Who leads and stays need not have caught up with himself.
  const auto leads = [](PartitionId, NodeId candidate, NodeId leader) {
    return candidate == leader;
  };
  const Plan shrunk{.lines = {planned({1}, 1)}};
  EXPECT_EQ(doable(before, shrunk, leads), shrunk);
}

TEST(plan, who_goes_on_has_what_the_log_may_tell_no_longer) {
  const auto able = [](std::vector<Reached> replicas) { return able_to_go_on(replicas, 10); };
  const Reached complete{.node = NodeId(2), .applied = Lsn(100), .laid_down = Lsn(90)};
  const auto other = [](std::uint64_t applied, std::uint64_t laid_down) {
    return Reached{.node = NodeId(3), .applied = Lsn(applied), .laid_down = Lsn(laid_down)};
  };
  const std::vector<NodeId> first = {NodeId(2)}, both = {NodeId(2), NodeId(3)};
  EXPECT_EQ(able({complete, other(0, 0)}), first);  // has the tables still to fetch
  EXPECT_EQ(able({complete, other(89, 0)}), first);
  EXPECT_EQ(able({complete, other(90, 0)}), both);
  EXPECT_EQ(able({{.node = NodeId(2), .applied = Lsn(100)}, other(89, 0)}), first);  // lags
  EXPECT_EQ(able({{.node = NodeId(2), .applied = Lsn(8)}, other(0, 0)}), both);
  EXPECT_EQ(able({}), std::vector<NodeId>());
}

// Whatever comes and goes: it rests soon, and then all that can be had is had.
RC_GTEST_PROP(placement, comes_to_rest_with_what_was_wished, ()) {
  const auto node_count = *rc::gen::inRange<std::uint64_t>(1, 8);
  const auto partitions = *rc::gen::inRange<std::uint64_t>(1, 12);
  const PlacementWish wish{.copies = *rc::gen::inRange<std::uint32_t>(1, 4),
                           .zones = *rc::gen::inRange<std::uint32_t>(1, 3)};
  std::vector<PlacedNode> nodes;
  for (std::uint64_t n = 1; n <= node_count; ++n) {
    nodes.push_back({.id = NodeId(n), .zone = n % 2 == 0 ? "west" : "east"});
  }
  std::vector<PlanLine> lines;
  for (std::uint64_t p = 0; p < partitions; ++p) {
    lines.push_back({.partition = PartitionId(p), .replicas = {}});
  }
  for (int round = 0; round < 6; ++round) {
    for (PlacedNode& node : nodes) {
      if (node.use == NodeUse::gone) continue;
      const auto use = *rc::gen::inRange(0, 8);
      node.use = use == 0   ? NodeUse::away
                 : use == 1 ? NodeUse::draining
                 : use == 2 ? NodeUse::gone
                            : NodeUse::usable;
    }
    int steps = 0;
    for (; steps < 60; ++steps) {
      const std::vector<PlanLine> before = lines;
      lines = place(nodes, wish, lines);
      if (lines == before) break;
    }
    RC_ASSERT(steps < 60);
    const auto usable = static_cast<std::size_t>(std::ranges::count_if(
        nodes, [](const PlacedNode& node) { return node.use == NodeUse::usable; }));
    for (const PlanLine& line : lines) {
      RC_ASSERT(std::ranges::is_sorted(line.replicas));
      RC_ASSERT(std::ranges::adjacent_find(line.replicas) == line.replicas.end());
      RC_ASSERT(line.replicas.size() >= std::min<std::size_t>(wish.copies, usable));
      std::set<std::string> zones_to_be_had, zones;
      for (const PlacedNode& node : nodes) {
        if (node.use == NodeUse::usable) zones_to_be_had.insert(node.zone);
      }
      for (const NodeId id : line.replicas) zones.insert(nodes[id.raw() - 1].zone);
      RC_ASSERT(zones.size() >=
                std::min<std::size_t>({wish.copies, wish.zones, zones_to_be_had.size()}));
      const auto may_lead = [&](NodeId id) { return nodes[id.raw() - 1].use == NodeUse::usable; };
      if (std::ranges::any_of(line.replicas, may_lead)) {
        RC_ASSERT(line.leader.has_value());
        RC_ASSERT(may_lead(*line.leader));
      }
      if (line.leader) {
        RC_ASSERT(std::ranges::find(line.replicas, *line.leader) != line.replicas.end());
      }
    }
  }
}

// What was chased under load would never be reached: with one too many, the log waits for the last.
TEST(plan, a_log_is_trimmed_to_what_another_has_whoever_is_let_go) {
  const std::vector<Lsn> others = {Lsn(40), Lsn(70)};
  EXPECT_EQ(laid_down_elsewhere(others, 3), Lsn(70));
  EXPECT_EQ(laid_down_elsewhere(others, 2), Lsn(40));
  EXPECT_EQ(laid_down_elsewhere(others, 1), Lsn(40));  // wished for since he asked
  EXPECT_EQ(laid_down_elsewhere({Lsn(40)}, 2), Lsn(40));
  EXPECT_EQ(laid_down_elsewhere({}, 2), Lsn());
}

}  // namespace
}  // namespace perdure::cluster
