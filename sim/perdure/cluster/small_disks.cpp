#include "sim/perdure/cluster/small_disks.h"

#include <algorithm>

#include "sim/perdure/cluster/disk_accidents.h"

namespace perdure::sim {
namespace {

constexpr Nanos disk_status_interval = 500 * millisecond;

}  // namespace

std::uint64_t initial_reserve(std::uint32_t shards, std::uint64_t segment_bytes) {
  return (4 * shards + 8) * segment_bytes;
}

SmallDisks::SmallDisks(Experiment& experiment, std::span<Host* const> hosts,
                       std::uint64_t segment_bytes)
    : experiment_(experiment), segment_bytes_(segment_bytes) {
  await_disk_measurements(experiment.universe(), hosts);
  empty_until_ = experiment.universe().loop.now();
}

void SmallDisks::shrink(Host& host, const faults::SmallDisk& fault) {
  Universe& universe = experiment_.universe();
  enlarge(host);
  host.disk().leave_free(fault.free_bytes);
  if (fault.is_quota) host.disk().overstate_free(universe.weather.disk_bytes);
  small_.push_back(
      {.host = &host,
       .has_reserve = !fault.is_quota && universe.loop.now() == empty_until_ &&
                      fault.free_bytes > initial_reserve(host.shards(), segment_bytes_)});
  universe.loop.after(nanos(fault.lasts), Life(), Kind::nemesis, 0, [this, &host, round = round_] {
    if (round == round_) enlarge(host);
  });
}

void SmallDisks::start_operator() {
  for (const Small& each : std::vector(small_)) {
    if (!counts_disk_as_full(*each.host)) continue;
    experiment_.universe().recorder.count("check.disks_enlarged", 1);
    enlarge(*each.host);
  }
  if (small_.empty()) return;
  experiment_.universe().loop.after(disk_status_interval, Life(), Kind::nemesis, 0,
                                    [this] { start_operator(); });
}

void SmallDisks::on_volume_returned(Host& host) {
  if (std::ranges::count(small_, &host, &Small::host) == 0) enlarge_disk(experiment_, host);
}

void SmallDisks::enlarge_all() {
  ++round_;
  while (!small_.empty()) enlarge(*small_.front().host);
}

void SmallDisks::enlarge(Host& host) {
  const auto found = std::ranges::find(small_, &host, &Small::host);
  if (found == small_.end()) return;
  if (found->has_reserve && host.disk().writes_beyond_capacity() > 0) {
    experiment_.report({.check = "disk-reserve",
                        .subject = "disk",
                        .detail = host.name() + " has filled its disk, and a write has failed"});
  }
  small_.erase(found);
  enlarge_disk(experiment_, host);
}

}  // namespace perdure::sim
