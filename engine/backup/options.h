// The settings of backup and restore. docs/user/configuration.md describes them for operators.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "engine/base/result.h"
#include "engine/base/time.h"
#include "engine/io/world.h"

namespace perdure::backup {

struct Retention {
  std::uint32_t snapshots = 2;  // of each partition, for each restore point
  std::uint32_t points = 24;    // scheduled restore points; manual ones are counted separately
  Duration window = std::chrono::hours(2);  // within which any time can be restored; 0: none
};

struct Options {
  std::string destination;  // a bucket URL; empty: no backups

  Duration archive_every = std::chrono::seconds(2);
  // A leader keeps records that are not archived until its WAL stream holds this much.
  std::uint64_t backlog_bytes_max = 1u << 30;
  std::size_t segment_bytes = 4u << 20;  // of log records in one object

  Duration snapshot_every = std::chrono::minutes(30);
  std::uint64_t snapshot_log_bytes = 256u << 20;        // of one partition
  std::uint64_t snapshot_bytes_per_second = 64u << 20;  // of the node; 0: no limit

  Duration point_every = std::chrono::hours(1);
  Retention retention;
  // An object is deleted between one and two of these intervals after it became garbage.
  Duration cleanup_every = std::chrono::minutes(10);

  std::string restore_from;  // a bucket URL; applies only when this node creates a cluster
  std::string restore_to;    // see choose_point() in histories.h, and window.h

  // Supplied by the host. Does no I/O. The result belongs to the shard of that World.
  std::function<Result<std::unique_ptr<io::Objects>>(const io::World&, std::string_view url)> open;

  // Between two readings of the newest restore point. Zero: only `backup create` checks it.
  Duration verify_every = std::chrono::hours(1);

  // Both apply only when this node creates a cluster (engine/migration/migration.h).
  bool repartition = false;
  std::string import_from = {};
  decltype(open) open_export = {};

  bool restore_beside_original = false;  // A restored cluster runs although the original does.
};

}  // namespace perdure::backup
