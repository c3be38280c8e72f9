// The records that a consumer has fetched and the engine has not polled yet, and the decision which
// partitions to fetch. It does no I/O and takes no lock.
//
//     fetcher ── add(run, record) ──► one queue per partition ── take() ──► engine
//             ◄──── runs() ─────────                          ◄─ seek, pause, resume
//
// A run is one uninterrupted fetch of a partition. It ends with a seek, a revocation or a full
// queue, and whatever it delivers later is ignored. The next run starts after the last record that
// was added, so no record is lost or repeated. Pausing keeps the queue, and refetches nothing.
//
// Each partition may fill an equal share of the budget, and more while the total is below the
// budget. So a paused partition cannot starve another, and the total stays below twice the budget
// plus one record per partition. Only a change of the shares can exceed that, until queues drain.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <vector>

#include "engine/io/kafka.h"

namespace perdure::net::kafka {

struct FetchRun {
  std::uint64_t id = 0;
  std::int32_t partition = 0;
  std::int64_t offset = 0;  // of the next record to add
};

class Prefetch {
 public:
  using Event = io::KafkaConsumer::Event;

  explicit Prefetch(std::size_t budget_bytes) : budget_bytes_(budget_bytes) {}

  // For the engine. The last three ignore a partition that is not assigned.
  void assign(std::int32_t partition);
  void revoke(std::int32_t partition);
  void seek(std::int32_t partition, std::int64_t offset);
  void set_paused(std::int32_t partition, bool paused);
  // Appends Records, End and OutOfRange events. The partitions take turns.
  void take(std::size_t bytes_max, std::vector<Event>& events);

  // For the fetcher. version() changes whenever a run starts or ends.
  std::uint64_t version() const { return version_; }
  std::vector<FetchRun> runs() const;
  void add(const FetchRun& run, io::KafkaRecord record);
  void set_high_watermark(const FetchRun& run, std::int64_t offset);
  void reach_end(const FetchRun& run, std::int64_t offset);
  void reach_out_of_range(const FetchRun& run);

  std::size_t bytes() const { return bytes_; }

 private:
  enum class Fetch { stopped, running, full };
  struct Partition {
    Fetch fetch = Fetch::stopped;
    std::uint64_t run = 0;
    std::int64_t next_offset = 0;
    bool paused = false;
    std::deque<io::KafkaRecord> records;
    std::size_t bytes = 0;
    std::optional<std::int64_t> high_watermark;
    std::optional<Event> after_records;  // End or OutOfRange
  };

  Partition* running(const FetchRun& run);
  void change(Partition& partition, Fetch fetch);
  std::size_t take_from(std::int32_t number, std::size_t bytes_max, std::vector<Event>& events);
  std::size_t share_bytes() const { return budget_bytes_ / partitions_.size(); }

  const std::size_t budget_bytes_;
  std::map<std::int32_t, Partition> partitions_;
  std::size_t bytes_ = 0;
  std::uint64_t version_ = 0;
  std::int32_t last_taken_ = -1;
};

}  // namespace perdure::net::kafka
