#include "sim/perdure/cluster/small_disks.h"

#include <utility>

#include "sim/perdure/cluster/disk_accidents.h"

namespace perdure::sim {
namespace {

constexpr Nanos disk_status_interval = 500 * millisecond;

}  // namespace

SmallDisks::SmallDisks(Experiment& experiment, std::span<Host* const> hosts,
                       std::uint64_t segment_bytes)
    : experiment_(experiment),
      has_quotas_(
          experiment.extra("limit.quotas", experiment.dice("cluster.quotas").below(3) == 0) != 0),
      small_(hosts.begin(), hosts.end()) {
  await_disk_measurements(experiment.universe(), small_);
  for (Host* host : small_) {
    const std::uint64_t reserve = (4 * host->shards() + 8) * segment_bytes;
    Dice dice = experiment.dice("accidents.small_disk." + host->name());
    host->disk().leave_free(reserve + dice.log_between(8 << 10, reserve));
    if (has_quotas_) host->disk().overstate_free(experiment.universe().weather.disk_bytes);
  }
}

void SmallDisks::start_operator() {
  std::erase_if(small_, [this](Host* host) {
    if (!counts_disk_as_full(*host)) return false;
    experiment_.universe().recorder.count("check.disks_enlarged", 1);
    enlarge(*host);
    return true;
  });
  if (small_.empty()) return;
  experiment_.universe().loop.after(disk_status_interval, Life(), Kind::nemesis, 0,
                                    [this] { start_operator(); });
}

void SmallDisks::enlarge_all() {
  for (Host* host : std::exchange(small_, {})) enlarge(*host);
}

void SmallDisks::enlarge(Host& host) {
  if (!has_quotas_ && host.disk().writes_beyond_capacity() > 0) {
    experiment_.report({.check = "disk-reserve",
                        .subject = "disk",
                        .detail = host.name() + " has filled its disk, and a write has failed"});
  }
  enlarge_disk(experiment_, host);
}

}  // namespace perdure::sim
