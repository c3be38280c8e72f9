#include "engine/node/ballast.h"

#include <algorithm>
#include <utility>

#include "engine/base/probe.h"
#include "engine/io/disk.h"
#include "engine/io/fibers.h"
#include "engine/io/trace.h"

namespace perdure::node {
namespace {

constexpr Duration ballast_retry_pause = std::chrono::seconds(2);
constexpr Duration quota_is_near_for = std::chrono::minutes(10);

Result<std::uint64_t> ballast_size(io::Disk& disk) {
  TRY(file, disk.open(ballast_file, io::Open::existing));
  return file->size();
}

// Error: full, if it does not fit with the margin. The file is then empty.
Result<void> resize_ballast(io::Disk& disk, std::uint64_t bytes, std::uint64_t margin_bytes) {
  TRY(file, disk.open(ballast_file, io::Open::create));
  Result<void> resized = file->truncate(bytes + margin_bytes);
  if (!resized && resized.error().code != Code::full) return resized;
  Result<void> shrunk = file->truncate(resized ? bytes : 0);
  if (!shrunk) (void)disk.remove(ballast_file);
  (void)file->sync();  // Some file systems give space back only then.
  return resized ? shrunk : resized;
}

std::uint64_t stored_bytes_of(const cluster::DiskFacts& facts) {
  std::uint64_t bytes = 0;
  for (const cluster::DiskUse& shard : facts.shards) bytes += shard.stored_bytes;
  return bytes;
}

}  // namespace

void spend_ballast_if_needed(io::Disk& disk, std::uint64_t needed_bytes) {
  const std::uint64_t bytes = ballast_size(disk).value_or(0);
  if (bytes > 0) (void)resize_ballast(disk, bytes, needed_bytes);
}

cluster::DiskSpace Ballast::assess(cluster::DiskFacts facts) {
  // Each shard's report leads here, in a fiber of its own.
  if (!std::exchange(is_adjusting_, true)) {
    const std::uint64_t before = file_bytes_.value_or(0);
    adjust(facts);
    is_adjusting_ = false;
    if (file_bytes_.value_or(0) < before)
      facts.free_bytes = world_.disk.bytes_free().value_or(facts.free_bytes);
  }
  cluster::DiskSpace space = cluster::assess_disk(facts);
  if (spent_) {
    const std::uint64_t stored = stored_bytes_of(facts);
    const std::uint64_t written = stored - std::min(stored, spent_->stored_bytes);
    const std::uint64_t reserve = space.reserve_bytes - 1;
    facts.free_bytes = std::min(facts.free_bytes, reserve - std::min(reserve, written));
    space = cluster::assess_disk(facts);
    CHECK(space.is_full());
    space.is_over_quota = true;
  }
  space.is_tight = space.is_tight || world_.fibers.now() < avoids_whole_segments_until_;
  return space;
}

void Ballast::adjust(const cluster::DiskFacts& facts) {
  if (!std::exchange(has_read_file_, true)) {
    if (const Result<std::uint64_t> size = ballast_size(world_.disk)) file_bytes_ = *size;
  }
  const cluster::DiskSpace shown = cluster::assess_disk(facts);
  const std::uint64_t wanted = shown.reserve_bytes + shown.reserve_bytes / 4;
  const std::uint64_t held = file_bytes_.value_or(0), stored = stored_bytes_of(facts);
  const auto is_plenty_after = [&facts, wanted](std::uint64_t taken) {
    cluster::DiskFacts less = facts;
    less.free_bytes -= std::min(less.free_bytes, taken);
    return less.free_bytes >= 2 * wanted && !cluster::assess_disk(less).is_tight;
  };
  if (!is_plenty_after(0)) {
    spent_.reset();
    if (!file_bytes_) return;
    const Result<void> removed = world_.disk.remove(ballast_file);
    if (removed || removed.error().code == Code::not_found) file_bytes_.reset();
    return;
  }
  const bool has_errors = std::ranges::any_of(facts.shards, &cluster::DiskUse::has_write_errors);
  if (has_errors) avoids_whole_segments_until_ = world_.fibers.now() + quota_is_near_for;
  if (spent_ && world_.fibers.now() < spent_->next_try) return;
  // A small server does without the file, and a held one follows the reserve only in large steps.
  const bool is_needed =
      file_bytes_ ? held == 0 : stored > shown.floor_bytes && is_plenty_after(2 * wanted);
  const bool is_wrong_size = held > 0 && (held < shown.reserve_bytes || held > 4 * wanted);
  if (spent_ || has_errors || is_needed || is_wrong_size) hold(wanted, shown.floor_bytes, stored);
}

void Ballast::hold(std::uint64_t bytes, std::uint64_t margin_bytes, std::uint64_t stored_bytes) {
  const Result<void> resized = resize_ballast(world_.disk, bytes, margin_bytes);
  file_bytes_ = resized ? bytes : 0;  // After any error, the next measurement tries again.
  if (resized) spent_.reset();
  if (resized || resized.error().code != Code::full) return;
  PROBE("node.ballast_spent");
  if (!spent_) {
    spent_ = {.stored_bytes = stored_bytes};
    world_.trace.event(io::Level::warn, "node.disk.over_quota", {{"why", resized.error().detail}});
  }
  spent_->next_try = world_.fibers.now() + ballast_retry_pause;
  avoids_whole_segments_until_ = world_.fibers.now() + quota_is_near_for;
}

}  // namespace perdure::node
