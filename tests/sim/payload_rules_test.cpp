#include "sim/perdure/check/payload_rules.h"

#include <gtest/gtest.h>

#include "engine/tables/payloads.h"
#include "tests/engine/processor/partition_rows.h"

namespace perdure::sim {
namespace {

// The invocation's input is payload 1, and its output is payload 2.
class PayloadRulesTest : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_EQ(apply(wire::AnnounceLeader{
                  .epoch = Epoch(1), .features = wire::release_5, .payload_bytes_min = 8}),
              "");
    wire::Invoke invoke{
        .id = id_, .target = {.service = "S", .handler = "h"}, .input = "a large input"};
    invoke.retention.completion = invoke.retention.journal = std::chrono::minutes(1);
    ASSERT_EQ(apply(invoke), "");
    const wire::OutputCommand output{.result = wire::Value{.content = "a large output"}};
    ASSERT_EQ(apply(wire::Entry{.id = id_, .payload = wire::encode(output)}), "");
  }
  std::string apply(decltype(wire::Command::body) body) {
    wire::Record record{.at = WallTime(std::chrono::hours(hour_))};
    record.commands.push_back({.body = std::move(body)});
    tables::Store::Written written;
    rows_.store->note_writes(&written);
    EXPECT_TRUE(rows_.apply(lsn_ = lsn_.next(), record));
    rows_.store->note_writes(nullptr);
    const auto all = rows_.all();
    seen_ = PayloadRules::Rows(all.begin(), all.end());
    return rules_.broken_after(written);
  }
  std::string erase(const tables::Key& key) {
    EXPECT_EQ(seen_.erase(key.str()), 1U);
    return rules_.broken_after({.keys = {key.str()}, .erased = {}});
  }
  std::string put(const tables::Key& key) {
    seen_[key.str()] = "";
    return rules_.broken_after({.keys = {key.str()}, .erased = {}});
  }

  static constexpr tables::Bucket hour_ = 5;
  const wire::InvocationId id_{.partition_key = 1, .uuid = {.high = 1, .low = 1}};
  tests::PartitionRows rows_{{.partition = PartitionId(0), .partitions = 1}};
  PayloadRules::Rows seen_;
  PayloadRules rules_{seen_};
  Lsn lsn_;
};

TEST_F(PayloadRulesTest, AcceptsAnInvocationFromItsStartToItsPurge) {
  EXPECT_EQ(apply(wire::End{.id = id_}), "");
  EXPECT_EQ(apply(wire::Purge{.ids = {id_}, .journal_only = true}), "");
  EXPECT_EQ(apply(wire::Purge{.ids = {id_}}), "");
}

TEST_F(PayloadRulesTest, FindsADanglingReferenceOfAnUnfinishedInvocation) {
  EXPECT_EQ(erase(tables::payload_key(1)), id_.text() + " refers to payload 1, which is gone");
}

TEST_F(PayloadRulesTest, FindsAResultThatARangeDeletedEarly) {
  ASSERT_EQ(apply(wire::End{.id = id_}), "");
  seen_.erase(tables::payload_key(2).str());
  EXPECT_EQ(rules_.broken_after({.keys = {}, .erased = {tables::all_of(tables::payload_kind)}}),
            id_.text() + " retains payload 2, which is gone");
}

TEST_F(PayloadRulesTest, FindsAPayloadThatItsInvocationLeftBehind) {
  EXPECT_EQ(erase(tables::live_key(id_)),
            "payload 1 is leaked: nothing lists it, and it has no expiry row");
}

TEST_F(PayloadRulesTest, FindsAPayloadThatIsScheduledTooEarly) {
  EXPECT_EQ(put(tables::payload_expiry_key(hour_, 1)),
            "payload 1 has an expiry row before its invocation ended");
}

TEST_F(PayloadRulesTest, FindsAPayloadThatIsOverwritten) {
  EXPECT_EQ(put(tables::payload_key(2)), "payload 2 was written under a number that is not new");
}

}  // namespace
}  // namespace perdure::sim
