#include "engine/cluster/disk_ration.h"

#include <algorithm>

#include "engine/base/check.h"
#include "engine/base/probe.h"

namespace perdure::cluster {
namespace {

constexpr Duration sole_writer_silence = std::chrono::seconds(1);
constexpr Duration exception_pause_max = std::chrono::minutes(1);

}  // namespace

bool DiskRation::admit(const Record& record, const Disk& disk, Instant now) {
  if (!has_space_when_critical(disk) || (!record.is_last && !admit_step(record, disk, now))) {
    PROBE("cluster.step_waits_for_disk");
    refused_.emplace(record.id, record.partition);
    return false;
  }
  refused_.erase(record.id);
  if (disk.is_critical) spent_when_critical_ += record.bytes;
  if (record.is_last) return true;
  writers_.try_emplace(record.id, Writer{.partition = record.partition}).first->second.bytes +=
      record.bytes;
  written_ += record.bytes;
  return true;
}

// Free space goes up and down with log segments, so only a new maximum counts as freed.
bool DiskRation::has_space_when_critical(const Disk& disk) {
  if (!disk.is_critical) {
    spent_when_critical_ = 0;
    most_available_.reset();
    return true;
  }
  const std::uint64_t most = most_available_.value_or(disk.available_bytes);
  most_available_ = std::max(most, disk.available_bytes);
  spent_when_critical_ -= std::min(spent_when_critical_, *most_available_ - most);
  return spent_when_critical_ < disk.margin_bytes / 4;
}

bool DiskRation::admit_step(const Record& record, const Disk& disk, Instant now) {
  const auto writer = writers_.find(record.id);
  const bool has_priority = writer != writers_.end() && (writer->second.is_favoured ||
                                                         4 * writer->second.bytes >= record.bytes);
  if (written_ + record.bytes <= disk.margin_bytes / 4 * (has_priority ? 3 : 1)) return true;

  const bool is_next = sole_ == record.id || (has_priority && (!sole_ || now >= sole_until_));
  // The writers may all wait for long, or for each other's steps. Or none may have begun, because
  // each step is larger than the limit.
  if (!is_next && written_ >= disk.margin_bytes / 4 / 2) {
    if (!next_exception_) next_exception_ = now + pause_;
    if (now < *next_exception_) return false;
    pause_ = std::min(2 * pause_, exception_pause_max);
    next_exception_.reset();
  }
  sole_ = record.id;
  sole_until_ = now + sole_writer_silence;
  return true;
}

void DiskRation::favour(PartitionId partition, const wire::InvocationId& id) {
  writers_.try_emplace(id, Writer{.partition = partition}).first->second.is_favoured = true;
}

void DiskRation::ended(const wire::InvocationId& id) {
  const auto writer = writers_.extract(id);
  if (!writer) return;
  CHECK(written_ >= writer.mapped().bytes);
  written_ -= writer.mapped().bytes;
  if (sole_ == id) sole_.reset();
  pause_ = first_pause;
  next_exception_.reset();
}

void DiskRation::drop_partition(PartitionId partition) {
  std::erase_if(refused_, [partition](const auto& each) { return each.second == partition; });
  for (auto next = writers_.begin(); next != writers_.end();) {
    const auto [id, writer] = *next++;
    if (writer.partition == partition) ended(id);
  }
}

}  // namespace perdure::cluster
