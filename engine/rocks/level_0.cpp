#include "engine/rocks/level_0.h"

#include <rocksdb/db.h>

#include <algorithm>
#include <mutex>
#include <numeric>
#include <utility>
#include <vector>

#include "engine/base/number.h"

namespace perdure::rocks {
namespace {

// This leaves time for the merge before further checkpoints reach RocksDB's trigger.
constexpr std::size_t level_0_merged_from = level_0_files_max - 2;

// Returns the names of the files to merge, or none.
std::vector<std::string> level_0_merge_inputs(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family,
                                              const std::string& appended_from) {
  const auto is_ordinary = [&appended_from](const rocksdb::SstFileMetaData& file) {
    return appended_from.empty() || file.largestkey < appended_from;
  };
  rocksdb::ColumnFamilyMetaData metadata;
  db.GetColumnFamilyMetaData(family, &metadata);
  std::uint64_t bytes_below = 0;
  for (const rocksdb::LevelMetaData& level : std::span(metadata.levels).subspan(1)) {
    for (const auto& file : level.files) bytes_below += is_ordinary(file) ? file.size : 0;
    if (bytes_below > 0) break;
  }
  const std::vector<rocksdb::SstFileMetaData>& files = metadata.levels.front().files;
  std::vector<std::uint64_t> sizes;
  sizes.reserve(files.size());
  for (const auto& file : files) sizes.push_back(file.size);
  std::vector<std::string> names;
  for (const auto& file : std::span(files).first(newest_files_to_merge(sizes, bytes_below))) {
    // RocksDB 7.8 orders level 0 by sequence numbers, which some ingested files lack.
    if (file.being_compacted || file.smallest_seqno == 0 || !is_ordinary(file)) break;
    names.push_back(file.name);
  }
  if (names.size() < 2) names.clear();
  return names;
}

}  // namespace

// A file joins the merge if it is clearly smaller than the newer ones together.
std::size_t newest_files_to_merge(std::span<const std::uint64_t> sizes, std::uint64_t bytes_below) {
  if (sizes.size() < level_0_merged_from || sizes.size() >= level_0_files_max) return 0;
  if (std::reduce(sizes.begin(), sizes.end()) >= bytes_below) return 0;
  std::size_t count = 2;
  for (std::uint64_t taken = sizes[0] + sizes[1];
       count < sizes.size() && sizes[count] <= taken / 4 * 3; ++count) {
    taken += sizes[count];
  }
  return count;
}

struct Level0Merger::Job {
  // Files may arrive during a merge, and nothing else would merge them before the next checkpoint.
  static void run(void* argument) {
    const Job& job = *static_cast<Job*>(argument);
    while (job.take_request()) job.merge();
    end(argument);
  }

  // After false, the next request schedules a new job.
  bool take_request() const {
    const std::lock_guard guard(merger.lock_);
    if (std::exchange(merger.is_due_.at(family->GetID()), false)) return true;
    merger.is_due_.erase(family->GetID());
    return false;
  }

  // A failure needs no handling here: RocksDB reports it as it does that of its own compactions.
  void merge() const {
    const std::vector<std::string> inputs =
        level_0_merge_inputs(merger.db_, family.get(), appended_from);
    if (inputs.empty()) return;
    rocksdb::CompactionOptions options;
    options.compression = merger.db_.GetOptions(family.get()).compression;
    merger.db_.CompactFiles(options, family.get(), inputs, /*output_level=*/0)
        .PermitUncheckedError();
  }

  // The handle must be gone before the destructor lets the database close.
  static void end(void* argument) {
    std::unique_ptr<Job> job(static_cast<Job*>(argument));
    Level0Merger& merger = job->merger;
    job.reset();
    const std::lock_guard guard(merger.lock_);
    --merger.jobs_;
  }

  Level0Merger& merger;
  Family family;
  std::string appended_from;
};

std::chrono::microseconds ingest_delay(std::size_t files, std::uint64_t run_bytes) {
  // With n files too many, a family is written at 1/n of this rate.
  constexpr std::uint64_t bytes_per_microsecond = 100, microseconds_max = 2'000'000;
  const std::uint64_t excess = files - std::min(files, 2 * level_0_files_max);
  return std::chrono::microseconds(
      std::min(excess * run_bytes / bytes_per_microsecond, microseconds_max));
}

void wait_for_level_0(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family,
                      std::uint64_t run_bytes) {
  constexpr std::chrono::microseconds step = std::chrono::milliseconds(20);
  for (std::chrono::microseconds waited = step;; waited += step) {
    std::string files;
    db.GetProperty(family, rocksdb::DB::Properties::kNumFilesAtLevelPrefix + "0", &files);
    if (ingest_delay(number_in(files).value_or(0), run_bytes) < waited) return;
    db.GetEnv()->SleepForMicroseconds(static_cast<int>(step.count()));
  }
}

Level0Merger::~Level0Merger() {
  constexpr int pause_microseconds = 1000;
  const auto is_idle = [this] {
    const std::lock_guard guard(lock_);
    return jobs_ == 0;
  };
  db_.GetEnv()->UnSchedule(this, rocksdb::Env::LOW);
  while (!is_idle()) db_.GetEnv()->SleepForMicroseconds(pause_microseconds);
}

void Level0Merger::consider(Family family, std::string appended_from) {
  if (level_0_merge_inputs(db_, family.get(), appended_from).empty()) return;
  {
    const std::lock_guard guard(lock_);
    if (!is_due_.insert_or_assign(family->GetID(), true).second) return;
    ++jobs_;
  }
  auto job = std::make_unique<Job>(*this, std::move(family), std::move(appended_from));
  db_.GetEnv()->Schedule(Job::run, job.release(), rocksdb::Env::LOW, this, Job::end);
}

}  // namespace perdure::rocks
