#include "engine/cluster/name_claims.h"

#include <gtest/gtest.h>

namespace perdure::cluster::name_claims_test {
namespace {

using namespace std::chrono_literals;

membership::NodeEntry member_in(std::uint64_t incarnation) {
  membership::NodeEntry member;
  member.id = NodeId(3);
  member.life = membership::NodeLife(incarnation);
  return member;
}

TEST(NameClaims, RequestsThatArriveTogetherAreNotRepeated) {
  NameClaims claims;
  claims.note(member_in(1), Instant() + 10s);
  claims.note(member_in(1), Instant() + 10s + 5ms);
  EXPECT_FALSE(claims.is_repeated(NodeId(3)));
  claims.note(member_in(1), Instant() + 10s + 200ms);
  EXPECT_TRUE(claims.is_repeated(NodeId(3)));
  EXPECT_FALSE(claims.is_repeated(NodeId(2)));
}

TEST(NameClaims, AStartOfTheMemberVoidsEarlierRequests) {
  NameClaims claims;
  claims.note(member_in(1), Instant() + 10s);
  claims.note(member_in(1), Instant() + 11s);
  claims.note(member_in(2), Instant() + 60s);
  EXPECT_FALSE(claims.is_repeated(NodeId(3)));
}

}  // namespace
}  // namespace perdure::cluster::name_claims_test
