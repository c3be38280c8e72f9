#include "sim/perdure/check/latent_corruption.h"

#include <fmt/format.h>

#include <algorithm>

#include "sim/framework/disk/disk_store.h"
#include "sim/framework/tables/tables.h"
#include "sim/perdure/check/segment_frames.h"
#include "sim/perdure/cluster/node_guest.h"
#include "sim/perdure/cluster/shard_view.h"

namespace perdure::sim {
namespace {

constexpr Duration repair_time_max = std::chrono::minutes(5);
constexpr Duration repair_poll = std::chrono::milliseconds(500);

struct ByteOfFile {
  std::string path;
  std::uint64_t at = 0;
};

void add_files(const DiskStore& disk, const std::string& path, std::vector<std::string>& files) {
  const auto names = disk.list(path);
  if (!names) {
    if (disk.durable(path) != nullptr && !disk.durable(path)->empty()) files.push_back(path);
    return;
  }
  for (const std::string& name : *names) add_files(disk, fmt::format("{}/{}", path, name), files);
}

std::vector<std::string> files_below(const DiskStore& disk, const std::string& folder,
                                     std::string_view suffix = "") {
  std::vector<std::string> files;
  add_files(disk, folder, files);
  std::erase_if(files, [&](const std::string& file) { return !file.ends_with(suffix); });
  return files;
}

bool holds_record(Host& host, const wal::Header& frame) {
  return std::ranges::any_of(shards_on(host), [&](const ShardView& shard) {
    return std::ranges::any_of(shard.wals(), [&](const auto& stream) {
      return stream.second->holds(frame.loglet, frame.offset);
    });
  });
}

// A byte of each header and frame that can be repaired: not a live frame without another copy.
// With `live`, only of the live ones.
std::vector<ByteOfFile> bytes_of_segments(Host& host, const std::vector<Host*>& all, bool live,
                                          Dice& dice) {
  std::vector<ByteOfFile> bytes;
  for (const std::string& path : files_below(host.disk(), "wal", ".segment")) {
    if (!live) bytes.push_back({path, dice.below(40)});
    SegmentFrames frames;
    (void)frames.goes_on(*host.disk().durable(path));
    const auto see = [&](const wal::Header& frame, std::uint32_t at, std::string_view) {
      const bool is_record = frame.kind == wal::Kind::record;
      const bool is_live =
          (is_record || frame.kind == wal::Kind::metadata) && holds_record(host, frame);
      const auto holds = [&](Host* each) { return holds_record(*each, frame); };
      if (is_live != live || (live && (!is_record || std::ranges::count_if(all, holds) < 2)))
        return;
      bytes.push_back({path, at + dice.below(wal::header_bytes + frame.length)});
    };
    frames.read_on(*host.disk().durable(path), see);
  }
  return bytes;
}

// A byte of each file of the snapshots that the node keeps. SST files are shared with the tables.
std::vector<ByteOfFile> bytes_of_snapshots(Host& host, Dice& dice) {
  std::vector<ByteOfFile> bytes;
  for (const ShardView& shard : shards_on(host)) {
    for (const auto& [id, replica] : shard.replicas()->all()) {
      const tables::Snapshots* const snapshots = replica->snapshots();
      if (snapshots == nullptr) continue;
      for (const tables::SnapshotManifest& snapshot : snapshots->kept()) {
        for (const std::string& path : files_below(host.disk(), snapshots->folder_of(snapshot))) {
          bytes.push_back({path, dice.below(host.disk().durable(path)->size())});
        }
      }
    }
  }
  return bytes;
}

void flip_durably(DiskStore& disk, const ByteOfFile& byte) {
  const DiskStore::Inode file = disk.open(byte.path, io::Open::existing).value();
  const std::string flipped(1, static_cast<char>(~(*disk.durable(byte.path))[byte.at]));
  const bool done = disk.write(file, byte.at, flipped) && disk.sync(file, disk.write_number());
  CHECK(done);
  disk.release(file);
}

}  // namespace

LatentCorruption::LatentCorruption(Experiment& experiment) : experiment_(experiment) {
  experiment.universe().recorder.observe([this](const TraceEvent& event) {
    if (!watching_ || event.name != "scrub.corruption.found") return;
    Host& host = experiment_.universe().host(event.host);
    if (corrupted_.contains(event.host) || host.disk().damaged() || host.tables().rots > 0) return;
    experiment_.report({.check = "scrub-false-alarm",
                        .subject = "disk",
                        .detail = fmt::format("{} has no corruption, but reports: {}", host.name(),
                                              event.text("why"))});
  });
}

void LatentCorruption::damage(Host& host) {
  Universe& universe = experiment_.universe();
  Dice dice = universe.dice("scrub.damage", universe.loop.now());
  const std::vector<ByteOfFile> bytes = bytes_of_snapshots(host, dice);
  if (bytes.empty()) return;
  const auto& [path, at] = bytes[dice.below(bytes.size())];
  host.disk().damage(path, at,
                     std::string(1, static_cast<char>(~(*host.disk().durable(path))[at])));
}

bool LatentCorruption::is_repaired(Host& host, const std::vector<Host*>& all) {
  Universe& universe = experiment_.universe();
  DiskStore& disk = host.disk();
  corrupted_.insert(host.name());
  Dice dice = experiment_.dice("scrub.corruption");
  std::vector<ByteOfFile> chosen;
  const auto choose = [&](const std::vector<ByteOfFile>& candidates) {
    if (!candidates.empty()) chosen.push_back(candidates[dice.below(candidates.size())]);
  };
  choose(bytes_of_segments(host, all, /*live=*/dice.chance(0.6), dice));
  choose(bytes_of_snapshots(host, dice));

  std::set<std::string> corrupt_contents;  // links to a file have other names
  for (const ByteOfFile& byte : chosen) {
    flip_durably(disk, byte);
    if (!byte.path.ends_with(".segment")) corrupt_contents.insert(*disk.durable(byte.path));
    universe.recorder.count("check.scrub.corrupted", 1);
  }
  std::string family;  // Unlike those of RocksDB, tables in memory share no file with a snapshot.
  if (const auto partitions = replicated_on(host); !partitions.empty() && dice.chance(0.5)) {
    family = fmt::format("partition-{}", partitions[dice.below(partitions.size())].raw());
    host.tables().make_unreadable(family);
  }
  const auto remaining = [&]() -> std::string {
    if (host.tables().unreadable.contains(family)) return family;
    for (const ByteOfFile& byte : chosen) {
      if (byte.path.ends_with(".segment") && disk.durable(byte.path) != nullptr) return byte.path;
    }
    for (const char* const folder : {"tables", "snapshots"}) {
      for (const std::string& path : files_below(disk, folder)) {
        if (corrupt_contents.contains(*disk.durable(path))) return path;
      }
    }
    return "";
  };
  const Nanos deadline = universe.loop.now() + nanos(repair_time_max);
  while (!remaining().empty() && !universe.loop.stopped()) {
    if (universe.loop.now() >= deadline) {
      experiment_.report(
          {.check = "scrub-repairs",
           .subject = "disk",
           .detail = fmt::format("{} still has the corrupt file {}", host.name(), remaining())});
      return false;
    }
    (void)universe.run_until(universe.loop.now() + nanos(repair_poll), [] { return false; });
  }
  return !universe.loop.stopped();
}

}  // namespace perdure::sim
