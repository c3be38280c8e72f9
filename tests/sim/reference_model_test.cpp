#include <gtest/gtest.h>

#include "engine/tables/keys.h"
#include "sim/perdure/model/reference/comparison.h"
#include "tests/engine/processor/partition_rows.h"

namespace perdure::sim::reference {
namespace {

using namespace std::chrono_literals;

// The engine and the model apply the same records.
class ReferenceModel : public testing::Test {
 protected:
  ReferenceModel() {
    apply(wire::AnnounceLeader{.epoch = Epoch(1), .features = wire::features_known});
  }

  static Id id(std::uint64_t number) { return {wire::keyed_partition_key("k"), {1, number}}; }

  // Returns the violation, if the record is one.
  std::string apply(wire::CommandBody command) {
    const wire::Record record{.at = now_, .commands = {{std::move(command)}}};
    changes_ = engine_.apply(lsn_ = lsn_.next(), record).value();
    model_.apply(record);
    const auto all = engine_.all();
    rows_ = Rows(all.begin(), all.end());
    if (model_.effects().violation.empty()) {
      EXPECT_EQ(first_difference(model_, rows_, {}, changes_), "");
    }
    return model_.effects().violation;
  }

  void invoke(std::uint64_t number) {
    apply(wire::Invoke{.id = id(number), .target = target_, .retention = {1h, 1h}});
  }

  template <class Message>
  std::string step(std::uint64_t number, wire::MessageType type, const Message& message) {
    return apply(wire::Entry{.id = id(number), .type = type, .payload = wire::encode(message)});
  }

  // As if the last record had also erased the first row of that kind.
  std::string difference_without(tables::Kind kind) const {
    Rows rows = rows_;
    const std::string key = rows.extract(rows.lower_bound(tables::all_of(kind).from)).key();
    const std::string difference = first_difference(model_, rows, {key}, changes_);
    return difference.substr(difference.rfind(':') + 1);
  }

  const wire::Target target_ = {wire::ServiceType::virtual_object, wire::HandlerType::exclusive,
                                "Cart", "k", "add"};
  WallTime now_{1h};
  Lsn lsn_;
  tests::PartitionRows engine_{{.partition = PartitionId(0), .partitions = 1}};
  Model model_{PartitionId(0), 1};
  Rows rows_;
  processor::Changes changes_;
};

TEST_F(ReferenceModel, NoticesEachKindOfRowThatIsLost) {
  using enum tables::Kind;
  invoke(1);
  invoke(2);
  step(1, wire::MessageType::set_state_command, wire::SetStateCommand{"x", {"1"}});
  apply(wire::Kill{id(1)});
  step(2, wire::MessageType::sleep_command, wire::SleepCommand{99'000'000, 1});
  apply(wire::RequestPermit{.id = id(3), .ticket = 1});
  apply(wire::GrantPermit{id(3), 1});
  EXPECT_EQ(difference_without(live), " whether it is unfinished");
  EXPECT_EQ(difference_without(journal), " its journal");
  EXPECT_EQ(difference_without(ended), " whether it is retained");
  EXPECT_EQ(difference_without(completed), " whether it has a result");
  EXPECT_EQ(difference_without(kept), " its retained journal");
  EXPECT_EQ(difference_without(state), " its state");
  EXPECT_EQ(difference_without(lock), " the holder of its lock");
  EXPECT_EQ(difference_without(timer), " its timers");
  EXPECT_EQ(difference_without(outbox), " message 1");
  EXPECT_EQ(difference_without(tables::permit_kind), " permit");
}

TEST_F(ReferenceModel, AnIdIsFreeFromTheEndOfItsRetention) {
  invoke(1);
  apply(wire::Kill{id(1)});
  now_ += 1h - 1ms;
  invoke(1);
  EXPECT_TRUE(model_.state().live.empty());
  now_ += 1ms;
  invoke(1);
  EXPECT_TRUE(model_.state().live.contains(id(1)));
}

TEST_F(ReferenceModel, RejectsStepsThatNoLeaderMayPropose) {
  invoke(1);
  invoke(2);
  step(1, wire::MessageType::set_state_command, wire::SetStateCommand{"x", {"new"}});
  const auto read = [this](std::uint64_t number, const char* value) {
    return step(number, wire::MessageType::get_eager_state_command,
                wire::GetEagerStateCommand{"x", wire::Value{value}});
  };
  EXPECT_EQ(read(1, "new"), "");
  EXPECT_EQ(read(1, "old"), "Cart was given another state than its object has");
  EXPECT_EQ(read(2, "new"), id(2).text() + " runs without the lock of its object");
}

TEST_F(ReferenceModel, RejectsALostTick) {
  apply(wire::PutSchedule{.definition = {.name = "s", .timing = {.every = 1s}}});
  const auto start_latest_after = [this](std::chrono::seconds span) {
    now_ += span;
    return apply(wire::AdvanceSchedule{
        .name = "s", .revision = lsn_, .cursor = now_, .runs = {{.id = id(1), .tick = now_}}});
  };
  EXPECT_EQ(start_latest_after(1s), "");
  EXPECT_EQ(start_latest_after(2s), "s does not account for each tick once");
}

}  // namespace
}  // namespace perdure::sim::reference
