// Reads the runs that a channel's Prefetch asks for, and adds their records to it. See session.h.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "net/kafka/client.h"

namespace perdure::net::kafka {

class Fetcher {
 public:
  Fetcher(Channel& channel, const Redactor& redact) : channel_(channel), client_(channel, redact) {}
  ~Fetcher();
  Fetcher(const Fetcher&) = delete;
  Fetcher& operator=(const Fetcher&) = delete;

  // Error: invalid.
  Result<void> start(Configuration configuration);
  // Moves a limited number of records. Returns whether more may be ready.
  bool serve();

 private:
  using Clock = std::chrono::steady_clock;
  struct Fetched {
    FetchRun run;
    io::KafkaRecord record;
  };

  void follow_runs();
  void stop(std::int32_t partition);
  void hand_over();
  void handle_error(const rd_kafka_message_t& message);

  Channel& channel_;
  Client client_;
  std::unique_ptr<rd_kafka_topic_t, DestroyWith<::rd_kafka_topic_destroy>> topic_;
  std::map<std::int32_t, FetchRun> started_;
  std::uint64_t version_ = 0;                  // of the runs that `started_` follows
  std::optional<Clock::time_point> retry_at_;  // of runs that were stopped after an error
  std::vector<Fetched> fetched_;
};

}  // namespace perdure::net::kafka
