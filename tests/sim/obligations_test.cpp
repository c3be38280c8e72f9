#include "sim/perdure/check/obligations.h"

#include <gtest/gtest.h>

namespace perdure::sim::obligations_test {
namespace {

using Names = std::set<std::string>;

Obligations under(const std::vector<faults::Fault>& active) {
  return obligations_under(active, {"n1", "n2", "n3"});
}

TEST(Obligations, ExcuseNoNodeForFaultsThatAClusterMustAbsorb) {
  const Obligations owed =
      under({faults::SlowResponses{.host = "handlers"}, faults::DistantHost{.host = "n1"},
             faults::DiskStall{.host = "n2", .lasts = std::chrono::milliseconds(300)},
             faults::BucketHang()});
  EXPECT_EQ(owed.named_max(), 0U);
  EXPECT_TRUE(owed.is_bucket_impaired);
}

TEST(Obligations, LetNeitherEndOfABrokenLinkExit) {
  const Obligations owed = under({faults::Cut{.from = "n2", .to = "n1"}});
  EXPECT_FALSE(owed.owes_progress("n1") || owed.owes_progress("n2"));
  EXPECT_FALSE(owed.may_exit("n1") || owed.may_exit("n2") || owed.concerns("n3"));
  EXPECT_EQ(owed.named_max(), 1U);
}

TEST(Obligations, BlameAnIsolatedNodeAndNotItsPeers) {
  const Obligations owed =
      under({faults::Cut{.from = "n2", .to = "n1"}, faults::Cut{.from = "n2", .to = "n3"}});
  EXPECT_EQ(owed.impaired, Names{"n2"});
  EXPECT_FALSE(owed.concerns("n1") || owed.concerns("n3"));
}

TEST(Obligations, RequireANodeWithAWrongClockToServeAndBeNamed) {
  const Obligations owed = under({faults::WrongClock{.host = "n3", .by = std::chrono::days(-40)}});
  EXPECT_TRUE(owed.owes_progress("n3") && owed.concerns("n3"));
  EXPECT_EQ(owed.named_min, 1U);
}

TEST(Obligations, TolerateWhatTheRolesAndTheReplicationAllow) {
  const faults::Fault down = faults::HostDown{.host = "n3"};
  EXPECT_TRUE(tolerates({.nodes = 3, .copies = 2}, {down}, {"n3"}));
  EXPECT_FALSE(tolerates({.nodes = 3, .copies = 2}, {down}, {"n1"}));
  EXPECT_FALSE(tolerates({.nodes = 3, .copies = 3}, {down}));
  EXPECT_TRUE(tolerates({.nodes = 5, .copies = 3}, {down}, {"n1"}));
  EXPECT_TRUE(tolerates({.nodes = 3, .copies = 1, .missing_roles = {0, 0, 6}}, {down}));
  EXPECT_FALSE(tolerates({.nodes = 3, .copies = 2, .missing_roles = {0, 1, 0}}, {down}));
}

}  // namespace
}  // namespace perdure::sim::obligations_test
