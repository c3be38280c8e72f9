#include "net/kafka/prefetch.h"

#include <algorithm>
#include <utility>

namespace perdure::net::kafka {
namespace {

std::size_t memory_of(const io::KafkaRecord& record) {
  std::size_t bytes = sizeof record + record.value.size() + (record.key ? record.key->size() : 0);
  for (const io::KafkaRecord::Header& header : record.headers) {
    bytes += sizeof header + header.name.size() + header.value.size();
  }
  return bytes;
}

}  // namespace

void Prefetch::assign(std::int32_t partition) {
  revoke(partition);
  partitions_.try_emplace(partition);
}

void Prefetch::revoke(std::int32_t partition) {
  const auto found = partitions_.find(partition);
  if (found == partitions_.end()) return;
  bytes_ -= found->second.bytes;
  partitions_.erase(found);
  ++version_;
}

void Prefetch::seek(std::int32_t partition, std::int64_t offset) {
  if (!partitions_.contains(partition)) return;
  assign(partition);
  Partition& state = partitions_.at(partition);
  state.next_offset = offset;
  change(state, Fetch::running);
}

void Prefetch::set_paused(std::int32_t partition, bool paused) {
  const auto found = partitions_.find(partition);
  if (found != partitions_.end()) found->second.paused = paused;
}

void Prefetch::take(std::size_t bytes_max, std::vector<Event>& events) {
  std::size_t taken = 0;
  auto next = partitions_.upper_bound(last_taken_);
  for (std::size_t turn = 0; turn < partitions_.size() && taken < bytes_max; ++turn, ++next) {
    if (next == partitions_.end()) next = partitions_.begin();
    if (next->second.paused) continue;
    last_taken_ = next->first;
    taken += take_from(next->first, bytes_max - taken, events);
  }
}

std::size_t Prefetch::take_from(std::int32_t number, std::size_t bytes_max,
                                std::vector<Event>& events) {
  Partition& partition = partitions_.at(number);
  io::KafkaConsumer::Records batch{.partition = number, .high_watermark = partition.high_watermark};
  std::size_t taken = 0;
  while (!partition.records.empty() && taken < bytes_max) {
    taken += memory_of(partition.records.front());
    batch.records.push_back(std::move(partition.records.front()));
    partition.records.pop_front();
  }
  partition.bytes -= taken;
  bytes_ -= taken;
  if (!batch.records.empty()) events.emplace_back(std::move(batch));
  if (partition.records.empty() && partition.after_records) {
    events.push_back(*std::move(partition.after_records));
    partition.after_records.reset();
  }
  if (partition.fetch == Fetch::full && partition.bytes <= share_bytes() / 2) {
    change(partition, Fetch::running);
  }
  return taken;
}

std::vector<FetchRun> Prefetch::runs() const {
  std::vector<FetchRun> runs;
  for (const auto& [number, partition] : partitions_) {
    if (partition.fetch != Fetch::running) continue;
    runs.push_back({.id = partition.run, .partition = number, .offset = partition.next_offset});
  }
  return runs;
}

void Prefetch::add(const FetchRun& run, io::KafkaRecord record) {
  Partition* const partition = running(run);
  if (partition == nullptr || record.offset < partition->next_offset) return;
  const std::size_t size = memory_of(record);
  partition->bytes += size;
  bytes_ += size;
  partition->next_offset = record.offset + 1;
  partition->records.push_back(std::move(record));
  partition->after_records.reset();
  if (partition->bytes >= share_bytes() && bytes_ >= budget_bytes_) change(*partition, Fetch::full);
}

void Prefetch::set_high_watermark(const FetchRun& run, std::int64_t offset) {
  if (Partition* const partition = running(run)) partition->high_watermark = offset;
}

void Prefetch::reach_end(const FetchRun& run, std::int64_t offset) {
  Partition* const partition = running(run);
  if (partition == nullptr || offset < partition->next_offset) return;
  partition->next_offset = offset;
  partition->after_records = io::KafkaConsumer::End{.partition = run.partition, .offset = offset};
}

void Prefetch::reach_out_of_range(const FetchRun& run) {
  Partition* const partition = running(run);
  if (partition == nullptr) return;
  partition->after_records = io::KafkaConsumer::OutOfRange{.partition = run.partition};
  change(*partition, Fetch::stopped);
}

Prefetch::Partition* Prefetch::running(const FetchRun& run) {
  const auto found = partitions_.find(run.partition);
  return found != partitions_.end() && found->second.run == run.id ? &found->second : nullptr;
}

void Prefetch::change(Partition& partition, Fetch fetch) {
  partition.fetch = fetch;
  partition.run = ++version_;
}

}  // namespace perdure::net::kafka
