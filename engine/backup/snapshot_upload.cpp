#include "engine/backup/snapshot_upload.h"

#include <algorithm>
#include <span>
#include <utility>

#include "engine/base/bytes.h"
#include "engine/io/clock.h"
#include "engine/io/disk.h"
#include "engine/io/random.h"

namespace perdure::backup {

Duration Throttle::time_for(std::uint64_t bytes) const {
  if (bytes_per_second_ == 0) return {};
  return std::chrono::duration_cast<Duration>(std::chrono::duration<double>(
      static_cast<double>(bytes) / static_cast<double>(bytes_per_second_)));
}

Result<void> Throttle::wait(std::uint64_t bytes) {
  const Instant start = std::max(next_, fibers_.now());
  next_ = start + time_for(bytes);
  return fibers_.sleep_until(start);
}

SnapshotUpload::SnapshotUpload(const Parts& parts, std::optional<SnapshotRef> predecessor,
                               bool full)
    : parts_(parts),
      predecessor_(predecessor),
      full_(full),
      sequence_(predecessor ? predecessor->sequence + 1 : 1),
      id_(parts.world.random.draw("backup.upload")) {}

// If the predecessor's manifest is damaged, every file is uploaded again.
Result<void> SnapshotUpload::load_reusable() {
  if (stored_) return {};
  if (full_ || !predecessor_) {
    stored_.emplace();
    return {};
  }
  auto manifest = parts_.repository.manifest(parts_.keys, parts_.partition, *predecessor_);
  if (!manifest && manifest.error().code != Code::corrupt) return std::unexpected(manifest.error());
  stored_ = manifest ? std::move(manifest->files) : std::vector<StoredFile>();
  return {};
}

Result<SnapshotRef> SnapshotUpload::run(const tables::SnapshotManifest& local,
                                        const std::string& folder) {
  TRY_VOID(load_reusable());
  // The manifest's checksums were taken at the export. They do not reveal older damage.
  TRY_VOID(parts_.world.tables.verify_export(folder));

  StoredManifest manifest{.lsn = local.applied, .files = {}};
  std::vector<StoredFile> missing;
  SnapshotRef snapshot{.sequence = sequence_, .upload = id_, .lsn = local.applied, .full = true};
  bytes_left_ = 0;
  for (const tables::SnapshotFile& file : local.files) {
    const auto known = std::ranges::find(*stored_, file, &StoredFile::file);
    if (known != stored_->end()) {
      manifest.files.push_back(*known);
    } else {
      manifest.files.push_back({.file = file, .sequence = sequence_, .upload = id_});
      missing.push_back(manifest.files.back());
      bytes_left_ += file.size;
    }
    // Two replicas may use one name for different files.
    CHECK(manifest.files.back().file == file);
    snapshot.bytes += file.size;
    snapshot.full = snapshot.full && manifest.files.back().sequence == sequence_;
  }
  for (const StoredFile& file : missing) {
    TRY_VOID(upload(file, folder));
    stored_->push_back(file);
    bytes_left_ -= file.file.size;
  }

  const std::string body = wire::encode(manifest);
  snapshot.checksum = hash64(body);
  snapshot.at = parts_.world.clock.wall();
  TRY_VOID(parts_.repository.put(parts_.keys.manifest(parts_.partition, snapshot), body));
  TRY_VOID(parts_.repository.manifest(parts_.keys, parts_.partition, snapshot));
  return snapshot;
}

Result<void> SnapshotUpload::upload(const StoredFile& stored, const std::string& folder) {
  const std::string path = folder + "/" + stored.file.name;
  TRY(file, parts_.world.disk.open(path, io::Open::existing));
  FileChecksum checksum;
  std::uint64_t at = 0;
  // The last piece is withheld if the checksum fails, so a key never gets the wrong content.
  const auto next_piece = [&](std::size_t size_max) -> Result<std::string> {
    std::string piece(
        std::min<std::uint64_t>({size_max, FileChecksum::block_bytes, stored.file.size - at}),
        '\0');
    TRY_VOID(parts_.throttle.wait(piece.size()));
    TRY(got, file->read(at, std::as_writable_bytes(std::span(piece))));
    at += piece.size();
    checksum.add(piece);
    if (got < piece.size() || (at == stored.file.size && !checksum.matches(stored.file))) {
      return fail(Code::corrupt, path + " does not match its manifest");
    }
    return piece;
  };
  // The pause for earlier transfers must not use up this request's time.
  TRY_VOID(parts_.throttle.wait(0));
  TRY_VOID(parts_.repository.put_file(parts_.keys, parts_.partition, stored, next_piece,
                                      parts_.throttle.time_for(stored.file.size) * 2));
  parts_.world.trace.count("backup.snapshot_bytes", stored.file.size);
  return parts_.repository.read_file(
      parts_.keys, parts_.partition, stored,
      [this](std::uint64_t, std::string_view piece) { return parts_.throttle.wait(piece.size()); });
}

}  // namespace perdure::backup
