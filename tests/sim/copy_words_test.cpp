// What a node says of its copies, against disks on which it is, or is not.
#include "sim/perdure/check/copy_words.h"

#include <gtest/gtest.h>

#include <optional>
#include <vector>

#include "engine/log/messages.h"
#include "sim/framework/disk/disk_store.h"

namespace perdure::sim {
namespace {

constexpr NodeId node{1};
constexpr LogletId loglet{7};
constexpr std::uint64_t stream_id = 5;

// A log written by hand, each frame a batch of its own.
class CopyWordsTest : public testing::Test {
 protected:
  void begin(std::uint32_t number, const std::vector<wal::RosterLine>& roster) {
    number_ = number, at_ = wal::segment_head_bytes;
    path_ = "wal/0/0000000" + std::to_string(number) + ".segment";
    write(0, wal::encode_head({.number = number, .capacity = 1 << 16, .stream_id = stream_id}));
    put(wal::Kind::roster, 0, wal::encode_roster(roster));
  }
  void put(wal::Kind kind, std::uint64_t offset, std::string_view bytes = "") {
    std::vector<std::byte> frame(
        wal::round_up(wal::frame_bytes(static_cast<std::uint32_t>(bytes.size())), 512));
    wal::put_frame(frame.data(), {.kind = kind, .loglet = loglet, .offset = Offset(offset)}, bytes);
    wal::mark_last(frame.data());
    wal::put_checks(frame.data(), wal::seed_at(stream_id, wal::position_of(number_, at_)));
    write(at_, {reinterpret_cast<const char*>(frame.data()), frame.size()});
    at_ += static_cast<std::uint32_t>(frame.size());
  }
  void records(std::uint64_t first, std::uint64_t last) {
    for (std::uint64_t n = first; n <= last; ++n) put(wal::Kind::record, n, "r");
  }
  void write(std::uint32_t at, std::string_view bytes) {
    ASSERT_TRUE(disk_.make_folder("wal"));
    ASSERT_TRUE(disk_.make_folder("wal/0"));
    const auto file = disk_.open(path_, io::Open::create);
    ASSERT_TRUE(file && disk_.write(*file, at, bytes));
    if (!synced_) return;
    ASSERT_TRUE(disk_.sync(*file, disk_.write_number()));
    for (const char* folder : {"", "wal", "wal/0"}) ASSERT_TRUE(disk_.sync_folder(folder));
  }

  void says_to_hold(std::uint64_t last, log::StoredStatus status = log::StoredStatus::durable) {
    words_.told(node, log::encode_frame(log::Stored{
                          .loglet = loglet, .status = status, .durable = Offset(last)}));
  }
  void says_to_be_sealed() {
    words_.answered(node, wire::encode(log::Question{.what = log::SealAsk{.loglet = loglet}}),
                    wire::encode(log::TailReply{.sealed = true}));
  }

  bool synced_ = true;
  Offset settled_;
  std::optional<std::string> found_;
  DiskStore disk_{1, 1, 1 << 20};
  CopyWords words_{[this](Finding finding) {
                     if (!found_) found_ = finding.detail;
                   },
                   [this](NodeId) -> const DiskStore& { return disk_; },
                   [this](LogletId) { return settled_; }};

