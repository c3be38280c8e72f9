#include "engine/tables/snapshots.h"

#include <algorithm>
#include <utility>

#include "engine/base/bytes.h"
#include "engine/base/check.h"
#include "engine/base/number.h"
#include "engine/base/probe.h"

namespace perdure::tables {

namespace {

constexpr std::size_t piece_bytes = io::FileDigest::piece_bytes;
constexpr std::size_t checksum_bytes = sizeof(std::uint64_t);

std::string padded(std::uint64_t number) {
  const std::string digits = std::to_string(number);
  return std::string(20 - digits.size(), '0') + digits;
}

// Whether an error says that the snapshot itself is bad.  All others may pass.
bool proves_damage(const Error& why) {
  return why.code == Code::corrupt || why.code == Code::not_found || why.code == Code::invalid;
}

Result<std::string> read_all(io::Disk& disk, const std::string& path) {
  TRY(file, disk.open(path, io::Open::existing));
  TRY(size, file->size());
  if (size > piece_bytes) return fail(Code::corrupt, path + " is too large");
  std::string bytes(size, '\0');
  TRY(got, file->read(0, std::as_writable_bytes(std::span(bytes))));
  bytes.resize(got);
  return bytes;
}

}  // namespace

Snapshots::Snapshots(io::Disk& disk, io::Trace& trace, PartitionId partition, std::string_view root)
    : disk_(disk),
      trace_(trace),
      partition_(partition),
      root_(root),
      folder_(root_ + "/" + std::to_string(partition.raw())) {}

std::string Snapshots::folder_of(const SnapshotManifest& snapshot) const {
  return folder_ + "/" + padded(snapshot.applied.raw()) + "-" + std::to_string(snapshot.number);
}

void Snapshots::skip(const std::string& folder, const Error& why) {
  trace_.event(io::Level::warn, "tables.snapshot.skipped",
               {{"partition", partition_.raw()}, {"folder", folder}, {"why", why.detail}});
}

Result<void> Snapshots::open() {
  kept_.clear();
  unverified_.clear();
  leftovers_.clear();
  TRY_VOID(disk_.make_folder(root_));
  TRY_VOID(disk_.make_folder(folder_));
  TRY(names, disk_.list(folder_));
  for (const std::string_view name : names) {
    const std::string folder = folder_ + "/" + std::string(name);
    const std::size_t dash = name.rfind('-');
    const std::optional<std::uint64_t> applied = number_in(name.substr(0, dash));
    const auto number = dash == name.npos ? std::nullopt : number_in(name.substr(dash + 1));
    if (!applied || !number) {
      skip(folder, {Code::invalid, "its name is not that of a snapshot"});
      leftovers_.push_back(folder);
      continue;
    }
    // Its number may not be used again while the folder is there.
    next_number_ = std::max(next_number_, *number + 1);
    (void)load({.folder = folder, .applied = Lsn(*applied)});  // traced, and tried again later
  }
  return kept_.empty() ? Result<void>() : sync_names_above();
}

// Files the folder under kept, leftovers or unverified.  Error: why it is unverified.
Result<void> Snapshots::load(const Unverified& candidate) {
  Result<SnapshotManifest> found = find(candidate.folder);
  if (found) {
    insert(std::move(*found));
    return {};
  }
  skip(candidate.folder, found.error());
  if (proves_damage(found.error())) {
    leftovers_.push_back(candidate.folder);
    return {};
  }
  PROBE("tables.snapshot_unreadable");
  unverified_.push_back(candidate);
  return fail(found.error().code,
              "cannot verify snapshot " + candidate.folder + ": " + found.error().detail);
}

// Error: some are still unverified.
Result<void> Snapshots::load_unverified() {
  if (unverified_.empty()) return {};
  TRY_VOID(sync_names_above());  // open() has not, if it kept none
  Result<void> all;
  for (const Unverified& candidate : std::exchange(unverified_, {})) {
    if (Result<void> loaded = load(candidate); !loaded) all = std::move(loaded);
  }
  return all;
}

// Tables that were restored from an older snapshot may be exported before they have caught up.
// Such a snapshot must not count as the newest.
void Snapshots::insert(SnapshotManifest snapshot) {
  const auto order = [](const SnapshotManifest& one) { return std::pair(one.applied, one.number); };
  const auto place = std::ranges::upper_bound(kept_, order(snapshot), {}, order);
  kept_.insert(place, std::move(snapshot));
}

// Whoever wrote it may have died before it was synced, or could not sync it.  After a failed sync
// only what is written anew becomes durable.
Result<SnapshotManifest> Snapshots::find(const std::string& folder) {
  TRY(snapshot, read_manifest(folder));
  TRY(bytes, read_all(disk_, folder + "/manifest"));
  TRY(file, disk_.open(folder + "/manifest", io::Open::existing));
  TRY_VOID(file->write_and_sync(0, as_bytes(bytes)));
  TRY_VOID(disk_.sync_folder(folder));
  return snapshot;
}

// --- taking ------------------------------------------------------------------------------

Result<void> Snapshots::make_folders(const SnapshotManifest& snapshot) {
  TRY_VOID(disk_.make_folder(root_));
  TRY_VOID(disk_.make_folder(folder_));
  return disk_.make_folder(folder_of(snapshot));
}

Result<SnapshotManifest> Snapshots::take(io::Family& family, Lsn applied) {
  return take(family, applied, /*replaces_all=*/false);
}

Result<SnapshotManifest> Snapshots::take_replacing_all(io::Family& family, Lsn applied) {
  return take(family, applied, /*replaces_all=*/true);
}

Result<SnapshotManifest> Snapshots::take(io::Family& family, Lsn applied, bool replaces_all) {
  SnapshotManifest snapshot{
      .partition = partition_, .applied = applied, .number = next_number_++, .files = {}};
  const std::string folder = folder_of(snapshot), rows = folder + "/rows";
  leftovers_.push_back(folder);  // until it is whole
  const Result<void> written = [&]() -> Result<void> {
    TRY_VOID(make_folders(snapshot));
    TRY_VOID(family.export_to(rows));
    TRY(files, look_at_new(family, rows));
    snapshot.files = std::move(files);
    return keep(snapshot, replaces_all);
  }();
  if (!written) {
    // On a full disk, each further attempt would otherwise have less space than the last.
    if (disk_.remove_folder(folder)) std::erase(leftovers_, folder);
    return std::unexpected(written.error());
  }
  trace_.event(io::Level::info, "tables.snapshot.taken",
               {{"partition", partition_.raw()},
                {"applied", applied.raw()},
                {"files", snapshot.files.size()}});
  return snapshot;
}

// Most files were in the last one too: to read them all again, for each checkpoint, would cost
// more than all else that a partition does.
Result<std::vector<SnapshotFile>> Snapshots::look_at_new(const io::Family& family,
                                                         const std::string& rows) {
  TRY(names, disk_.list(rows));
  std::vector<SnapshotFile> files;
  decltype(final_) final_now;
  for (std::string& name : names) {
    if (const auto known = final_.find(name); known != final_.end()) {
      files.push_back(known->second);
    } else if (const std::optional<io::FileDigest> digest = family.digest_of(name)) {
      files.push_back(
          {.name = std::move(name), .size = digest->size, .checksum = digest->checksum});
    } else {
      TRY(file, look_at(rows, std::move(name)));
      files.push_back(std::move(file));
    }
    const SnapshotFile& file = files.back();
    if (family.is_final(file.name)) final_now.emplace(file.name, file);
  }
  final_ = std::move(final_now);
  return files;
}

Result<void> Snapshots::keep(const SnapshotManifest& snapshot, bool replaces_all) {
  CHECK(snapshot.partition == partition_);
  CHECK(std::ranges::count(kept_, snapshot.number, &SnapshotManifest::number) == 0);
  TRY_VOID(write_manifest(snapshot));
  while (replaces_all && !kept_.empty()) distrust(kept_.back());
  std::erase(leftovers_, folder_of(snapshot));
  insert(snapshot);
  forget_old();
  CHECK(kept_.back().applied >= snapshot.applied);
  return {};
}

Result<std::string> Snapshots::begin_receiving(SnapshotManifest& snapshot) {
  remove_leftovers();  // earlier tries left what they had received
  snapshot.number = next_number_++;
  const std::string folder = folder_of(snapshot), rows = folder + "/rows";
  leftovers_.push_back(folder);  // until it is whole
  TRY_VOID(make_folders(snapshot));
  TRY_VOID(disk_.make_folder(rows));
  return rows;
}

Result<void> Snapshots::received(const SnapshotManifest& snapshot) {
  TRY_VOID(verify(snapshot));
  TRY_VOID(disk_.sync_folder(folder_of(snapshot) + "/rows"));
  return keep(snapshot);
}

// The manifest is the last thing that becomes durable, and with it all names on the way to
// it: one that was never synced takes what lies below it along when the power goes.
Result<void> Snapshots::write_manifest(const SnapshotManifest& snapshot) {
  std::string bytes = wire::encode(snapshot);
  put_be(bytes, hash64(bytes));
  const std::string folder = folder_of(snapshot);
  TRY_VOID(disk_.sync_folder(folder));  // The manifest must not outlive the name of `rows`.
  TRY(file, disk_.open(folder + "/manifest", io::Open::create_new));
  TRY_VOID(file->write_and_sync(0, as_bytes(bytes)));
  PROBE("tables.manifest_name_not_synced");
  TRY_VOID(disk_.sync_folder(folder));
  // A kept snapshot shows that the name of the partition's folder is durable already.
  return kept_.empty() ? sync_names_above() : disk_.sync_folder(folder_);
}

Result<void> Snapshots::sync_names_above() {
  TRY_VOID(disk_.sync_folder(folder_));
  TRY_VOID(disk_.sync_folder(root_));
  const auto slash = root_.rfind('/');
  return disk_.sync_folder(slash == root_.npos ? "" : root_.substr(0, slash));
}

void Snapshots::forget_old() {
  const std::set<std::uint64_t> read = std::exchange(read_, {});
  const std::size_t old = std::max(kept_.size(), kept_max) - kept_max;
  std::size_t at = 0;
  std::erase_if(kept_, [&](const SnapshotManifest& snapshot) {
    if (at++ >= old || read.contains(snapshot.number)) return false;
    leftovers_.push_back(folder_of(snapshot));
    return true;
  });
  const std::optional<Lsn> covered = trim_point();
  std::erase_if(unverified_, [&](const Unverified& one) {
    if (!covered || *covered < one.applied) return false;
    leftovers_.push_back(one.folder);
    return true;
  });
  remove_leftovers();
}

void Snapshots::forget_readers() {
  read_.clear();
  forget_old();
}

// A folder that cannot be removed now is tried again after the next snapshot.
void Snapshots::remove_leftovers() {
  std::erase_if(leftovers_, [&](const std::string& folder) {
    if (pinned_.contains(folder)) return false;
    for (const SnapshotManifest& kept : kept_) CHECK(folder_of(kept) != folder);
    const auto gone = disk_.remove_folder(folder);
    if (gone || gone.error().code == Code::not_found) return true;  // a full disk never made it
    skip(folder, gone.error());
    return false;
  });
}

Result<void> Snapshots::remove_all() {
  CHECK(kept_.empty());
  const Result<void> removed = disk_.remove_folder(folder_);
  if (removed) return disk_.sync_folder(root_);
  return removed.error().code == Code::not_found ? Result<void>() : removed;
}

std::optional<Lsn> Snapshots::trim_point() const {
  if (kept_.size() < kept_max) return std::nullopt;
  return kept_.front().applied;
}

// --- using -------------------------------------------------------------------------------

Result<SnapshotManifest> Snapshots::read_manifest(const std::string& folder) {
  TRY(bytes, read_all(disk_, folder + "/manifest"));
  if (bytes.size() < checksum_bytes)
    return fail(Code::corrupt, "the snapshot manifest is truncated");
  const std::string_view body(bytes.data(), bytes.size() - checksum_bytes);
  if (get_be<std::uint64_t>(std::string_view(bytes).substr(body.size())) != hash64(body)) {
    return fail(Code::corrupt, "the snapshot manifest does not match its checksum");
  }
  TRY(snapshot, wire::decode<SnapshotManifest>(body));
  if (snapshot.version != SnapshotManifest::version_now) {
    return fail(Code::invalid, "the snapshot manifest has unsupported version " +
                                   std::to_string(snapshot.version));
  }
  if (snapshot.partition != partition_)
    return fail(Code::invalid,
                "the snapshot belongs to partition " + std::to_string(snapshot.partition.raw()));
  if (folder_of(snapshot) != folder)
    return fail(Code::corrupt, "the manifest in " + folder + " describes a different snapshot");
  return snapshot;
}

Result<SnapshotFile> Snapshots::look_at(const std::string& folder, std::string name) {
  TRY(file, disk_.open(folder + "/" + name, io::Open::existing));
  TRY(size, file->size());
  SnapshotFile look{.name = std::move(name)};
  std::string piece(std::clamp<std::uint64_t>(size, 1, piece_bytes), '\0');
  while (true) {
    TRY(got, file->read(look.size, std::as_writable_bytes(std::span(piece))));
    if (got == 0) return look;
    look.checksum = hash64(std::string_view(piece).substr(0, got), look.checksum);
    look.size += got;
  }
}

Result<void> Snapshots::verify(const SnapshotManifest& snapshot) {
  const std::string rows = folder_of(snapshot) + "/rows";
  for (const SnapshotFile& expected : snapshot.files) {
    TRY(seen, look_at(rows, expected.name));
    if (seen != expected) {
      return fail(Code::corrupt, rows + "/" + expected.name + " does not match its manifest");
    }
  }
  return {};
}

Result<void> Snapshots::verify_manifest(const SnapshotManifest& snapshot) {
  TRY_VOID(read_manifest(folder_of(snapshot)));
  return {};
}

// It must not count as one of the two that let the log be trimmed, nor push out a good one.
void Snapshots::distrust(SnapshotManifest snapshot) {
  leftovers_.push_back(folder_of(snapshot));
  std::erase(kept_, snapshot);
}

Result<bool> Snapshots::has_whole_one(io::Tables& tables, const Filter& wanted) {
  Result<void> certain = load_unverified();
  for (const SnapshotManifest& snapshot : std::vector(kept_)) {
    if (!wanted(snapshot)) continue;
    const std::string folder = folder_of(snapshot);
    Result<void> whole = verify(snapshot);
    if (whole) whole = tables.verify_export(folder + "/rows");
    if (whole) return true;
    if (proves_damage(whole.error())) continue;
    certain =
        fail(whole.error().code, "cannot verify snapshot " + folder + ": " + whole.error().detail);
  }
  TRY_VOID(certain);
  return false;
}

Result<SnapshotManifest> Snapshots::restore(io::Tables& tables, std::string_view family) {
  Result<void> certain = load_unverified();
  std::string last_reason = "none exists";
  for (std::size_t at = kept_.size(); at-- > 0;) {
    const std::string folder = folder_of(kept_[at]);
    Result<void> done = verify(kept_[at]);
    if (done) done = tables.import_family(family, folder + "/rows");
    if (done) return kept_[at];
    const Error& why = done.error();
    if (why.code == Code::conflict) return std::unexpected(why);
    skip(folder, why);
    last_reason = why.detail;
    if (proves_damage(why)) {
      PROBE("tables.damaged_snapshot_passed_over");
      distrust(kept_[at]);
    } else {
      certain = fail(why.code, "cannot restore snapshot " + folder + ": " + why.detail);
    }
  }
  TRY_VOID(certain);
  return fail(Code::not_found, "no snapshot of partition " + std::to_string(partition_.raw()) +
                                   " can be used: " + last_reason);
}

}  // namespace perdure::tables
