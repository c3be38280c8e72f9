// Changes of real WAL streams on a disk that fails at every step in turn.
#include "engine/reshard/reshard.h"

#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "engine/log/chain.h"
#include "engine/wal/storage_marker.h"
#include "host/manual_loop.h"
#include "tests/engine/reshard/failing_disk.h"
#include "tests/support/crash_disk.h"
#include "tests/support/silent_trace.h"

namespace perdure::reshard {
namespace {

constexpr LogletId raft_entries(UINT64_MAX - 2);
constexpr std::uint32_t partitions = 5;

// All that is stored of each loglet, as text.
using Contents = std::map<std::uint64_t, std::string>;

class Directory {
 public:
  // Has two streams with trims, seals, holes, and a dropped loglet with its empty successor.
  explicit Directory(std::uint64_t seed = 1, std::uint64_t records = 8)
      : disk(loop_->fibers, seed) {
    EXPECT_TRUE(loop_->run([&] {
      ASSERT_TRUE(wal::open_marker(disk, {.cluster = "c", .node = NodeId(1), .streams = 2}));
      for (std::uint32_t number = 0; number < 2; ++number) {
        const auto stream = open(number);
        for (std::uint32_t p = number; p < partitions; p += 2)
          fill(*stream, PartitionId(p), records);
        if (number == 0) write(*stream, raft_entries, 1);
        stream->stop();
      }
    }));
  }
  ~Directory() { loop_->scheduler.kill_all(); }

  // Empty if the disk crashed.
  std::optional<Result<Streams>> change(std::uint32_t wanted, bool is_cancelled = false) {
    std::optional<Result<Streams>> outcome;
    loop_->run([&] {
      if (is_cancelled) loop_->fibers.cancel(loop_->fibers.self());
      outcome =
          change_streams({failing, loop_->fibers, trace, [this](auto n) { return options_of(n); }},
                         {.wanted = wanted, .features_of_build = 5, .is_alone = true});
    });
    return outcome;
  }

  void crash(bool loses_power) {
    loop_->scheduler.kill_all();
    loop_ = std::make_unique<host::ManualLoop>();
    disk.run_on(loop_->fibers);
    loses_power ? disk.lose_power() : disk.kill_process();
  }

  // Of the streams that the marker names. Each loglet must be where its shard looks for it.
  Contents contents() {
    Contents contents;
    EXPECT_TRUE(loop_->run([&] {
      const wal::StorageMarker marker = wal::find_marker(disk).value().value();
      for (std::uint32_t index = 0; index < marker.streams; ++index) {
        const auto stream = open(marker.first_stream + index);
        stream->stop();
        for (const wal::LogletState& state : stream->loglets()) {
          const bool is_raft = state.loglet == raft_entries;
          EXPECT_EQ(index, is_raft ? 0 : log::partition_of(state.loglet).raw() % marker.streams);
          contents[state.loglet.raw()] = describe(*stream, state);
        }
      }
    }));
    return contents;
  }

  void remove(const std::string& path) {
    EXPECT_TRUE(loop_->run([&] { EXPECT_TRUE(disk.remove(path)); }));
  }

  std::size_t folders() const {
    std::set<std::string> names;
    for (const std::string& path : disk.paths()) {
      if (path.starts_with("wal/")) names.insert(path.substr(0, path.rfind('/')));
    }
    return names.size();
  }

 private:
  std::unique_ptr<host::ManualLoop> loop_ = std::make_unique<host::ManualLoop>();

 public:
  tests::CrashDisk disk;
  FailingDisk failing{disk};
  tests::SilentTrace trace;
  std::uint32_t segment_bytes = 16 << 10;
  std::uint64_t stream_bytes_max = 1 << 20;

 private:
  wal::Options options_of(std::uint32_t number) const {
    return {.folder = wal::stream_folder(number),
            .stream_id = 77 + number,
            .segment_bytes = segment_bytes,
            .first_segment_bytes = 8 << 10,
            .bytes_max = stream_bytes_max,
            .batch_bytes_max = 4 << 10,
            .unsynced_bytes_max = 8 << 10,
            .memory_bytes = 16 << 10,
            .read_window_bytes = 4 << 10};
  }

  std::unique_ptr<wal::Wal> open(std::uint32_t number) {
    return wal::Wal::open(disk, loop_->fibers, trace, options_of(number)).value();
  }

  void write(wal::Wal& stream, LogletId loglet, std::uint64_t offset, std::size_t size = 400) {
    const std::string bytes =
        std::to_string(loglet.raw()) + ":" + std::to_string(offset) + std::string(size, '.');
    while (!stream.admit(bytes.size(), wal::Admission::ordinary)) {
      ASSERT_TRUE(loop_->fibers.sleep_until(loop_->fibers.now() + std::chrono::milliseconds(1)));
    }
    const auto at = stream.append({.loglet = loglet, .offset = Offset(offset), .bytes = bytes});
    ASSERT_TRUE(stream.wait_durable(at.value()));
  }

  void fill(wal::Wal& stream, PartitionId partition, std::uint64_t records) {
    const LogletId first = log::loglet_id(partition, 1), second = log::loglet_id(partition, 2);
    for (std::uint64_t offset = 1; offset <= records; ++offset) {
      if (offset != 5) write(stream, first, offset);
    }
    ASSERT_TRUE(stream.trim(first, Offset(partition.raw())));
    if (partition.raw() == 0) return write(stream, first, records + 1, 6 << 10);
    ASSERT_TRUE(stream.seal(first));
    if (partition.raw() != 3) return write(stream, second, 1);
    ASSERT_TRUE(stream.trim(second, Offset(0)));
    ASSERT_TRUE(stream.drop(first));
  }

