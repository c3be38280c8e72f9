#include "net/kafka/fetcher.h"

#include <algorithm>
#include <utility>

namespace perdure::net::kafka {
namespace {

// The fetcher holds at most this much outside the Prefetch, plus one record.
constexpr std::size_t handover_records_max = 1024;
constexpr std::size_t handover_bytes_max = std::size_t{256} << 10;
constexpr std::chrono::seconds unreadable_retry_delay{5};

std::string copy_of(const void* bytes, std::size_t size) {
  return bytes == nullptr ? std::string() : std::string(static_cast<const char*>(bytes), size);
}

io::KafkaRecord record_of(const rd_kafka_message_t& message) {
  io::KafkaRecord record{.offset = message.offset, .value = copy_of(message.payload, message.len)};
  if (message.key != nullptr) record.key = copy_of(message.key, message.key_len);
  const std::int64_t timestamp = ::rd_kafka_message_timestamp(&message, nullptr);
  if (timestamp >= 0) record.timestamp = timestamp;
  rd_kafka_headers_t* headers = nullptr;
  if (::rd_kafka_message_headers(&message, &headers) != RD_KAFKA_RESP_ERR_NO_ERROR) return record;
  const char* name = nullptr;
  const void* value = nullptr;
  std::size_t size = 0;
  while (::rd_kafka_header_get_all(headers, record.headers.size(), &name, &value, &size) ==
         RD_KAFKA_RESP_ERR_NO_ERROR) {
    record.headers.push_back({.name = name, .value = copy_of(value, size)});
  }
  return record;
}

// After these errors the library would go on behind the batch that it could not read.
bool skips_records(rd_kafka_resp_err_t error) {
  return error == RD_KAFKA_RESP_ERR__BAD_MSG || error == RD_KAFKA_RESP_ERR__BAD_COMPRESSION ||
         error == RD_KAFKA_RESP_ERR__NOT_IMPLEMENTED ||
         error == RD_KAFKA_RESP_ERR__CRIT_SYS_RESOURCE;
}

}  // namespace

Fetcher::~Fetcher() {
  while (!started_.empty()) stop(started_.begin()->first);
}

Result<void> Fetcher::start(Configuration configuration) {
  TRY_VOID(client_.start(std::move(configuration), ClientRole::fetcher));
  topic_.reset(::rd_kafka_topic_new(client_.handle(), channel_.topic.c_str(), nullptr));
  if (topic_ != nullptr) return {};
  return fail(Code::invalid, "cannot read the topic '" + channel_.topic +
                                 "': " + ::rd_kafka_err2str(::rd_kafka_last_error()));
}

bool Fetcher::serve() {
  follow_runs();
  std::size_t bytes = 0;
  Message message;
  for (std::size_t count = 0; count < handover_records_max && bytes < handover_bytes_max; ++count) {
    message = client_.next();
    if (message == nullptr) break;
    if (message->err != RD_KAFKA_RESP_ERR_NO_ERROR) {
      hand_over();
      handle_error(*message);
    } else if (const auto run = started_.find(message->partition); run != started_.end()) {
      bytes += message->len + message->key_len;
      fetched_.push_back({.run = run->second, .record = record_of(*message)});
    }
  }
  hand_over();
  follow_runs();
  return message != nullptr;
}

void Fetcher::follow_runs() {
  const bool retries = retry_at_ && Clock::now() >= *retry_at_;
  if (retries) retry_at_.reset();
  std::map<std::int32_t, FetchRun> wanted;
  {
    const std::scoped_lock lock(channel_.mutex);
    if (version_ == channel_.prefetch.version() && !retries) return;
    version_ = channel_.prefetch.version();
    for (const FetchRun& run : channel_.prefetch.runs()) wanted.emplace(run.partition, run);
  }
  for (const auto& [partition, run] : std::map(started_)) {
    const auto found = wanted.find(partition);
    if (found == wanted.end() || found->second.id != run.id) stop(partition);
  }
  for (const auto& [partition, run] : wanted) {
    if (started_.contains(partition)) continue;
    if (::rd_kafka_consume_start_queue(topic_.get(), partition, run.offset, client_.queue()) == 0) {
      started_.emplace(partition, run);
    } else {
      client_.report("cannot read partition " + std::to_string(partition) + ": " +
                         ::rd_kafka_err2str(::rd_kafka_last_error()),
                     true);
    }
  }
}

// The library discards what it has fetched for the partition.
void Fetcher::stop(std::int32_t partition) {
  ::rd_kafka_consume_stop(topic_.get(), partition);
  started_.erase(partition);
}

void Fetcher::hand_over() {
  if (fetched_.empty()) return;
  std::map<std::int32_t, std::int64_t> high_watermarks;
  for (const Fetched& fetched : fetched_) high_watermarks.try_emplace(fetched.run.partition, -1);
  for (auto& [partition, high] : high_watermarks) {
    std::int64_t low = 0;
    ::rd_kafka_get_watermark_offsets(client_.handle(), channel_.topic.c_str(), partition, &low,
                                     &high);
  }
  const std::scoped_lock lock(channel_.mutex);
  for (const auto& [partition, high] : high_watermarks) {
    if (high >= 0) channel_.prefetch.set_high_watermark(started_.at(partition), high);
  }
  for (Fetched& fetched : fetched_) channel_.prefetch.add(fetched.run, std::move(fetched.record));
  fetched_.clear();
  channel_.wake_shard();
}

void Fetcher::handle_error(const rd_kafka_message_t& message) {
  const auto run = started_.find(message.partition);
  const bool is_end = message.err == RD_KAFKA_RESP_ERR__PARTITION_EOF;
  if (is_end || message.err == RD_KAFKA_RESP_ERR__AUTO_OFFSET_RESET) {
    if (run == started_.end()) return;
    const std::scoped_lock lock(channel_.mutex);
    if (is_end) {
      channel_.prefetch.reach_end(run->second, message.offset);
    } else {
      channel_.prefetch.reach_out_of_range(run->second);
    }
    channel_.wake_shard();
    return;
  }
  const std::string where =
      message.partition < 0 ? "" : "partition " + std::to_string(message.partition) + ": ";
  client_.report(where + ::rd_kafka_message_errstr(&message),
                 message.err == RD_KAFKA_RESP_ERR__FATAL);
  if (run != started_.end() && skips_records(message.err)) {
    stop(message.partition);
    retry_at_ = Clock::now() + unreadable_retry_delay;
  }
}

}  // namespace perdure::net::kafka
