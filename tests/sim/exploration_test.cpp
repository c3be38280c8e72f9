// The rules of the model, and how seeds are turned into variants.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>

#include "engine/tables/keys.h"
#include "engine/tables/rows.h"
#include "sim/framework/cli/corpus.h"
#include "sim/framework/scenario_file.h"
#include "sim/perdure/model/delivery_rules.h"
#include "sim/perdure/model/lifecycle_rules.h"

namespace perdure::sim {
namespace {

struct FakeCommit {
  wire::Record record;
  processor::Changes changes;
  std::set<std::string> written;
  std::map<std::string, std::string, std::less<>> rows;

  CommittedRecord in(std::uint64_t partition) const {
    return {PartitionId(partition), Lsn(10), record, changes, written, rows};
  }
  std::string rule_broken_by(const InvocationState& before, const InvocationState& after) const {
    return broken_lifecycle_rule({wire::InvocationId(), before, after, in(0), record.at});
  }
};

TEST(LifecycleRules, ALimitHoldsBackOnlyAnInvocationWithoutAStepOfItsOwn) {
  FakeCommit commit;
  commit.record.commands.push_back({.body = wire::Enqueue()});
  const InvocationState running = {.stage = Stage::running, .commands = 3};
  const InvocationState queued = {.stage = Stage::queued, .commands = 3};
  const auto rule_broken_after_copying = [&](std::uint32_t commands) {
    return broken_lifecycle_rule(
        {wire::InvocationId(), running, queued, commit.in(0), commit.record.at, commands});
  };
  EXPECT_EQ(rule_broken_after_copying(3), "");
  EXPECT_EQ(rule_broken_after_copying(2), "had begun, and is waiting to begin again");
}

TEST(LifecycleRules, ACommandMustHaveItsEffectAndAChangeItsCause) {
  FakeCommit commit;
  commit.record.commands.push_back({.body = wire::Pause()});
  const InvocationState running = {.stage = Stage::running}, paused = {.stage = Stage::paused};
  EXPECT_EQ(commit.rule_broken_by(running, paused), "");
  EXPECT_EQ(commit.rule_broken_by(running, running),
            "was running, and after Pause it is running instead of paused");
  EXPECT_EQ(commit.rule_broken_by(paused, running),
            "was paused, and went on without a resume or a cancel");
  EXPECT_EQ(commit.rule_broken_by(running, {}), "ended without a command that ends it");
}

TEST(LifecycleRules, AnAttemptFromBeforeAResumeChangesNothing) {
  FakeCommit commit;
  const InvocationState before = {
      .entered = Lsn(8), .stage = Stage::running, .commands = 1, .fences_attempts = true};
  InvocationState after = before;
  after.commands = 2;
  commit.record.producer = wire::SelfProducer{.applied = Lsn(8)};
  EXPECT_EQ(commit.rule_broken_by(before, after), "");
  commit.record.producer = wire::SelfProducer{.applied = Lsn(7)};
  EXPECT_NE(commit.rule_broken_by(before, after), "");
}

TEST(DeliveryRules, ARequestCountsOnce) {
  DeliveryRules rules;
  FakeCommit commit;
  commit.record.producer = wire::RequestProducer{.high = 1, .low = 2};
  EXPECT_EQ(rules.broken_by(commit.in(0)), "");
  EXPECT_NE(rules.broken_by(commit.in(0)), "");
  commit.changes.verdict = processor::Verdict::duplicate;
  EXPECT_EQ(rules.broken_by(commit.in(0)), "");
}

TEST(DeliveryRules, MessagesArriveInOrderBeforeTheirRowsGo) {
  DeliveryRules rules;
  FakeCommit sent;
  for (const std::uint64_t seq : {1U, 2U}) {
    sent.changes.list.emplace_back(processor::OutboxGrew{.seq = seq});
    sent.rows[tables::outbox_key(seq).str()] =
        wire::encode(tables::OutboxRow{.to = PartitionId(1)});
  }
  ASSERT_EQ(rules.broken_by(sent.in(0)), "");
  EXPECT_NE(rules.undelivered(), "");
  EXPECT_NE(rules.broken_by(FakeCommit().in(0)), "");
  FakeCommit arrived;
  arrived.record.producer = wire::SourceProducer{.partition = PartitionId(0), .seq = 2};
  EXPECT_NE(rules.broken_by(arrived.in(1)), "");
  arrived.record.producer =
      wire::SourceProducer{.partition = PartitionId(0), .seq = 2, .seqs = {1, 2}};
  EXPECT_EQ(rules.broken_by(arrived.in(1)), "");
  EXPECT_EQ(rules.undelivered(), "");
}

TEST(Variants, GoToTheMarksThatFewSeedsReached) {
  cli::Corpus corpus;
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    cli::SeedResult result = {.seed = seed, .marks = {{"triggers.log.appended", 9}}};
    if (seed == 7) result.marks["triggers.log.repair.started"] = 1;
    corpus.add(result);
  }
  const std::vector<std::uint64_t> seeds = corpus.variants(10);
  ASSERT_EQ(std::set(seeds.begin(), seeds.end()).size(), 10U);
  for (const std::uint64_t seed : seeds) {
    const Variant variant = Variant::of_seed(seed).value();
    EXPECT_EQ(variant.base, 7U);
    EXPECT_EQ(triggers()[variant.trigger].mark, "log.repair.started");
  }
}

TEST(Variants, AreTheirSeedWithMoreFaultsAndHaveASchedule) {
  const Plan plan = *open_plan("single_node");
  const std::uint64_t seed = Variant{.base = 3, .trigger = 0, .number = 1}.seed();
  const Verdict base = run(plan, {.seed = 3, .keep_plan = true});
  const Verdict variant = run(plan, {.seed = seed, .keep_plan = true});
  EXPECT_EQ(variant.plan->settings, base.plan->settings);
  EXPECT_GT(variant.plan->misfortunes.size(), base.plan->misfortunes.size());
  EXPECT_NE(variant.digest, base.digest);
  EXPECT_EQ(run(*variant.plan, {}).digest, variant.digest);
}

}  // namespace
}  // namespace perdure::sim
