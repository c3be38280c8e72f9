#include "engine/tables/snapshots.h"

#include <gtest/gtest.h>

#include "host/manual_loop.h"
#include "tests/engine/tables/memory_disk.h"
#include "tests/engine/tables/test_family.h"

namespace perdure::tables {
namespace {

using tests::MemoryDisk;
using tests::TestFamily;

class Events : public io::Trace {
 public:
  std::vector<std::string> names;
  std::string last_why;
  bool wants(io::Level) const override { return true; }
  void event(io::Level, std::string_view name, std::initializer_list<io::Field> fields) override {
    names.emplace_back(name);
    for (const io::Field& field : fields) {
      if (field.name == "why") last_why = std::get<std::string_view>(field.value);
    }
  }
  void count(std::string_view, std::uint64_t) override {}
};

// Exports itself as two files; Imports reads them.
class ExportingFamily : public TestFamily {
 public:
  ExportingFamily(io::Fibers& fibers, MemoryDisk& disk) : TestFamily(fibers), disk_(disk) {}
  Result<void> export_to(std::string_view folder) override {
    if (!disk_.fails_below.empty()) return fail(Code::full, "no space");
    disk_.files[std::string(folder) + "/1"] = rows["a"];
    disk_.files[std::string(folder) + "/2"] = rest;
    return {};
  }
  bool is_final(std::string_view file) const override { return file == final_file; }

  std::string rest = "the rest", final_file;

 private:
  MemoryDisk& disk_;
};

class Imports : public io::Tables {
 public:
  explicit Imports(MemoryDisk& disk) : disk_(disk) {}
  std::string imported;
  Result<void> blocks;  // what verify_export() answers
  Result<std::unique_ptr<io::Family>> open(std::string_view) override {
    return fail(Code::invalid, "not here");
  }
  Result<void> drop(std::string_view) override { return {}; }
  Result<void> import_family(std::string_view, std::string_view folder) override {
    imported = disk_.files.at(std::string(folder) + "/1");
    return {};
  }
  Result<void> verify_export(std::string_view) override { return blocks; }
  Result<std::vector<std::string>> list() override { return std::vector<std::string>(); }

 private:
  MemoryDisk& disk_;
};

class SnapshotsTest : public testing::Test {
 protected:
  void take(Snapshots& into, std::uint64_t applied, std::string content) {
    family.rows["a"] = std::move(content);
    const auto taken = into.take(family, Lsn(applied));
    ASSERT_TRUE(taken) << taken.error().detail;
  }

