#include "engine/metadata/metadata_state.h"

#include <gtest/gtest.h>

namespace perdure::metadata {
namespace {

std::string put(std::uint64_t id, const std::string& key, std::uint64_t expected) {
  Proposal proposal{.id = {.high = 1, .low = id}};
  proposal.writes.push_back({.key = key, .expected = expected, .value = std::to_string(id)});
  return MetadataState::entry_of(proposal);
}

// Its answer was lost, so it was proposed again, and both stand in the log: its proposer must
// not be told that somebody else was faster.
TEST(metadata_state, a_proposal_that_stands_in_the_log_twice_happens_once) {
  MetadataState state;
  EXPECT_TRUE(state.decide(put(1, "a", 0)));
  EXPECT_TRUE(state.decide(put(2, "a", 1)));
  EXPECT_TRUE(state.decide(put(1, "a", 0)));
  EXPECT_EQ(state.get("a"), (Versioned{.version = 2, .value = "2"}));
  EXPECT_EQ(state.decide(put(3, "a", 1)).error().code, Code::conflict);
}

// Whoever starts from a snapshot decides as those do who saw all that it stands for.
TEST(metadata_state, a_snapshot_knows_which_proposals_have_happened) {
  MetadataState state, restored;
  ASSERT_TRUE(state.decide(put(1, "a", 0)));
  ASSERT_TRUE(restored.apply(state.snapshot()));
  EXPECT_EQ(restored, state);
  EXPECT_TRUE(restored.decide(put(1, "a", 0)));
  EXPECT_EQ(restored.bytes(), 2u);
}

// The oldest is forgotten first, and on every member at the same entry.
TEST(metadata_state, the_last_256_proposals_are_known) {
  MetadataState state;
  for (std::uint64_t n = 0; n <= proposals_kept; ++n) ASSERT_TRUE(state.decide(put(n, "a", n)));
  EXPECT_TRUE(state.decide(put(1, "a", 1)));
  EXPECT_FALSE(state.decide(put(0, "a", 0)));
}

TEST(metadata_state, bytes_are_those_of_what_is_there_now) {
  MetadataState state;
  Proposal both{.id = {.high = 1, .low = 1}};
  both.writes = {{.key = "a", .expected = 0, .value = "12345"}, {.key = "bb", .expected = 0}};
  ASSERT_TRUE(state.decide(MetadataState::entry_of(both)));
  EXPECT_EQ(state.bytes(), 8u);
  ASSERT_TRUE(state.decide(put(7, "a", 1)));
  EXPECT_EQ(state.bytes(), 4u);
  // Exactly full is not too much.
  Proposal more{.id = {.high = 1, .low = 3}};
  more.writes = {{.key = "c", .expected = 0, .value = "x"}};
  EXPECT_TRUE(state.check(more, {.all_bytes = 6}));
  EXPECT_EQ(state.check(more, {.all_bytes = 5}).error().code, Code::full);
}

}  // namespace
}  // namespace perdure::metadata
