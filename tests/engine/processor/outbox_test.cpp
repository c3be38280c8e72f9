#include "engine/processor/outbox.h"

#include <gtest/gtest.h>

#include "host/manual_loop.h"
#include "tests/engine/tables/test_family.h"
#include "tests/support/bare_world.h"
#include "tests/support/counting_random.h"
#include "tests/support/silent_trace.h"

namespace perdure::processor {
namespace {

using std::chrono::seconds;

// An outbox over rows, and where its messages come to.
class OutboxTest : public testing::Test, private Proposer, private Outbound {
 protected:
  void TearDown() override { loop.scheduler.kill_all(); }

  void row(std::uint64_t seq, std::uint64_t to) {
    const tables::OutboxRow message{.to = PartitionId(to), .command = {.body = wire::Cancel{}}};
    family.rows[tables::outbox_key(seq).str()] = wire::encode(message);
    next = seq + 1;
  }
  void begin(const Bounds& bounds) {
    Proposer& log = *this;
    Outbound& others = *this;
    outbox.emplace(bare.world, store, log, others, PartitionId(0), 1, next, bounds);
    loop.scheduler.spawn_root("outbox", [this] { (void)outbox->run(lanes); });
  }

  using Seqs = std::vector<std::uint64_t>;
  std::uint64_t next = 1, truncated = 0;
  std::map<PartitionId, Seqs> delivered;
  std::optional<PartitionId> away;
  Duration silence{0};
  std::size_t messages_max = SIZE_MAX;  // of a record that the receiver accepts

  host::ManualLoop loop;
  tests::TestFamily family{loop.fibers};
  tests::SilentTrace trace;
  tests::CountingRandom random;
  tests::BareWorld bare{
      {.clock = loop.clock, .fibers = loop.fibers, .random = random, .trace = trace}};
  tables::Store store{loop.fibers, family};
  io::Group lanes{loop.fibers};
  std::optional<Outbox> outbox;

 private:
  Result<Lsn> propose(std::vector<wire::Command>&& commands) override {
    truncated = std::get<wire::TruncateOutbox>(commands.at(0).body).through;
    return Lsn(1);
  }
  Result<void> wait_applied(Lsn, Instant) override { return {}; }
  Result<void> deliver(PartitionId to, const std::string& bytes) override {
    if (to == away) {
      TRY_VOID(loop.fibers.sleep_until(loop.in(silence)));
      return fail(Code::timed_out, "nobody is there");
    }
    TRY(record, wire::decode<wire::Record>(bytes));
    const auto& source = std::get<wire::SourceProducer>(record.producer);
    const Seqs seqs = source.seqs.empty() ? Seqs{source.seq} : source.seqs;
    if (seqs.size() > messages_max) return fail(Code::invalid, "the record is too large");
    delivered[to].insert(delivered[to].end(), seqs.begin(), seqs.end());
    return {};
  }
};

TEST_F(OutboxTest, SplitsABatchThatTheReceiverRefuses) {
  for (const std::uint64_t seq : {1, 2, 3, 4, 5}) row(seq, 3);
  messages_max = 1;
  begin({});
  loop.run_for(seconds(60));
  EXPECT_EQ(delivered[PartitionId(3)], Seqs({1, 2, 3, 4, 5}));
}

// For so many seconds a message may be on its way before it fails.
class WhoIsAway : public OutboxTest, public testing::WithParamInterface<int> {};

TEST_P(WhoIsAway, HoldsUpNobodyElse) {
  const PartitionId three(3), five(5);
  for (const std::uint64_t seq : {1, 2, 3, 4, 5}) row(seq, 3);
  row(6, 5);
  row(7, 3);
  away = three;
  silence = seconds(GetParam());
  begin({.outbox_messages = 4, .outbox_batch = 2});
  loop.run_for(seconds(5));
  EXPECT_EQ(delivered[five], Seqs({6}));
  EXPECT_EQ(truncated, 0u);
  away.reset();
  loop.run_for(seconds(60));
  EXPECT_EQ(delivered[three], Seqs({1, 2, 3, 4, 5, 7}));
  EXPECT_EQ(delivered[five], Seqs({6}));
  EXPECT_EQ(truncated, 7u);
}

INSTANTIATE_TEST_SUITE_P(Outbox, WhoIsAway, testing::Values(0, 30));

}  // namespace
}  // namespace perdure::processor
