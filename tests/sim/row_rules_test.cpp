#include "sim/perdure/check/row_rules.h"

#include <gtest/gtest.h>

#include "engine/tables/lock.h"
#include "tests/engine/processor/partition_rows.h"

namespace perdure::sim {
namespace {

using enum wire::MessageType;

const wire::Target plain{.service = "Greeter", .handler = "greet"};
const wire::Target exclusive{.service_type = wire::ServiceType::virtual_object,
                             .handler_type = wire::HandlerType::exclusive,
                             .service = "Counter",
                             .key = "k",
                             .handler = "add"};

wire::InvocationId id(std::uint64_t number) {
  return {.partition_key = wire::keyed_partition_key("k"), .uuid = {.high = 1, .low = number}};
}

// Records as any leader would write them; the rules look at what they leave behind.
class RowRulesTest : public testing::Test {
 protected:
  std::string apply(std::vector<wire::Command> commands) {
    const processor::Changes changes = changes_by(std::move(commands));
    return look(changes);
  }
  processor::Changes changes_by(std::vector<wire::Command> commands) {
    const wire::Record record{.at = now_, .commands = std::move(commands)};
    return rows_.apply(lsn_ = lsn_.next(), record).value();
  }
  // What is there now, as if a record had written all that differs.
  std::string look(const processor::Changes& told, const wire::Record& record = {}) {
    const auto all = rows_.all();
    std::set<std::string> written;
    for (const auto& [key, value] : all) {
      const auto before = seen_.find(key);
      if (before == seen_.end() || before->second != value) written.insert(key);
    }
    for (const auto& [key, value] : seen_) {
      if (!all.contains(key)) written.insert(key);
    }
    seen_ = RowRules::Rows(all.begin(), all.end());
    return rules_.broken_after(record, written, told);
  }
  // A record that does not do what it should.
  std::string spoil(const std::string& key, std::optional<std::string> value) {
    if (value) {
      seen_[key] = *value;
    } else {
      EXPECT_EQ(seen_.erase(key), 1U);
    }
    return rules_.broken_after({}, {key}, {});
  }
  std::string begin(std::uint64_t number, const wire::Target& target) {
    return apply({{.body = wire::Invoke{.id = id(number), .target = target}}});
  }
  template <class Message>
  wire::Command entry(std::uint64_t number, wire::MessageType type, const Message& message) {
    wire::Entry made{.id = id(number), .type = type, .payload = wire::encode(message)};
    if (type == call_command) made.callee = wire::Callee{.id = id(number + 1), .target = plain};
    return {.body = std::move(made)};
  }
  std::string sleep(std::uint64_t number) {
    const auto until = static_cast<std::uint64_t>((due_ - WallTime()).count());
    return apply({entry(number, sleep_command,
                        wire::SleepCommand{.wake_up_time = until, .result_completion_id = 1})});
  }
  static tables::Timer timer(std::uint64_t number) {
    return {.due = due_, .id = id(number), .completion_id = 1};
  }

