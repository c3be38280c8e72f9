// What a disk said once, against one that says less: a restart that forgot.
#include "sim/perdure/check/disk_memory.h"

#include <gtest/gtest.h>

#include <optional>

#include "tests/engine/wal/wal_node.h"

namespace perdure::sim {
namespace {

constexpr NodeId node{1};
constexpr LogletId loglet{7}, later{9};

class DiskMemoryTest : public testing::Test {
 protected:
  void SetUp() override { before.start(), after.start(); }
  // Offsets 1 to `last`, durably.
  void write(wal::WalNode& on, std::uint64_t last, std::uint64_t hole = 0) {
    change(on, [&](wal::Wal& wal) {
      for (std::uint64_t n = 1; n <= last; ++n) {
        if (n == hole) continue;
        ASSERT_TRUE(wal.append({.loglet = loglet, .offset = Offset(n), .bytes = "r"}));
      }
    });
  }
  void change(wal::WalNode& on, const std::function<void(wal::Wal&)>& how) {
    ASSERT_TRUE(on.run([&] {
      how(*on.wal);
      ASSERT_TRUE(on.wal->wait_durable(on.wal->head().prev()));
    }));
  }
  std::optional<std::string> restarted() {
    memory.seen(node, *before.wal);
    memory.back(node, *after.wal, [this](LogletId) { return is_named; });
    return found;
  }

  bool is_named = true;  // by a chain
  wal::WalNode before{1}, after{2};
  std::optional<std::string> found;
  DiskMemory memory{[this](Finding finding) {
    if (!found) found = finding.detail;
  }};
};

TEST_F(DiskMemoryTest, MoreIsFine) {
  write(before, 3);
  write(after, 4);
  change(after, [](wal::Wal& wal) { ASSERT_TRUE(wal.trim(loglet, Offset(2))); });
  EXPECT_FALSE(restarted()) << *found;
}

TEST_F(DiskMemoryTest, ASealThatIsGone) {
  write(before, 3), write(after, 3);
  change(before, [](wal::Wal& wal) { ASSERT_TRUE(wal.seal(loglet)); });
  EXPECT_EQ(restarted(), "n1: loglet 7 lost its seal in the restart");
}

TEST_F(DiskMemoryTest, ATrimThatIsUndone) {
  write(before, 3), write(after, 3);
  change(before, [](wal::Wal& wal) { ASSERT_TRUE(wal.trim(loglet, Offset(2))); });
  EXPECT_EQ(restarted(), "n1: loglet 7 had trim point 2 before the restart and has 0 after it");
}

TEST_F(DiskMemoryTest, AnEndThatIsLower) {
  write(before, 3), write(after, 2);
  EXPECT_EQ(restarted(),
            "n1: loglet 7 ended at offset 3 before the restart and ends at 2 after it");
}

TEST_F(DiskMemoryTest, ARecordThatIsMissing) {
  write(before, 3), write(after, 3, 2);
  EXPECT_EQ(restarted(), "n1: loglet 7 lost record 2 in the restart");
}

TEST_F(DiskMemoryTest, ALogletThatIsForgotten) {
  write(before, 3);
  EXPECT_EQ(restarted(),
            "n1: loglet 7 is missing after the restart, and the node knows no later loglet");
}

TEST_F(DiskMemoryTest, ALogletThatWasReplaced) {
  write(before, 3);
  change(after, [](wal::Wal& wal) { ASSERT_TRUE(wal.trim(later, Offset(0))); });
  EXPECT_FALSE(restarted()) << *found;
}

TEST_F(DiskMemoryTest, ALogletThatWasReplacedAndSealedByWhoHadNotHeard) {
  write(before, 3);
  change(after, [](wal::Wal& wal) {
    ASSERT_TRUE(wal.trim(later, Offset(0)));
    ASSERT_TRUE(wal.seal(loglet));
  });
  EXPECT_FALSE(restarted()) << *found;
}

// log_cluster 202191 and 206238: it was dropped, and a repair brought back its end.
TEST_F(DiskMemoryTest, ALogletThatWasReplacedAndRepairedInPart) {
  write(before, 3), write(after, 3, 1);
  change(after, [](wal::Wal& wal) {
    ASSERT_TRUE(wal.trim(later, Offset(0)));
    ASSERT_TRUE(wal.seal(loglet));
  });
  is_named = false;
  EXPECT_FALSE(restarted()) << *found;
  is_named = true;
  EXPECT_EQ(restarted(), "n1: loglet 7 lost record 1 in the restart");
}

TEST_F(DiskMemoryTest, AWipedDiskOwesNothing) {
  write(before, 3);
  memory.seen(node, *before.wal);
  memory.wiped(node);
  memory.back(node, *after.wal, [this](LogletId) { return is_named; });
  EXPECT_FALSE(found) << *found;
}

}  // namespace
}  // namespace perdure::sim