  MemoryDisk disk;
  Events events;
  Imports imports{disk};
  host::ManualLoop loop;
  ExportingFamily family{loop.fibers, disk};
  Snapshots snapshots{disk, events, PartitionId(7)};
};

TEST_F(SnapshotsTest, TwoAreKeptAndTheOlderSaysWhatMayBeTrimmed) {
  ASSERT_TRUE(snapshots.open());
  EXPECT_EQ(snapshots.trim_point(), std::nullopt);
  take(snapshots, 10, "ten");
  EXPECT_EQ(snapshots.trim_point(), std::nullopt);
  take(snapshots, 20, "twenty");
  EXPECT_EQ(snapshots.trim_point(), Lsn(10));
  take(snapshots, 20, "the same position again");
  take(snapshots, 30, "thirty");
  EXPECT_EQ(snapshots.trim_point(), Lsn(20));
  EXPECT_EQ(*disk.list("snapshots/7"),
            (std::vector<std::string>{"00000000000000000020-3", "00000000000000000030-4"}));
  const auto restored = snapshots.restore(imports, "p7");
  ASSERT_TRUE(restored);
  EXPECT_EQ(restored->applied, Lsn(30));
  EXPECT_EQ(imports.imported, "thirty");
}

TEST_F(SnapshotsTest, TheirRemovalIsDurable) {
  take(snapshots, 10, "ten");
  disk.synced.clear();
  ASSERT_TRUE(Snapshots(disk, events, PartitionId(7)).remove_all());
  EXPECT_TRUE(disk.files.empty());
  EXPECT_TRUE(disk.synced.contains("snapshots"));
}

TEST_F(SnapshotsTest, AreFoundAgainAfterARestart) {
  take(snapshots, 10, "ten");
  take(snapshots, 20, "twenty");
  Snapshots again(disk, events, PartitionId(7));
  ASSERT_TRUE(again.open());
  EXPECT_EQ(again.kept(), snapshots.kept());
  EXPECT_EQ(again.trim_point(), Lsn(10));
  take(again, 30, "thirty");
  EXPECT_EQ(again.kept().back().number, 3u);
}

// The export was made, and the process died before the manifest was.
TEST_F(SnapshotsTest, WithoutAManifestItNeverWas) {
  take(snapshots, 10, "ten");
  take(snapshots, 20, "twenty");
  disk.files.erase("snapshots/7/00000000000000000020-2/manifest");
  Snapshots again(disk, events, PartitionId(7));
  ASSERT_TRUE(again.open());
  EXPECT_EQ(events.names.back(), "tables.snapshot.skipped");
  EXPECT_EQ(again.trim_point(), std::nullopt);
  ASSERT_TRUE(again.restore(imports, "p7"));
  EXPECT_EQ(imports.imported, "ten");
  take(again, 20, "twenty once more");
  EXPECT_EQ(disk.list("snapshots/7")->size(), 2u);
  EXPECT_EQ(again.kept().back().number, 3u);
}

// It was written, and the process died before it was synced; then the power goes.
TEST_F(SnapshotsTest, WhatIsFoundIsDurableBeforeItCounts) {
  take(snapshots, 10, "ten");
  disk.synced.clear();
  disk.written.clear();
  Snapshots again(disk, events, PartitionId(7));
  ASSERT_TRUE(again.open());
  const std::string found = "snapshots/7/00000000000000000010-1";
  EXPECT_EQ(disk.synced,
            (std::set<std::string>{found + "/manifest", found, "snapshots/7", "snapshots", ""}));
  EXPECT_TRUE(disk.written.contains(found + "/manifest"));  // a sync of it may have failed before
}

TEST_F(SnapshotsTest, TheNameOfItsRowsIsDurableBeforeItsManifest) {
  disk.unsyncable = "manifest";
  ASSERT_FALSE(snapshots.take(family, Lsn(10)));
  EXPECT_TRUE(disk.synced.contains("snapshots/7/00000000000000000010-1"));
}

TEST_F(SnapshotsTest, ASyncErrorAtOpenLosesNoSnapshot) {
  take(snapshots, 10, "ten");
  take(snapshots, 20, "twenty");
  disk.unsyncable = "manifest";
  Snapshots again(disk, events, PartitionId(7));
  ASSERT_TRUE(again.open());
  EXPECT_EQ(again.trim_point(), std::nullopt);
  EXPECT_TRUE(again.log_may_be_trimmed());
  EXPECT_EQ(again.restore(imports, "p7").error().code, Code::failed);
  SnapshotManifest incoming{.partition = PartitionId(7), .applied = Lsn(30)};
  ASSERT_TRUE(again.begin_receiving(incoming));  // removes all leftovers
  disk.unsyncable.clear();
  ASSERT_TRUE(again.restore(imports, "p7"));
  EXPECT_EQ(imports.imported, "twenty");
  EXPECT_EQ(again.trim_point(), Lsn(10));
}

TEST_F(SnapshotsTest, AReadErrorDoesNotMeanThatThereIsNoSnapshot) {
  take(snapshots, 10, "ten");
  const auto any = [](const SnapshotManifest&) { return true; };
  disk.unreadable = "rows";
  EXPECT_EQ(snapshots.restore(imports, "p7").error().code, Code::failed);
  EXPECT_EQ(snapshots.has_whole_one(imports, any).error().code, Code::failed);
  disk.unreadable.clear();
  EXPECT_TRUE(snapshots.has_whole_one(imports, any).value());
  imports.blocks = fail(Code::corrupt, "bad block");
  EXPECT_FALSE(snapshots.has_whole_one(imports, any).value());
}

TEST_F(SnapshotsTest, AnUnverifiedOneStaysUntilTwoReachAsFar) {
  take(snapshots, 10, "ten");
  take(snapshots, 20, "twenty");
  const std::string manifest = "snapshots/7/00000000000000000020-2/manifest";
  disk.unreadable = manifest;
  Snapshots again(disk, events, PartitionId(7));
  ASSERT_TRUE(again.open());
  take(again, 15, "fifteen");
  take(again, 25, "twenty-five");
  EXPECT_TRUE(disk.files.contains(manifest));
  take(again, 30, "thirty");
  EXPECT_FALSE(disk.files.contains(manifest));
}

TEST_F(SnapshotsTest, OlderTablesDoNotPushOutNewerSnapshots) {
  take(snapshots, 10, "ten");
  take(snapshots, 20, "twenty");
  take(snapshots, 15, "fifteen");
  EXPECT_EQ(snapshots.trim_point(), Lsn(15));
  take(snapshots, 5, "five");
  EXPECT_EQ(snapshots.trim_point(), Lsn(15));
  ASSERT_TRUE(snapshots.restore(imports, "p7"));
  EXPECT_EQ(imports.imported, "twenty");
}

TEST_F(SnapshotsTest, ADamagedOneIsPassedOverWithItsReason) {
  take(snapshots, 10, "ten");
  take(snapshots, 20, "twenty");
  std::string& rotten = disk.files["snapshots/7/00000000000000000020-2/rows/2"];
  rotten[3] ^= 1;
  EXPECT_EQ(snapshots.verify(snapshots.kept().back()).error().code, Code::corrupt);
  const auto restored = snapshots.restore(imports, "p7");
  ASSERT_TRUE(restored);
  EXPECT_EQ(restored->applied, Lsn(10));
  EXPECT_EQ(events.last_why,
            "snapshots/7/00000000000000000020-2/rows/2 does not match its manifest");
  disk.files["snapshots/7/00000000000000000010-1/rows/1"] += "more";
  const auto none = snapshots.restore(imports, "p7");
  ASSERT_FALSE(none);
  EXPECT_EQ(none.error().code, Code::not_found);
}

// A family was rotten when it was exported, and the copy is like it.
TEST_F(SnapshotsTest, OneThatIsDistrustedGivesWayToTheOlder) {
  take(snapshots, 10, "ten");
  take(snapshots, 20, "rotten");
  const auto first = snapshots.restore(imports, "p7");
  ASSERT_TRUE(first);
  EXPECT_EQ(imports.imported, "rotten");
  snapshots.distrust(*first);
  EXPECT_EQ(snapshots.trim_point(), std::nullopt);
  ASSERT_TRUE(snapshots.restore(imports, "p7"));
  EXPECT_EQ(imports.imported, "ten");
}

// The log behind the older one must be there until two are whole again.
TEST_F(SnapshotsTest, ADamagedOneCountsNoLonger) {
  take(snapshots, 10, "ten");
  take(snapshots, 20, "twenty");
  disk.files.at("snapshots/7/00000000000000000020-2/rows/1") = "twelve";
  ASSERT_TRUE(snapshots.restore(imports, "p7"));
  EXPECT_EQ(imports.imported, "ten");
  EXPECT_EQ(snapshots.trim_point(), std::nullopt);
  take(snapshots, 30, "thirty");
  EXPECT_EQ(snapshots.trim_point(), Lsn(10));
  EXPECT_EQ(*disk.list("snapshots/7"),
            (std::vector<std::string>{"00000000000000000010-1", "00000000000000000030-3"}));
}

// A checkpoint would otherwise cost as much as there are rows, however few have changed.  And
// what rots after it was first read does not pass for whole.
TEST_F(SnapshotsTest, AFileThatNeverChangesIsReadOnce) {
  family.final_file = "2";
  take(snapshots, 10, "ten");
  family.rest = "rotten";
  take(snapshots, 20, "twenty");
  const auto& kept = snapshots.kept();
  EXPECT_EQ(kept.back().files[1], kept.front().files[1]);
  EXPECT_NE(kept.back().files[0], kept.front().files[0]);
  EXPECT_TRUE(snapshots.verify(kept.front()));
  EXPECT_EQ(snapshots.verify(kept.back()).error().code, Code::corrupt);
}

// Every byte of a manifest counts.
TEST_F(SnapshotsTest, ADamagedManifestIsNeverBelieved) {
  take(snapshots, 10, "ten");
  std::string& manifest = disk.files["snapshots/7/00000000000000000010-1/manifest"];
  const std::string whole = manifest;
  for (std::size_t i = 0; i < whole.size(); ++i) {
    manifest = whole;
    manifest[i] ^= 4;
    Snapshots again(disk, events, PartitionId(7));
    ASSERT_TRUE(again.open());
    EXPECT_TRUE(again.kept().empty());
    manifest = whole.substr(0, i);
    ASSERT_TRUE(again.open());
    EXPECT_TRUE(again.kept().empty());
  }
}

// Its reader, and the log behind it, for which he will ask then.
TEST_F(SnapshotsTest, OneThatIsReadStays) {
  take(snapshots, 10, "ten");
  const std::uint64_t number = snapshots.kept().back().number;
  for (std::uint64_t applied = 20; applied <= 50; applied += 10) {
    snapshots.is_read(number);
    take(snapshots, applied, "more");
    EXPECT_EQ(snapshots.trim_point(), Lsn(10));
  }
  EXPECT_EQ(snapshots.kept().size(), 3u);
  take(snapshots, 60, "nobody has read it since");
  EXPECT_EQ(snapshots.trim_point(), Lsn(50));
  EXPECT_EQ(disk.list("snapshots/7")->size(), 2u);

  snapshots.is_read(snapshots.kept().front().number);
  take(snapshots, 70, "more");
  EXPECT_EQ(snapshots.trim_point(), Lsn(50));
  snapshots.forget_readers();  // the log is full
  EXPECT_EQ(snapshots.trim_point(), Lsn(60));
}

TEST_F(SnapshotsTest, TriesToReceiveOneLeaveNothing) {
  take(snapshots, 10, "ten");
  for (int tries = 0; tries < 3; ++tries) {
    SnapshotManifest others{.partition = PartitionId(7), .applied = Lsn(90)};
    const auto folder = snapshots.begin_receiving(others);
    ASSERT_TRUE(folder);
    disk.files[*folder + "/1"] = "not all of it";
    EXPECT_EQ(disk.list("snapshots/7")->size(), 2u);
  }
}

TEST_F(SnapshotsTest, AFullDiskLeavesTheOldOnes) {
  take(snapshots, 10, "ten");
  take(snapshots, 20, "twenty");
  disk.fails_below = "snapshots/7/00000000000000000030";
  EXPECT_EQ(snapshots.take(family, Lsn(30)).error().code, Code::full);
  EXPECT_EQ(snapshots.trim_point(), Lsn(10));
  disk.fails_below.clear();
  take(snapshots, 40, "forty");
  EXPECT_EQ(snapshots.trim_point(), Lsn(20));
  EXPECT_EQ(disk.list("snapshots/7")->size(), 2u);
  // Its folder was never made, and is not missed.
  EXPECT_EQ(std::ranges::find(events.names, "tables.snapshot.skipped"), events.names.end());
}

TEST_F(SnapshotsTest, OneThatFailsHalfWayFreesItsSpace) {
  take(snapshots, 10, "ten");
  disk.unsyncable = "manifest";
  EXPECT_FALSE(snapshots.take(family, Lsn(20)));
  EXPECT_EQ(*disk.list("snapshots/7"), std::vector<std::string>{"00000000000000000010-1"});
  EXPECT_FALSE(snapshots.has_leftovers());
}

}  // namespace
}  // namespace perdure::tables