  static constexpr WallTime now_{std::chrono::hours(1)}, due_{std::chrono::hours(2)};
  const processor::Owner owner_{.partition = PartitionId(0), .partitions = 1};
  tests::PartitionRows rows_{owner_};
  RowRules::Rows seen_;
  RowRules rules_{owner_, seen_};
  Lsn lsn_;
};

TEST_F(RowRulesTest, NothingIsWrongWithALifeAsItShouldBe) {
  EXPECT_EQ(begin(1, exclusive), "");
  EXPECT_EQ(begin(2, exclusive), "");  // queued
  EXPECT_EQ(sleep(1), "");
  const wire::Future awaiting{.completions = {1}, .combinator = wire::Combinator::first_completed};
  EXPECT_EQ(apply({{.body = wire::Suspend{.id = id(1), .awaiting = awaiting}}}), "");
  EXPECT_EQ(apply({{.body = wire::Kill{.id = id(1)}}}), "");
  EXPECT_EQ(apply({entry(2, call_command,
                         wire::CallCommand{.invocation_id_notification_idx = 1,
                                           .result_completion_id = 2})}),
            "");
  EXPECT_EQ(apply({entry(3, output_command, wire::OutputCommand{.result = wire::Value{"hi"}}),
                   {.body = wire::End{.id = id(3)}}}),
            "");
}

TEST_F(RowRulesTest, ASleepNeedsItsTimer) {
  EXPECT_EQ(begin(1, plain), "");
  EXPECT_EQ(sleep(1), "");
  const std::string wrong = spoil(tables::timer_key(timer(1)).str(), std::nullopt);
  EXPECT_EQ(wrong, id(1).text() + " has the wrong timers: 1 expected, 0 stored");
}

TEST_F(RowRulesTest, ATimerNeedsSomebodyWhoSleeps) {
  const std::string wrong = spoil(tables::timer_key(timer(7)).str(), "");
  EXPECT_EQ(wrong, id(7).text() + " has the wrong timers: 0 expected, 1 stored");
}

TEST_F(RowRulesTest, AJournalIsAsLongAsItsRowSays) {
  EXPECT_EQ(begin(1, plain), "");
  const std::string wrong = spoil(tables::journal_tail_key(id(1)).str(), "");
  EXPECT_EQ(
      wrong,
      id(1).text() +
          " has 0 entries, 0 commands and 0 chunks in its journal, but its row records 1, 1 and 0");
}

TEST_F(RowRulesTest, WhoNeedsAnObjectHasAPlaceInItsRow) {
  EXPECT_EQ(begin(1, exclusive), "");
  EXPECT_EQ(begin(2, exclusive), "");
  const std::string key = tables::lock_key(tables::object_of(id(1), exclusive)).str();
  std::string lock = seen_.at(key);
  tables::LockEdit(lock).pop();
  EXPECT_EQ(spoil(key, lock), "the lock of an object has no queue entry for " + id(2).text());
  EXPECT_EQ(spoil(key, std::nullopt),
            "the lock of an object is free, but " + id(1).text() + " is waiting for it or running");
}

TEST_F(RowRulesTest, WhoIsCalledKnowsWhoWaits) {
  EXPECT_EQ(begin(1, plain), "");
  EXPECT_EQ(apply({entry(1, call_command,
                         wire::CallCommand{.invocation_id_notification_idx = 1,
                                           .result_completion_id = 2})}),
            "");
  const std::string key = tables::live_key(id(2)).str();
  auto callee = wire::decode<tables::InvocationRow>(seen_.at(key));
  ASSERT_TRUE(callee);
  callee->waiters.clear();
  EXPECT_EQ(spoil(key, wire::encode(*callee)),
            id(1).text() + " is not registered with the invocation that it awaits: CallCommand 2");
}

TEST_F(RowRulesTest, ALeaderIsToldWhoIsToRunAndWhoIsNot) {
  (void)changes_by({{.body = wire::Invoke{.id = id(1), .target = plain}}});
  EXPECT_EQ(look({}), id(1).text() + " is running, but the leader was not notified");
  EXPECT_EQ(begin(2, plain), "");
  (void)changes_by({{.body = wire::Pause{.id = id(2)}}});
  EXPECT_EQ(look({}), id(2).text() + " stopped running, but the leader was not notified");
}

TEST_F(RowRulesTest, ALeaderIsToldWhoIsNextAtAnObject) {
  EXPECT_EQ(begin(1, exclusive), "");
  EXPECT_EQ(begin(2, exclusive), "");
  (void)changes_by({{.body = wire::Kill{.id = id(1)}}});
  EXPECT_EQ(look({.list = {processor::Stopped{.id = id(1)}}}),
            id(2).text() + " is running, but the leader was not notified");
}

TEST_F(RowRulesTest, ALeaderIsToldOfEveryTimer) {
  EXPECT_EQ(begin(1, plain), "");
  const auto until = static_cast<std::uint64_t>((due_ - WallTime()).count());
  (void)changes_by({entry(1, sleep_command,
                          wire::SleepCommand{.wake_up_time = until, .result_completion_id = 1})});
  EXPECT_EQ(look({}), id(1).text() + " has a timer that the leader was not notified of");
}

TEST_F(RowRulesTest, NoAttemptEndsWhoIsPaused) {
  EXPECT_EQ(begin(1, plain), "");
  EXPECT_EQ(apply({{.body = wire::Pause{.id = id(1)}}}), "");
  const processor::Changes ended = changes_by({{.body = wire::Kill{.id = id(1)}}});
  EXPECT_EQ(look(ended, {.producer = wire::SelfProducer{}}),
            id(1).text() + " was not running, but an attempt completed it");
}

}  // namespace
}  // namespace perdure::sim
