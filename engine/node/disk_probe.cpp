#include "engine/node/disk_probe.h"

#include <algorithm>
#include <array>
#include <span>
#include <utility>
#include <vector>

#include "engine/io/fibers.h"
#include "engine/io/trace.h"
#include "engine/node/opening.h"
#include "engine/node/rooms.h"
#include "engine/wal/frame.h"

namespace perdure::node {
namespace {

constexpr Duration disk_probe_interval = std::chrono::seconds(1);
constexpr std::uint64_t probes_per_thorough_probe = 20;
constexpr std::size_t probe_latencies_kept = 5;
constexpr std::uint32_t probe_failures_max = 3;
constexpr std::string_view probe_file = "disk-probe", new_probe_file = "disk-probe.new";
constexpr std::array<wal::Sector, wal::usual_physical_sector_bytes / wal::sector_bytes>
    probe_bytes = {};

}  // namespace

DiskProbe::DiskProbe(Shard::Rooms& shard) : r_(shard), world_(shard.world) {}

void DiskProbe::start() {
  if (entry_of(r_).is_stateless() || std::exchange(is_started_, true)) return;
  r_.errands.start("node.disk_probe", [this] { run(); });
}

void DiskProbe::run() {
  for (std::uint64_t count = 1;; ++count) {
    while (r_.state && r_.state->is_alone()) {
      failures_ = 0;
      if (!r_.state->wait_for_nodes(r_.state->nodes_version() + 1)) return;
    }
    const Instant next = world_.fibers.now() + disk_probe_interval;
    if (count % probes_per_thorough_probe == 0 || (r_.state && r_.state->disk().is_over_quota))
      is_thorough_due_ = true;
    probe();
    if (!world_.fibers.sleep_until(next)) return;
  }
}

void DiskProbe::probe() {
  Result<void> done;
  if (std::exchange(is_thorough_due_, false) || failures_ > 0 || !file_)
    done = try_every_operation();
  if (done) {
    const Instant begun = world_.fibers.now();
    done = overwrite(*file_);
    latencies_.push_back(world_.fibers.now() - begun);
    if (latencies_.size() > probe_latencies_kept) latencies_.pop_front();
  }
  // A disk that shows no free space is full, which has remedies of its own (cluster/disk_space.h).
  const bool may_be_full =
      !r_.disk_watch || (r_.state->disk().is_full() && !r_.state->disk().is_over_quota);
  if (done || (done.error().code == Code::full && may_be_full)) {
    failures_ = 0;
  } else if (++failures_ == probe_failures_max) {
    world_.trace.event(io::Level::warn, "node.disk.failing", {{"why", done.error().detail}});
  }
}

Result<void> DiskProbe::try_every_operation() {
  io::Disk& disk = world_.disk;
  // Each step has its own age, so that the number of steps does not make a slow disk look stalled.
  const auto timed = [this](auto step) {
    begun_ = world_.fibers.now();
    auto result = step();
    begun_.reset();
    return result;
  };
  std::array<std::byte, 1> read_back = {};
  TRY(file, timed([&] { return disk.open(new_probe_file, io::Open::create); }));
  TRY_VOID(timed([&] { return file->truncate(sizeof probe_bytes); }));
  TRY_VOID(timed([&] { return file->read(0, read_back); }));
  TRY_VOID(timed([&] { return disk.list(""); }));
  Result<void> removed = timed([&] { return disk.remove(probe_file); });
  if (!removed && removed.error().code != Code::not_found) return removed;
  TRY_VOID(timed([&] { return disk.rename(new_probe_file, probe_file); }));
  file_ = std::move(file);
  return timed([&] { return disk.sync_folder(""); });
}

Result<void> DiskProbe::overwrite(io::File& file) {
  begun_ = world_.fibers.now();
  Result<void> written = file.write_and_sync(0, std::as_bytes(std::span(probe_bytes)));
  begun_.reset();
  return written;
}

Duration DiskProbe::age() const { return begun_ ? world_.fibers.now() - *begun_ : Duration(); }

// Probes that have not happened yet count as fast.
Duration DiskProbe::typical() const {
  std::vector<Duration> sorted(latencies_.begin(), latencies_.end());
  sorted.resize(probe_latencies_kept);
  std::ranges::sort(sorted);
  return sorted[sorted.size() / 2];
}

Duration DiskProbe::slowest() const {
  return latencies_.empty() ? Duration() : std::ranges::max(latencies_);
}

bool DiskProbe::is_failing() const { return failures_ >= probe_failures_max; }

}  // namespace perdure::node