 private:
  std::string path_;
  std::uint32_t number_ = 0, at_ = 0;
};

TEST_F(CopyWordsTest, WhatIsOnDiskMayBeSaid) {
  begin(1, {});
  records(1, 2);
  says_to_hold(2);
  records(3, 4);
  put(wal::Kind::seal, 0);
  says_to_hold(4);
  says_to_be_sealed();
  words_.durable(node, wal::position_of(1, 512 * 7));
  EXPECT_FALSE(found_) << *found_;
}

TEST_F(CopyWordsTest, ARecordThatIsOnlyWritten) {
  begin(1, {});
  records(1, 2);
  synced_ = false;
  records(3, 3);
  says_to_hold(3);
  EXPECT_EQ(found_,
            "n1: loglet 7 is reported as durable up to offset 3, but offset 3 is not durable on "
            "this node");
}

TEST_F(CopyWordsTest, AHoleAboveWhatIsSettled) {
  begin(1, {});
  records(1, 1);
  records(4, 5);
  settled_ = Offset(3);
  says_to_hold(5);
  EXPECT_FALSE(found_) << *found_;
  settled_ = Offset(2);
  says_to_hold(5, log::StoredStatus::sealed);  // repaired: nobody counts that
  EXPECT_FALSE(found_) << *found_;
  says_to_hold(5);
  EXPECT_EQ(found_,
            "n1: loglet 7 is reported as durable up to offset 5, but offset 3 is not durable on "
            "this node");
}

TEST_F(CopyWordsTest, ASealThatIsOnlyWritten) {
  begin(1, {});
  synced_ = false;
  put(wal::Kind::seal, 0);
  says_to_be_sealed();
  EXPECT_EQ(found_, "n1: loglet 7 is reported as sealed, but the seal is not durable");
}

TEST_F(CopyWordsTest, ALogThatIsDurableOnlyInItsOwnWords) {
  begin(1, {});
  synced_ = false;
  records(1, 1);
  words_.durable(node, wal::position_of(1, 1536));
  EXPECT_EQ(
      found_,
      "n1: the WAL reports everything before 1:1536 as durable, but recovery would stop at 1:1024");
}

// What two files say, of which the first is about to go.
class LetsGoTest : public CopyWordsTest {
 protected:
  void two_files(const wal::RosterLine& line) {
    begin(1, {});
    records(1, 3);
    put(wal::Kind::seal, 0);
    put(wal::Kind::trim, 3);
    put(wal::Kind::end, 2);
    begin(2, {line});
  }
  void lets_go() { words_.lets_go(node, "wal/0/00000001.segment"); }
};

TEST_F(LetsGoTest, WhatIsSaidAgain) {
  two_files({.loglet = loglet, .trim_point = Offset(3), .last = Offset(3), .sealed = true});
  lets_go();
  EXPECT_FALSE(found_) << *found_;
}

TEST_F(LetsGoTest, ASeal) {
  two_files({.loglet = loglet, .trim_point = Offset(3), .last = Offset(3)});
  lets_go();
  EXPECT_EQ(found_, "n1: loglet 7 lost its seal when a WAL segment was deleted");
}

TEST_F(LetsGoTest, ARosterThatIsOnlyWritten) {
  begin(1, {});
  put(wal::Kind::seal, 0);
  put(wal::Kind::end, 2);
  synced_ = false;
  begin(2, {{.loglet = loglet, .sealed = true}});
  lets_go();
  EXPECT_EQ(found_, "n1: loglet 7 lost all of its durable data when a WAL segment was deleted");
}

TEST_F(LetsGoTest, ARecordWhoseTrimIsOnlyWritten) {
  begin(1, {});
  records(1, 2);
  put(wal::Kind::end, 2);
  begin(2, {{.loglet = loglet, .last = Offset(2)}});
  put(wal::Kind::trim, 1);
  synced_ = false;
  put(wal::Kind::trim, 2);
  lets_go();
  EXPECT_EQ(found_, "n1: loglet 7 lost record 2 when a WAL segment was deleted");
}

TEST_F(CopyWordsTest, TheMiddleOfALogIsBeforeItsLastBatch) {
  begin(1, {});
  EXPECT_FALSE(words_.look(node).middle(0));
  records(1, 2);
  const auto spot = words_.look(node).middle(1);
  ASSERT_TRUE(spot);
  EXPECT_EQ(spot->path, "wal/0/00000001.segment");
  EXPECT_EQ(spot->byte, 1024u);
}

TEST_F(CopyWordsTest, OfTheLastBatchNoWordIsOld) {
  begin(1, {});
  records(1, 2);
  const auto words = words_.look(node).words();
  ASSERT_EQ(words.size(), 1u);
  EXPECT_EQ(words[0].path, "wal/0/00000001.segment");
  EXPECT_EQ(words[0].byte, 1024u + wal::header_bytes);
}

}  // namespace
}  // namespace perdure::sim
