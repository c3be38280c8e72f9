#include "sim/perdure/check/durable_snapshots.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>

#include "engine/base/bytes.h"
#include "engine/tables/snapshots.h"

namespace perdure::sim {

namespace {

constexpr std::size_t checksum_bytes = 8;        // behind a manifest
constexpr std::size_t summed_at_once = 1 << 20;  // of a file, in its checksum

bool is_as_said(const std::string& bytes, const tables::SnapshotFile& file) {
  std::uint64_t sum = 0;
  for (std::size_t at = 0; at < bytes.size(); at += summed_at_once) {
    sum = hash64(std::string_view(bytes).substr(at, summed_at_once), sum);
  }
  return bytes.size() == file.size && sum == file.checksum;
}

std::optional<Lsn> whole(const DiskStore& disk, const std::string& folder) {
  const std::string* const manifest = disk.durable(folder + "/manifest");
  const auto names = disk.list(folder + "/rows");
  if (manifest == nullptr || manifest->size() < checksum_bytes || !names) return std::nullopt;
  const auto snapshot = wire::decode<tables::SnapshotManifest>(
      std::string_view(*manifest).substr(0, manifest->size() - checksum_bytes));
  if (!snapshot || snapshot->files.size() != names->size()) return std::nullopt;
  const bool all = std::ranges::all_of(snapshot->files, [&](const tables::SnapshotFile& file) {
    const std::string* const rows = disk.durable(folder + "/rows/" + file.name);
    return rows != nullptr && is_as_said(*rows, file);
  });
  return all ? std::optional(snapshot->applied) : std::nullopt;
}

}  // namespace

std::vector<Lsn> durable_snapshots(const DiskStore& disk, PartitionId partition) {
  std::vector<Lsn> found;
  const std::string folder = "snapshots/" + std::to_string(partition.raw());
  const auto names = disk.list(folder);
  if (!names) return found;
  for (const std::string& name : *names) {
    if (const auto applied = whole(disk, folder + "/" + name)) found.push_back(*applied);
  }
  std::ranges::sort(found);
  return found;
}

}  // namespace perdure::sim
