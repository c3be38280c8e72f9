#include "engine/backup/heartbeat.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "engine/backup/repository.h"
#include "engine/base/probe.h"
#include "engine/io/random.h"

namespace perdure::backup {
namespace {

using std::chrono::milliseconds;

constexpr milliseconds beat_interval_min(1000), beat_interval_max(5000);
constexpr milliseconds slow_beat_interval_max(15'000);  // if a write takes longer than the interval
constexpr milliseconds interval_of_earlier_releases(2000);  // They only change their catalog.
constexpr milliseconds beat_poll_interval(250), beat_delay_max(1000);
constexpr Duration beat_read_timeout = std::chrono::seconds(60);

struct Heartbeat {
  std::uint64_t nonce = 0;
  milliseconds interval{0};
  static constexpr auto fields = wire::list(wire::field(1, "nonce", &Heartbeat::nonce),
                                            wire::field(2, "interval", &Heartbeat::interval));
};

struct SignsOfLife {
  std::vector<std::string> versions;
  milliseconds interval = beat_interval_min;
};

Result<SignsOfLife> read_signs_of_life(Repository& repository,
                                       const std::vector<std::uint64_t>& clusters) {
  SignsOfLife signs;
  for (const std::uint64_t cluster : clusters) {
    const Result<std::string> body = repository.get(Keys(cluster).heartbeat());
    if (!body && body.error().code != Code::corrupt) return std::unexpected(body.error());
    std::string& version = signs.versions.emplace_back(body.value_or(""));
    TRY(beat, wire::decode<Heartbeat>(version));
    signs.interval = std::clamp(body ? beat.interval : interval_of_earlier_releases, signs.interval,
                                slow_beat_interval_max);
    if (body) continue;
    const Result<StoredCatalog> catalog = repository.catalog(cluster, &version);
    if (!catalog && catalog.error().code != Code::corrupt &&
        catalog.error().code != Code::not_found)
      return std::unexpected(catalog.error());
  }
  return signs;
}

}  // namespace

void keep_beating(io::World& world, io::Objects& bucket, std::uint64_t cluster,
                  Duration archive_interval, const std::function<bool()>& owns_backup) {
  const milliseconds interval = std::clamp(std::chrono::floor<milliseconds>(archive_interval),
                                           beat_interval_min, beat_interval_max);
  Repository repository(bucket, world.fibers, beat_interval_max);
  milliseconds write_time{0};
  for (Instant next = world.fibers.now(); world.fibers.sleep_until(next);) {
    const bool beats = owns_backup();
    const Instant began = world.fibers.now();
    next = began + (beats ? interval : beat_interval_min);
    if (!beats) continue;
    // The coordinator's other requests report a bucket that fails.
    (void)repository.put(Keys(cluster).heartbeat(),
                         wire::encode(Heartbeat{.nonce = world.random.draw("backup.heartbeat"),
                                                .interval = std::max(interval, write_time)}));
    write_time = std::chrono::ceil<milliseconds>(world.fibers.now() - began);
  }
}

void stand_in_for_coordinator(io::World& world, io::Objects& bucket, std::uint64_t cluster,
                              Duration archive_interval,
                              const std::function<bool()>& lacks_coordinator) {
  Repository repository(bucket, world.fibers, beat_interval_max);
  keep_beating(world, bucket, cluster, archive_interval, [&] {
    const bool stands_in = lacks_coordinator() && repository.get(Keys(cluster).heartbeat());
    PROBE_IF(stands_in, "backup.heartbeat_without_coordinator");
    return stands_in;
  });
}

Result<bool> is_being_written(io::Fibers& fibers, io::Objects& bucket) {
  Repository repository(bucket, fibers, beat_read_timeout);
  TRY(clusters, repository.clusters_with_objects());
  TRY(seen, read_signs_of_life(repository, clusters));
  // The first change may be a late write of a cluster that has just stopped.
  Instant changed_at = fibers.now();
  for (int changes = 0; changes < 2;) {
    TRY_VOID(fibers.sleep_until(fibers.now() + beat_poll_interval));
    const bool is_overdue = fibers.now() - changed_at >= 2 * seen.interval + beat_delay_max;
    TRY(signs, read_signs_of_life(repository, clusters));
    if (signs.versions != seen.versions) {
      seen = std::move(signs);
      changed_at = fibers.now();
      ++changes;
    } else if (is_overdue) {
      return false;
    }
  }
  return true;
}

}  // namespace perdure::backup
