// All that a consumer's shard shares with its session's threads, under one mutex.
//
// librdkafka calls back with its own locks held, so no thread calls the library while it holds
// this mutex. Either side may end first: both own the channel.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "engine/base/result.h"
#include "engine/io/fibers.h"
#include "engine/io/kafka.h"
#include "engine/io/trace.h"
#include "net/kafka/prefetch.h"
#include "net/loop/loop.h"

namespace perdure::net::kafka {

// A request to the brokers. Its caller may stop waiting at any time.
struct BrokerRequest {
  enum class Kind { commit, committed, watermarks, offset_at, describe };
  using Reply = std::variant<std::monostate, io::KafkaCommit, io::KafkaWatermarks, std::int64_t,
                             io::KafkaTopic>;

  Kind kind = Kind::commit;
  std::vector<io::KafkaCommit> commits;
  std::int32_t partition = 0;
  WallTime time;
  std::chrono::steady_clock::time_point deadline;

  // These two are under the channel's mutex.
  bool abandoned = false;
  std::optional<Result<Reply>> reply;
};

class Channel : public std::enable_shared_from_this<Channel> {
 public:
  // What the session uses of the shard. Only post() is called from another thread.
  struct Shard {
    Loop& loop;
    io::Event& changed;
    io::Trace& trace;
  };

  Channel(Shard shard, std::string subscribed_topic, std::size_t prefetch_bytes)
      : topic(std::move(subscribed_topic)), prefetch(prefetch_bytes), shard_(shard) {}

  // These take the mutex.
  void log(io::Level level, std::string text);
  void report(io::KafkaConsumer::Problem problem);
  void announce(io::KafkaConsumer::Event rebalance);
  void answer(BrokerRequest& request, Result<BrokerRequest::Reply> reply);
  void detach_shard();  // on the shard; the session closes

  // These need the mutex.
  void wake_shard();
  void wake_session();

  const std::string topic;
  std::mutex mutex;

  // From the shard to the session.
  std::condition_variable session_wakes;
  bool session_has_work = false;
  bool closing = false;
  std::vector<std::shared_ptr<BrokerRequest>> requests;

  // From the session to the shard.
  std::optional<Result<void>> opened;
  bool left_group = false;
  std::vector<io::KafkaConsumer::Event> notices;  // Assigned, Revoked and Problem

  Prefetch prefetch;

 private:
  struct LogLine {
    io::Level level;
    std::string text;
  };

  void run_on_shard();

  std::optional<Shard> shard_;
  bool shard_is_woken_ = false;
  std::vector<LogLine> log_lines_;
};

}  // namespace perdure::net::kafka
