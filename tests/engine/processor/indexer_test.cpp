#include "engine/processor/indexer.h"

#include <gtest/gtest.h>

#include <vector>

#include "tests/engine/tables/test_family.h"
#include "tests/support/loop_world.h"

namespace perdure::processor::indexer_test {
namespace {

class FencedProposer final : public Proposer {
  Result<Lsn> propose(std::vector<wire::Command>&& /*commands*/) override {
    return fail(Code::fenced, "the test has no log");
  }
  Result<void> wait_applied(Lsn /*lsn*/, Instant /*deadline*/) override { return {}; }
};

// Its leader then gives the partition up, and the tables are repaired.
TEST(Indexer, ReportsCorruptTablesInsteadOfRetrying) {
  tests::LoopWorld host;
  tests::TestFamily family(host.loop.fibers);
  family.fails_scans = true;
  tables::Store store(host.loop.fibers, family);
  FencedProposer proposer;
  Indexer indexer(host.world, store, proposer, {}, {.features = wire::release_4});
  Result<void> ended;
  io::Group leader(host.loop.fibers);
  leader.start("indexer", [&] { ended = indexer.run(); });
  host.loop.run_for(std::chrono::seconds(10));
  host.loop.run([&] { leader.stop(); });
  ASSERT_FALSE(ended);
  EXPECT_EQ(ended.error().code, Code::corrupt);
}

}  // namespace
}  // namespace perdure::processor::indexer_test
