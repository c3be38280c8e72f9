#include "engine/replica/checkpointer.h"

#include <gtest/gtest.h>

#include "tests/engine/processor/partition_node.h"
#include "tests/engine/tables/memory_disk.h"

namespace perdure::replica {
namespace {

using tests::PartitionNode;

// A partition with rows that nobody has laid down, and who would.
class CheckpointerTest : public testing::Test {
 protected:
  void SetUp() override {
    partition.start();
    partition.lead();
    partition.family(0).export_disk = &disk;
    loop = partition.node.loop.get();
    bare.emplace(tests::BareParts{
        .clock = loop->clock, .fibers = loop->fibers, .random = random, .trace = trace});
    checkpointer.emplace(
        bare->world, options, [](const Error&) {},
        [this] {
          ++looks;
          loop->clock.advance(std::chrono::milliseconds(1));  // it costs time
          return false;
        });
    add();
  }
  void add() {
    checkpointer->add({.partition = *partition.all[0],
                       .family = partition.family(0),
                       .snapshots = snapshots,
                       .trim = [](Lsn) { return Result<void>(); }});
  }
  void TearDown() override {
    ASSERT_TRUE(partition.run([this] { checkpointer->stop(); }));
    partition.stop();
    checkpointer.reset();
  }

  tables::CheckpointOptions options{.age_max = Duration(0)};
  PartitionNode partition;
  host::ManualLoop* loop = nullptr;
  tests::MemoryDisk disk;
  tests::SilentTrace trace;
  tests::CountingRandom random;
  tables::Snapshots snapshots{disk, trace, PartitionId(0)};
  std::optional<tests::BareWorld> bare;
  std::optional<Checkpointer> checkpointer;
  int looks = 0;
};

TEST_F(CheckpointerTest, RestsWhileTheDiskFails) {
  partition.family(0).next_ingest = tests::TestFamily::Fate::fails_before;
  ASSERT_TRUE(partition.run([this] {
    checkpointer->start();
    ASSERT_TRUE(loop->fibers.sleep_until(loop->in(std::chrono::seconds(1))));
    const auto id = tests::id_at(0, 1);  // more rows, which are old at once
    ASSERT_TRUE(partition.submit(0, PartitionNode::invoke(id, "Hang", "")));
    checkpointer->look();
    ASSERT_TRUE(loop->fibers.sleep_until(loop->in(std::chrono::seconds(3))));
  }));
  EXPECT_EQ(trace.events["node.checkpoint.failed"], 1u);
  EXPECT_LT(looks, 50);
}

// Retries alone may dirty so many rows that every poll finds the memory full.
TEST_F(CheckpointerTest, AdmitsNewWorkAsSoonAsACheckpointHasFreedTheMemory) {
  options.shared_bytes_max = 1;
  checkpointer.emplace(bare->world, options, [](const Error&) {}, [] { return false; });
  add();
  ASSERT_TRUE(partition.run([this] {
    checkpointer->start();
    ASSERT_TRUE(loop->fibers.sleep_until(loop->in(std::chrono::milliseconds(100))));
    EXPECT_EQ(trace.events["node.checkpoint.done"], 1U);
    EXPECT_TRUE(partition.submit(0, PartitionNode::invoke(tests::id_at(0, 1), "Hang", "")));
  }));
}

TEST_F(CheckpointerTest, WhatIsCleanIsCopiedWhenSomebodyAsks) {
  ASSERT_TRUE(partition.run([this] {
    const auto begun_after = [this](Duration span) {
      EXPECT_TRUE(loop->fibers.sleep_until(loop->in(span)));
      return trace.events["node.checkpoint.started"];
    };
    checkpointer->start();
    EXPECT_EQ(begun_after(std::chrono::seconds(20)), 2u);  // The second frees the log.
    EXPECT_EQ(snapshots.trim_point(), partition.all[0]->applied());
    EXPECT_EQ(begun_after(std::chrono::seconds(20)), 2u);  // nothing by itself
    checkpointer->ask(PartitionId(0));
    EXPECT_EQ(begun_after(std::chrono::seconds(20)), 3u);
  }));
}

TEST_F(CheckpointerTest, CheckpointsGoOnWhileASnapshotIsPrepared) {
  const auto sleep = [this](int seconds) {
    EXPECT_TRUE(loop->fibers.sleep_until(loop->in(std::chrono::seconds(seconds))));
  };
  partition.family(0).preparation = [&sleep] { sleep(10); };
  ASSERT_TRUE(partition.run([&] {
    checkpointer->start();
    for (std::uint64_t i = 1; i <= 3; ++i) {
      ASSERT_TRUE(partition.submit(0, PartitionNode::invoke(tests::id_at(0, i), "Hang", "")));
      checkpointer->look();
      sleep(2);
      EXPECT_EQ(partition.all[0]->dirt().dirty_bytes, 0U);
      EXPECT_TRUE(snapshots.kept().empty());
    }
    sleep(10);
    EXPECT_EQ(snapshots.trim_point(), partition.all[0]->applied());
  }));
}

TEST_F(CheckpointerTest, AFullDiskTakesACleanPartitionAtOnce) {
  ASSERT_TRUE(partition.run([this] {
    const auto begun_within = [this](Duration span) {
      const std::uint64_t before = trace.events["node.checkpoint.started"];
      EXPECT_TRUE(loop->fibers.sleep_until(loop->in(span)));
      return trace.events["node.checkpoint.started"] - before;
    };
    const auto begun_after_adding = [&] {
      checkpointer->remove(PartitionId(0));
      add();
      return begun_within(std::chrono::seconds(20));
    };
    checkpointer->start();
    begun_within(std::chrono::seconds(20));
    EXPECT_EQ(begun_after_adding(), 0U);
    checkpointer->set_pressure(Checkpointer::Pressure::reclaim);
    EXPECT_GT(begun_within(std::chrono::seconds(1)), 0U);
    begun_within(std::chrono::seconds(20));
    EXPECT_GT(begun_after_adding(), 0U);
  }));
}

// No snapshot would succeed it, because it holds the space for that.
TEST_F(CheckpointerTest, AFullDiskDropsTheSnapshotThatAnUploadHadKept) {
  ASSERT_TRUE(partition.run([this] {
    const auto checkpoint = [this] {
      checkpointer->ask(PartitionId(0));
      EXPECT_TRUE(loop->fibers.sleep_until(loop->in(std::chrono::seconds(20))));
      return disk.list("snapshots/0").value().size();
    };
    checkpointer->start();
    ASSERT_EQ(checkpoint(), 2U);
    const std::string uploaded = snapshots.folder_of(snapshots.kept().front());
    snapshots.pin(uploaded);
    ASSERT_EQ(checkpoint(), 3U);
    snapshots.unpin(uploaded);
    disk.fails_below = "snapshots/0/";
    EXPECT_EQ(checkpoint(), 2U);
    EXPECT_GT(trace.events["node.checkpoint.failed"], 0U);
  }));
}

struct PatientCheckpointer : CheckpointerTest {
  PatientCheckpointer() { options = {.log_bytes_max = 64 << 10, .age_max = std::chrono::hours(1)}; }
};

TEST_F(PatientCheckpointer, TakesAPartitionThatFallsQuietAfterABurst) {
  ASSERT_TRUE(partition.run([this] {
    const auto begun_after = [this](Duration span) {
      EXPECT_TRUE(loop->fibers.sleep_until(loop->in(span)));
      return trace.events["node.checkpoint.started"];
    };
    checkpointer->start();
    EXPECT_EQ(begun_after(std::chrono::seconds(20)), 0U);  // It is quiet, but has little log.
    for (std::uint64_t i = 1; i <= 20; ++i) {
      const std::string input(200, 'x');
      ASSERT_TRUE(partition.submit(0, PartitionNode::invoke(tests::id_at(0, i), "Hang", input)));
      EXPECT_EQ(begun_after(std::chrono::milliseconds(500)), 0U);
    }
    EXPECT_EQ(begun_after(std::chrono::seconds(3)), 1U);
    EXPECT_EQ(begun_after(std::chrono::seconds(20)), 1U);
  }));
}

struct CheckpointerWithoutMemory : CheckpointerTest {
  CheckpointerWithoutMemory() { options.shared_bytes_max = 1; }
};

TEST_F(CheckpointerWithoutMemory, AdmitsWorkAgainWhenAScanLetsGoOfItsRows) {
  ASSERT_TRUE(partition.run([this] {
    auto scan = partition.store(0).scan("", tables::key_end).value();
    checkpointer->start();
    ASSERT_TRUE(loop->fibers.sleep_until(loop->in(std::chrono::seconds(20))));
    ASSERT_FALSE(partition.submit(0, PartitionNode::invoke(tests::id_at(0, 1), "Hang", "")));
    scan.reset();
    ASSERT_TRUE(loop->fibers.sleep_until(loop->in(std::chrono::seconds(1))));
    EXPECT_TRUE(partition.submit(0, PartitionNode::invoke(tests::id_at(0, 2), "Hang", "")));
  }));
}

TEST_F(CheckpointerTest, NobodyWaitsForWhatWillNotStart) {
  EXPECT_TRUE(partition.run([this] {
    checkpointer->start();
    checkpointer->stop();  // before its first look
    checkpointer->remove(PartitionId(0));
  }));
}

}  // namespace
}  // namespace perdure::replica
