#include "engine/processor/fan_out.h"

#include <gtest/gtest.h>

#include "engine/processor/future.h"
#include "engine/wire/features.h"
#include "tests/engine/processor/names.h"
#include "tests/engine/processor/partition_rows.h"

namespace perdure::processor {
namespace {

// One caller with `calls` open calls to callees in its own partition.
class FanOut {
 public:
  FanOut(std::uint32_t features, std::size_t calls) {
    const wire::Target target = tests::target_from("svc:Greeter/hi");
    apply({{.body = wire::AnnounceLeader{.epoch = Epoch(1), .features = features}}});
    std::vector<wire::Command> commands = {{.body = wire::Invoke{.id = id(0), .target = target}}};
    for (std::uint32_t call = 1; call <= calls; ++call) {
      const wire::CallCommand message{.invocation_id_notification_idx = 2 * call - 1,
                                      .result_completion_id = 2 * call};
      commands.push_back(
          {.body = wire::Entry{.id = id(0),
                               .type = wire::MessageType::call_command,
                               .payload = wire::encode(message),
                               .callee = wire::Callee{.id = id(call), .target = target}}});
    }
    apply(std::move(commands));
  }

  void end_callee(std::uint32_t call) { apply({{.body = wire::End{.id = id(call)}}}); }

  std::vector<wire::Command> outbox() {
    std::vector<wire::Command> commands;
    for (const auto& [key, value] : rows_.all()) {
      if (static_cast<tables::Kind>(key.front()) != tables::Kind::outbox) continue;
      const tables::OutboxRow row = wire::decode<tables::OutboxRow>(value).value();
      EXPECT_EQ(row.to, tests::home());
      commands.push_back(row.command);
    }
    return commands;
  }

  tables::InvocationRow caller() {
    return wire::decode<tables::InvocationRow>(rows_.all().at(tables::live_key(id(0)).str()))
        .value();
  }

  void apply(std::vector<wire::Command> commands) {
    lsn_ = lsn_.next();
    ASSERT_TRUE(rows_.apply(lsn_, {.at = tests::began_at, .commands = std::move(commands)}));
  }

 private:
  static wire::InvocationId id(std::uint32_t number) {
    return {.partition_key = tests::partition_key_at(true), .uuid = {.high = 1, .low = number}};
  }

  tests::PartitionRows rows_{{.partition = tests::home(), .partitions = 2}};
  Lsn lsn_;
};

TEST(FanOut, ResponsesToACallerWithManyOpenCallsTakeTheOutbox) {
  FanOut fan(wire::release_5, open_calls_batched_min);
  fan.end_callee(2);
  fan.end_callee(1);
  EXPECT_EQ(fan.caller().open_calls.size(), open_calls_batched_min);
  ASSERT_EQ(fan.outbox().size(), 2U);

  fan.apply(fan.outbox());
  EXPECT_EQ(fan.caller().open_calls.size(), open_calls_batched_min - 2);
  EXPECT_TRUE(fan.caller().journal.completions.contains(2));
  EXPECT_TRUE(fan.caller().journal.completions.contains(4));
}

TEST(FanOut, ACallerWithFewerOpenCallsIsAnsweredInTheSameRecord) {
  FanOut fan(wire::release_5, open_calls_batched_min - 1);
  fan.end_callee(1);
  EXPECT_TRUE(fan.outbox().empty());
  EXPECT_TRUE(fan.caller().journal.completions.contains(2));
}

TEST(FanOut, EarlierFeatureLevelsApplyAsEarlierReleasesDo) {
  FanOut fan(wire::release_4, open_calls_batched_min);
  fan.end_callee(1);
  EXPECT_TRUE(fan.outbox().empty());
  EXPECT_TRUE(fan.caller().journal.completions.contains(2));
}

TEST(FanOut, AWaitForAllSeesAFailureBeforeAnOpenCall) {
  const wire::Future all{.completions = {2, 4, 6},
                         .combinator = wire::Combinator::all_succeeded_or_first_failed};
  tables::JournalRow journal;
  journal.completions.insert(2);
  EXPECT_EQ(settle(all, journal), Settled::open);
  journal.failures.insert(2);
  EXPECT_EQ(settle(all, journal), Settled::failed);
}

TEST(FanOut, AResultBeforeAnOpenCallIsNewsNextToAKnownSignal) {
  const wire::Future any{
      .named_signals = {"go"},
      .nested = {{.completions = {2, 4}, .combinator = wire::Combinator::all_completed}},
      .combinator = wire::Combinator::first_completed};
  tables::JournalRow journal{.named_signals = {{.name = "go", .heard = true}}};
  EXPECT_EQ(settle(any, journal), Settled::open);
  journal.completions.insert(2);
  EXPECT_EQ(settle(any, journal), Settled::succeeded);
}

}  // namespace
}  // namespace perdure::processor