  static std::string describe(wal::Wal& stream, const wal::LogletState& state) {
    std::string text = std::to_string(state.trim_point.raw()) + ".." +
                       std::to_string(state.last.raw()) + (state.sealed ? " sealed" : "");
    for (Offset at(1); at <= state.last; at = at.next()) {
      const auto read = stream.read(state.loglet, at, at, 1);
      text += " " + (read ? read->front().bytes : std::string(name_of(read.error().code)));
    }
    return text;
  }
};

void expect_change(Directory& directory, std::uint32_t wanted, const Contents& expected) {
  const auto outcome = directory.change(wanted);
  ASSERT_TRUE(outcome && *outcome);
  EXPECT_EQ((*outcome)->count, wanted);
  EXPECT_EQ(directory.folders(), wanted);
  directory.crash(true);
  EXPECT_TRUE(directory.contents() == expected);
}

TEST(Reshard, KeepsEveryLogletUpAndDown) {
  Directory directory(1, 60);
  const Contents before = directory.contents();
  EXPECT_EQ(before.size(), 9U);
  EXPECT_EQ(before.at(log::loglet_id(PartitionId(3), 2).raw()), "0..0");
  for (const std::uint32_t wanted : {3U, 1U, 8U, 2U}) expect_change(directory, wanted, before);
  EXPECT_EQ(directory.trace.events["reshard.committed"], 4U);
}

TEST(Reshard, ACrashAtAnyStepLosesNothingWhateverNumberFollows) {
  const Contents before = Directory().contents();
  for (const bool loses_power : {false, true}) {
    std::uint32_t step = 1;
    for (;; ++step) {
      SCOPED_TRACE("step " + std::to_string(step));
      Directory directory(step);
      directory.disk.crash_at(step);
      if (directory.change(3) && !directory.disk.crashed()) break;
      directory.crash(loses_power);
      // The next start is interrupted too, and by then the first one's writes may be lost.
      directory.disk.crash_at(1 + step * 7 % 40);
      (void)directory.change(1 + step % 4);
      directory.crash(true);
      expect_change(directory, 1 + step / 4 % 4, before);
      if (HasFailure()) return;
    }
    EXPECT_GT(step, 30U);
  }
}

TEST(Reshard, AnErrorAtAnyStepLosesNothing) {
  using enum FailingDisk::Fault;
  const Contents before = Directory().contents();
  std::set<std::uint32_t> counts;
  for (const auto fault : {without_effect, after_effect, next_file_sync, next_file_read}) {
    for (std::uint32_t step = 1; !HasFailure(); ++step) {
      SCOPED_TRACE("step " + std::to_string(step));
      Directory directory(step);
      directory.failing.fail_at(step, fault);
      const Result<Streams> streams = directory.change(3).value();
      if (!directory.failing.has_failed()) break;
      counts.insert(streams ? streams->count : 0);
      EXPECT_TRUE(!streams || directory.failing.marker_is_durable());
      directory.crash(true);
      expect_change(directory, 1 + step % 4, before);
    }
  }
  EXPECT_EQ(counts, (std::set<std::uint32_t>{0, 2, 3}));
}

TEST(Reshard, AStopSignalEndsTheCopy) {
  Directory directory(1, 60);
  const Contents before = directory.contents();
  EXPECT_EQ(directory.change(3, true).value().error().code, Code::cancelled);
  expect_change(directory, 3, before);
}

TEST(Reshard, ADiskThatFillsAtAnyPointLosesNothing) {
  const Contents before = Directory().contents();
  std::set<std::uint32_t> counts;
  for (std::uint64_t free = 0; free < 120 << 10; free += 3000) {
    SCOPED_TRACE("free " + std::to_string(free));
    Directory directory;
    directory.disk.limit(directory.disk.used() + free);
    const Streams streams = directory.change(3).value().value();
    counts.insert(streams.count);
    EXPECT_EQ(directory.folders(), streams.count);
    EXPECT_EQ(directory.trace.events["reshard.skipped"], streams.count == 2 ? 1U : 0U);
    directory.crash(true);
    directory.disk.limit(std::nullopt);
    expect_change(directory, 4, before);
  }
  EXPECT_EQ(counts, (std::set<std::uint32_t>{2, 3}));
}

TEST(Reshard, KeepsItsStreamsIfTheLogExceedsALimitOfTheNewOnes) {
  Directory directory(1, 60);
  const Contents before = directory.contents();
  directory.stream_bytes_max = 64 << 10;
  EXPECT_EQ(directory.change(1).value().value(), (Streams{.first = 0, .count = 2}));
  directory.stream_bytes_max = 1 << 20;
  directory.segment_bytes = 8 << 10;  // too small for the largest record
  EXPECT_EQ(directory.change(1).value().value(), (Streams{.first = 0, .count = 2}));
  EXPECT_EQ(directory.folders(), 2U);
  EXPECT_TRUE(directory.contents() == before);
}

TEST(Reshard, LeavesForeignFoldersAlone) {
  Directory directory;
  for (const std::string name : {"lost+found", "07", "2.old", "99999999999"}) {
    directory.disk.put("wal/" + name + "/file", "kept");
  }
  EXPECT_EQ(directory.change(3).value().value().count, 3U);
  EXPECT_EQ(directory.folders(), 7U);
}

// The copy would hide the loss for ever.
TEST(Reshard, AStreamThatHasLostItsOldestSegmentIsNotCopied) {
  Directory directory(1, 30);
  const std::vector<std::string> paths = directory.disk.paths();
  directory.remove(*std::ranges::find_if(
      paths, [](const std::string& path) { return path.ends_with(".segment"); }));
  (void)directory.change(3);
  EXPECT_EQ(directory.folders(), 2);
}

}  // namespace
}  // namespace perdure::reshard
