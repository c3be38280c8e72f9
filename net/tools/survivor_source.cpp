#include "net/tools/survivor_source.h"

#include <algorithm>
#include <span>
#include <utility>

#include "engine/base/bytes.h"

namespace perdure::tools {
namespace {

constexpr std::size_t copy_bytes = 1 << 20;

Result<void> copy_file(io::Disk& from_disk, const std::string& from, io::Disk& to_disk,
                       const std::string& to) {
  auto in = from_disk.open(from, io::Open::existing);
  if (!in) return fail(Code::corrupt, in.error().detail);
  TRY(out, to_disk.open(to, io::Open::create_new));
  std::string piece(copy_bytes, '\0');
  for (std::uint64_t at = 0;;) {
    const Result<std::size_t> got = (*in)->read(at, std::as_writable_bytes(std::span(piece)));
    if (!got) return fail(Code::corrupt, got.error().detail);
    if (*got == 0) return out->sync();
    TRY_VOID(out->write(at, as_bytes(std::string_view(piece).substr(0, *got))));
    at += *got;
  }
}

}  // namespace

Result<std::unique_ptr<SurvivorSource>> SurvivorSource::open(io::Trace& trace,
                                                             const std::vector<Survivor>& survivors,
                                                             PartitionId partition,
                                                             log::Chain chain,
                                                             std::optional<Backup> backup) {
  std::unique_ptr<SurvivorSource> source(
      new SurvivorSource(partition, std::move(chain), std::move(backup)));
  source->find_records(survivors);
  TRY_VOID(source->find_bases(trace, survivors));
  return source;
}

void SurvivorSource::find_records(const std::vector<Survivor>& survivors) {
  const LogletId last_listed = chain_.loglets.empty() ? LogletId(0) : chain_.loglets.back().id;
  for (const Survivor& survivor : survivors) {
    for (const wal::LogletState& held : survivor.logs.stream_of(partition_).loglets()) {
      const bool is_ours = log::partition_of(held.loglet) == partition_;
      if (is_ours && held.loglet > last_listed) has_outdated_chain_ = true;
    }
  }
  last_known_ = chain_.trim_point;
  for (std::size_t i = 0; i < chain_.loglets.size(); ++i) {
    const log::Loglet& loglet = chain_.loglets[i];
    const Lsn tail = log::tail_of(chain_, i);
    last_known_ = std::max(last_known_, (tail == Lsn(0) ? loglet.base : tail).prev());
    // It was sealed at an unknown LSN, and other records took the places after that.
    if (tail == Lsn(0) && has_outdated_chain_) continue;
    for (const Survivor& survivor : survivors) {
      wal::Wal& wal = survivor.logs.stream_of(partition_);
      const auto held = wal.find(loglet.id);
      if (!held || held->last == Offset(0)) continue;
      const Lsn end = tail == Lsn(0) ? log::lsn_of(loglet, held->last) : tail.prev();
      last_known_ = std::max(last_known_, end);
      if (held->last <= held->trim_point) continue;
      const IntervalSet offsets = wal.held(loglet.id, held->trim_point.next(), held->last);
      for (const auto& [first, last] : offsets.intervals()) {
        const Run run{.first = log::lsn_of(loglet, Offset(first)),
                      .last = std::min(end, log::lsn_of(loglet, Offset(last))),
                      .loglet = &loglet,
                      .wal = &wal};
        if (run.first <= run.last) runs_.push_back(run);
      }
    }
  }
  std::ranges::sort(runs_, {}, &Run::first);
}

Result<void> SurvivorSource::find_bases(io::Trace& trace, const std::vector<Survivor>& survivors) {
  for (const Survivor& survivor : survivors) {
    tables::Snapshots snapshots(survivor.disk, trace, partition_);
    TRY_VOID(snapshots.open());
    for (const tables::SnapshotManifest& manifest : snapshots.kept()) {
      bases_.push_back({.lsn = manifest.applied,
                        .disk = &survivor.disk,
                        .folder = snapshots.folder_of(manifest) + "/rows/",
                        .manifest = manifest});
    }
  }
  const std::vector<Lsn> in_backup = backup_ ? backup_->source->bases() : std::vector<Lsn>();
  for (std::size_t i = 0; i < in_backup.size(); ++i) {
    if (in_backup[i] > Lsn(0)) bases_.push_back({.lsn = in_backup[i], .backup_index = i});
  }
  if (reach_of(Lsn(0)) > Lsn(0) || last_known_ == Lsn(0)) bases_.push_back({.lsn = Lsn(0)});
  for (Base& base : bases_) {
    base.reaches = reach_of(base.lsn);
    last_known_ = std::max(last_known_, base.reaches);
  }
  order_bases(/*backup_first=*/false);
  return {};
}

void SurvivorSource::order_bases(bool backup_first) {
  std::ranges::stable_sort(bases_, [](const Base& a, const Base& b) {
    return std::pair(b.reaches, a.lsn) < std::pair(a.reaches, b.lsn);
  });
  if (!backup_first || !backup_) return;
  std::ranges::stable_partition(bases_,
                                [cut = backup_->cut](const Base& base) { return base.lsn <= cut; });
}

Lsn SurvivorSource::reach_of(Lsn base) const {
  const auto through_backup = [this](Lsn lsn) {
    return backup_ && backup_->from <= lsn ? std::max(lsn, backup_->cut) : lsn;
  };
  Lsn reach = through_backup(base);
  for (const Run& run : runs_) {
    if (run.first <= reach.next()) reach = through_backup(std::max(reach, run.last));
  }
  return reach;
}

std::vector<Lsn> SurvivorSource::bases() const {
  std::vector<Lsn> lsns;
  lsns.reserve(bases_.size());
  for (const Base& base : bases_) lsns.push_back(base.lsn);
  return lsns;
}

Result<void> SurvivorSource::fetch(std::size_t index, tables::Snapshots& into) {
  const Base& base = bases_.at(index);
  if (base.disk == nullptr) return backup_->source->fetch(base.backup_index, into);
  tables::SnapshotManifest manifest = base.manifest;
  TRY(folder, into.begin_receiving(manifest));
  for (const tables::SnapshotFile& file : manifest.files) {
    TRY_VOID(copy_file(*base.disk, base.folder + file.name, into.disk(), folder + "/" + file.name));
  }
  return into.received(manifest);
}

// The backup comes first, because all its records are known to be committed.
Result<backup::Source::Records> SurvivorSource::read(Lsn from) {
  Result<Records> found = Records();
  if (backup_ && backup_->from < from && from <= backup_->cut) {
    found = backup_->source->read(from);
    if (found || found.error().code != Code::corrupt) return found;
  }
  for (const Run& run : runs_) {
    if (from < run.first || from > run.last) continue;
    const auto offset_of = [&run](Lsn lsn) { return Offset(1) + (lsn - run.loglet->base); };
    auto stored = run.wal->read(run.loglet->id, offset_of(from), offset_of(run.last), copy_bytes);
    if (!stored) {
      found = std::unexpected(stored.error());
      continue;
    }
    Records records;
    for (wal::Record& record : *stored) {
      records.emplace_back(log::lsn_of(*run.loglet, record.offset), std::move(record.bytes));
    }
    return records;
  }
  return found;
}

}  // namespace perdure::tools
