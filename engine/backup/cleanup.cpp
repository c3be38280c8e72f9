#include "engine/backup/cleanup.h"

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "engine/backup/parallel.h"
#include "engine/backup/window.h"
#include "engine/base/knob.h"
#include "engine/base/number.h"
#include "engine/wire/features.h"

namespace perdure::backup {
namespace {

constexpr std::size_t deletes_at_a_time = 8;

class Cleanup {
 public:
  Cleanup(Repository& repository, const Catalog& catalog, const std::function<bool()>& was_replaced)
      : repository_(repository),
        catalog_(catalog),
        was_replaced_(was_replaced),
        keys_(catalog.cluster) {}

  Result<std::uint64_t> run() {
    TRY_VOID(sweep_numbered(keys_.points(), [this](std::uint64_t number) {
      const bool is_kept =
          std::ranges::find(catalog_.points, number, &Point::number) != catalog_.points.end();
      return number <= catalog_.generation && !is_kept;
    }));
    TRY_VOID(sweep_numbered(keys_.schemas(), [this](std::uint64_t version) {
      return is_garbage_schema(catalog_, version);
    }));
    if (catalog_.features >= wire::restore_window) {
      TRY_VOID(sweep(keys_.window(), [this](const std::string& name) {
        return is_garbage_timed_point(catalog_, name);
      }));
    }

    for (std::size_t p = 0; p < catalog_.partitions(); ++p) {
      TRY_VOID(sweep_log(PartitionId(p)));
      TRY_VOID(sweep_snapshots(PartitionId(p)));
    }
    return deleted_;
  }

 private:
  template <class IsGarbage>
  Result<void> sweep(const std::string& prefix, IsGarbage is_garbage) {
    TRY(names, repository_.list(prefix));
    std::erase_if(names, [&](const std::string& name) { return !is_garbage(name); });
    return for_each_index(repository_.fibers(), "backup.delete", names.size(),
                          knob("backup.deletes_at_a_time", deletes_at_a_time),
                          [&, &garbage = names](std::size_t i) -> Result<void> {
                            if (was_replaced_ && was_replaced_()) return {};
                            ++deleted_;
                            return repository_.remove(prefix + garbage[i]);
                          });
  }

  template <class IsGarbage>
  Result<void> sweep_numbered(const std::string& prefix, IsGarbage is_garbage) {
    return sweep(prefix, [&](const std::string& name) {
      const std::optional<std::uint64_t> number = number_in(name);
      return number && is_garbage(*number);
    });
  }

  Result<void> sweep_log(PartitionId partition) {
    return sweep(keys_.segments(partition), [&](const std::string& name) {
      const std::optional<Segment> segment = parse_segment(name);
      return segment && is_garbage_log(catalog_, partition, segment->first, segment->last);
    });
  }

  // A snapshot with a damaged manifest may use any file that is as old as itself.
  Result<void> sweep_snapshots(PartitionId partition) {
    std::set<std::string> in_use;
    std::uint64_t kept_through = 0;
    for (const SnapshotRef& snapshot : catalog_.snapshots[partition.raw()].kept) {
      const Result<StoredManifest> manifest = repository_.manifest(keys_, partition, snapshot);
      if (!manifest && manifest.error().code != Code::corrupt)
        return std::unexpected(manifest.error());
      if (!manifest) {
        kept_through = snapshot.sequence;
        continue;
      }
      in_use.insert(keys_.manifest(partition, snapshot));
      for (const StoredFile& file : manifest->files) in_use.insert(keys_.file(partition, file));
    }
    const std::string prefix = keys_.snapshots(partition);
    return sweep(prefix, [&](const std::string& name) {
      const std::optional<std::uint64_t> sequence = parse_sequence(name);
      return sequence && *sequence > kept_through && is_decided(catalog_, partition, *sequence) &&
             !in_use.contains(prefix + name);
    });
  }

  Repository& repository_;
  const Catalog& catalog_;
  const std::function<bool()>& was_replaced_;
  const Keys keys_;
  std::uint64_t deleted_ = 0;
};

}  // namespace

Result<std::uint64_t> delete_garbage(Repository& repository, const Catalog& catalog,
                                     const std::function<bool()>& was_replaced) {
  return Cleanup(repository, catalog, was_replaced).run();
}

}  // namespace perdure::backup
