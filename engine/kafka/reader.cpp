#include "engine/kafka/reader.h"

#include <algorithm>
#include <utility>

#include "engine/base/knob.h"
#include "engine/base/probe.h"
#include "engine/io/clock.h"
#include "engine/io/random.h"
#include "engine/io/trace.h"
#include "engine/kafka/invocation.h"
#include "engine/wire/json.h"

namespace perdure::kafka {
namespace {

using namespace std::chrono_literals;

constexpr Duration reader_timeout = 10s;  // of one request to a broker or a partition
constexpr Duration flush_interval = 5s;   // bounds what the next start reads again
constexpr Duration blocked_retry = 30s;   // a change of the schema ends this wait early
constexpr Duration topic_id_age_max = 1s;
constexpr std::chrono::minutes producer_clock_lead_max = 1min;
constexpr Duration restart_pause = 500ms;
constexpr Duration resend_pause_min = 5ms;
constexpr Duration resend_pause_max = 200ms;
constexpr std::size_t reason_bytes_max = 512;

// The first mark to reach this destination decides a subscription's origin.
constexpr PartitionId origin_destination{0};

// Encoded records concatenate to one record with the commands of all.
std::string encode_command(wire::Command command) {
  wire::Record record;
  record.commands.push_back(std::move(command));
  return wire::encode(record);
}

}  // namespace

Reader::Reader(Parts parts)
    : parts_(std::move(parts)),
      world_(parts_.needs.world),
      partition_(static_cast<std::uint32_t>(parts_.partition)),
      fibers_(world_.fibers),
      changed_(world_.fibers),
      has_sender_(parts_.needs.node.partitions()) {}

void Reader::start() {
  fibers_.start("kafka.reader", [this] { run(); });
}

void Reader::stop() { fibers_.stop(); }

Instant Reader::deadline() const { return world_.fibers.now() + reader_timeout; }

void Reader::run() {
  while (!fibers_.cancelled()) {
    should_retry_ = false;
    if (const Result<void> begun = begin(); !begun) {
      error_ = "cannot start: " + begun.error().detail;
    } else if (!follow()) {
      return;
    }
    if (!world_.fibers.sleep_until(world_.fibers.now() + restart_pause)) return;
  }
}

Result<Feed::Marks> Reader::read_marks() {
  Feed::Marks marks;
  for (std::uint64_t i = 0; i < has_sender_.size(); ++i) {
    TRY(mark,
        parts_.needs.node.mark(PartitionId(i), parts_.subscription.id, partition_, deadline()));
    marks.push_back(mark);
  }
  return marks;
}

// Timestamps come from the producers, so they are the second choice.
Result<std::optional<std::int64_t>> Reader::offset_at_subscribing(io::KafkaWatermarks watermarks) {
  if (parts_.reset != Reset::latest) return std::nullopt;
  if (parts_.topic != nullptr && parts_.topic->was_missing(parts_.partition)) return watermarks.low;
  TRY(first, parts_.client.offset_at(parts_.partition, parts_.subscription.created_at, deadline()));
  // One old record with a date in the future must not bring back all that follow it.
  TRY(misdated, parts_.client.offset_at(parts_.partition,
                                        world_.clock.wall() + producer_clock_lead_max, deadline()));
  if (!first || first == misdated) return std::nullopt;
  return std::min(*first, watermarks.high);
}

Result<void> Reader::store_origin(const std::string& topic_id) {
  TRY(committed, parts_.client.committed(parts_.partition, deadline()));
  TRY(watermarks, parts_.client.watermarks(parts_.partition, deadline()));
  TRY(at_subscribing, offset_at_subscribing(watermarks));
  TRY(origin,
      choose_origin(parts_.subscription.id, committed, watermarks, parts_.reset, at_subscribing));
  return submit(origin_destination,
                {.mark = {.origin = origin, .next = origin, .topic_id = topic_id}});
}

Result<void> Reader::begin() {
  // After a failure the id is compared later, before the first batch.
  const io::KafkaTopic topic = parts_.topic != nullptr
                                   ? parts_.topic->recent(0s).value_or(io::KafkaTopic())
                                   : io::KafkaTopic();
  TRY(marks, read_marks());
  const auto has_marks = [&marks] {
    return std::ranges::any_of(marks, [](const auto& mark) { return mark.has_value(); });
  };
  if (!has_marks()) {
    TRY_VOID(store_origin(topic.id));
    TRY(stored, read_marks());  // another consumer may have been first
    marks = std::move(stored);
  }
  if (!has_marks()) return fail(Code::not_found, "the subscription was deleted");
  // These are read after the marks, so the high watermark of an intact topic is above them all.
  TRY(watermarks, parts_.client.watermarks(parts_.partition, deadline()));
  if (fibers_.cancelled()) return fail(Code::cancelled, "the partition was revoked");
  CHECK(!feed_ || feed_->is_idle());
  Feed& feed = feed_.emplace(marks);
  error_.clear();
  high_watermark_ = static_cast<std::uint64_t>(watermarks.high);
  const auto low = static_cast<std::uint64_t>(watermarks.low);
  topic_described(topic);
  if (has_other_topic_) return {};
  const Feed::Range range = feed.check(watermarks);
  if (range == Feed::Range::replaced) {
    PROBE("kafka.topic_replaced");
    block_as_replaced(*high_watermark_);
    return {};
  }
  if (range == Feed::Range::deleted) {
    PROBE("kafka.records_deleted");
    const std::string why = "Kafka deleted offsets " + std::to_string(feed.position()) + " to " +
                            std::to_string(low - 1) + " before they were delivered";
    if (!may_skip(low - 1)) {
      block(low - 1, why);
      return {};
    }
    report_skip(feed.position(), low - 1, why);
    feed.advance(low);
  }
  if (blocked_at_ && *blocked_at_ < feed.seek_offset(watermarks)) blocked_at_.reset();
  is_reading_ = true;
  parts_.client.seek(parts_.partition, static_cast<std::int64_t>(feed.seek_offset(watermarks)));
  if (is_throttled_) parts_.client.pause(parts_.partition);
  world_.trace.event(io::Level::debug, "kafka.partition.started",
                     {{"subscription", parts_.subscription.id},
                      {"partition", partition_},
                      {"offset", feed.position()}});
  return {};
}

// Returns when the partition should start again. Error: cancelled.
Result<void> Reader::follow() {
  Instant flush_at = world_.fibers.now() + flush_interval;
  std::optional<Instant> retry_at;
  while (true) {
    const Instant now = world_.fibers.now();
    const bool has_just_stopped = !is_reading_ && !retry_at;
    if (has_just_stopped) retry_at = blocked_at_ ? now + blocked_retry : now;
    if (has_just_stopped || now >= flush_at) {
      feed_->flush();
      send_batches();
    }
    if (retry_at && !has_other_topic_ && feed_->is_idle() && (should_retry_ || now >= *retry_at))
      return {};
    if (now >= flush_at) {
      flush_at = now + flush_interval;
      if (is_reading_ && !is_throttled_) continue;
      // A paused partition fetches nothing, and would hide its growing lag.
      const auto watermarks = parts_.client.watermarks(parts_.partition, deadline());
      if (watermarks) high_watermark_ = static_cast<std::uint64_t>(watermarks->high);
      continue;
    }
    const Result<void> waited = changed_.wait(flush_at);
    if (!waited && waited.error().code == Code::cancelled) return waited;
  }
}

void Reader::receive(io::KafkaConsumer::Records records) {
  if (records.high_watermark) high_watermark_ = static_cast<std::uint64_t>(*records.high_watermark);
  for (io::KafkaRecord& record : records.records) {
    if (is_reading_) accept(std::move(record));
  }
  if (feed_) send_batches();
}

void Reader::accept(io::KafkaRecord record) {
  const wire::TopicAnchor anchor = anchor_of(record);
  if (!feed_->recognizes(anchor)) return block_as_replaced(anchor.offset);
  if (anchor.offset < feed_->position()) return;
  const Options& options = parts_.needs.options;
  const io::Headers trace_headers = trace_headers_of(record);
  if (const std::string why = ignored_header_of(record); !why.empty()) {
    world_.trace.count("kafka.headers.ignored");
    if (!std::exchange(has_ignored_header_, true)) {
      world_.trace.event(io::Level::warn, "kafka.header.ignored",
                         {{"subscription", parts_.subscription.id},
                          {"partition", partition_},
                          {"offset", anchor.offset},
                          {"why", wire::utf8_text(why.substr(0, reason_bytes_max))}});
    }
  }
  Result<wire::Invoke> invoke = invocation_of({.subscription = parts_.subscription,
                                               .schema = parts_.needs.node.schema(),
                                               .defaults = options.handler_defaults,
                                               .record_bytes_max = options.record_bytes_max},
                                              partition_, std::move(record));
  if (invoke && is_in_head_start(parts_.subscription.head_starts, partition_, anchor.offset,
                                 invoke->id.partition_key)) {
    PROBE("kafka.record_in_head_start");
    feed_->skip(anchor);
  } else if (invoke) {
    invoke->random_seed = world_.random.draw("kafka.seed");
    invoke->traceparent = parts_.needs.node.begin_trace(*invoke, trace_headers);
    const PartitionId destination =
        wire::partition_of(invoke->id.partition_key, has_sender_.size());
    feed_->add(anchor, destination, encode_command({.body = std::move(*invoke)}));
  } else if (may_skip(anchor.offset)) {
    report_skip(anchor.offset, anchor.offset, invoke.error().detail);
    feed_->skip(anchor);
  } else {
    return block(anchor.offset, std::move(invoke.error().detail));
  }
  if (blocked_at_ && *blocked_at_ <= anchor.offset) blocked_at_.reset();
}

void Reader::reached_end(std::int64_t offset) {
  if (!is_reading_) return;
  high_watermark_ = static_cast<std::uint64_t>(offset);
  blocked_at_.reset();
  if (*high_watermark_ <= feed_->position()) return;
  // One mark must pass the gap soon, or its deletion would look like a loss.
  feed_->advance(*high_watermark_);
  feed_->flush(origin_destination);
  send_batches();
}

void Reader::out_of_range() {
  is_reading_ = false;
  should_retry_ = true;
  changed_.notify_all();
}

void Reader::topic_described(const io::KafkaTopic& topic) {
  if (!feed_ || feed_->is_of_topic(topic.id)) return;
  PROBE("kafka.topic_has_another_id");
  has_other_topic_ = true;
  block_as_replaced(feed_->delivered());
}

// Returns once the records that were fetched are known to be of the marks' topic.
Result<void> Reader::confirm_topic() {
  while (parts_.topic != nullptr && feed_->knows_topic() &&
         !parts_.topic->recent(topic_id_age_max)) {
    TRY_VOID(world_.fibers.sleep_until(world_.fibers.now() + resend_pause_max));
  }
  if (has_other_topic_) return fail(Code::conflict, "the topic was created again");
  return {};
}

bool Reader::may_skip(std::uint64_t offset) const {
  return std::ranges::any_of(parts_.subscription.skips, [&](const wire::TopicSkip& skip) {
    return skip.partition == partition_ && offset <= skip.through;
  });
}

void Reader::report_skip(std::uint64_t first, std::uint64_t last, const std::string& why) {
  world_.trace.count("kafka.records.skipped", last - first + 1);
  world_.trace.event(io::Level::warn, "kafka.records.skipped",
                     {{"subscription", parts_.subscription.id},
                      {"partition", partition_},
                      {"first", first},
                      {"last", last},
                      {"why", std::string_view(why).substr(0, reason_bytes_max)}});
}

void Reader::block(std::uint64_t offset, std::string why) {
  why = wire::utf8_text(why.substr(0, reason_bytes_max));  // it may quote a header
  if (blocked_at_ != offset || block_reason_ != why) {
    world_.trace.event(io::Level::warn, "kafka.partition.blocked",
                       {{"subscription", parts_.subscription.id},
                        {"partition", partition_},
                        {"offset", offset},
                        {"why", why}});
  }
  blocked_at_ = offset;
  block_reason_ = std::move(why);
  is_reading_ = false;
  parts_.client.pause(parts_.partition);
  changed_.notify_all();
}

void Reader::block_as_replaced(std::uint64_t offset) {
  block(offset,
        "the topic was truncated, or deleted and created again; delete this subscription and "
        "create a new one");
}

void Reader::throttle(bool is_throttled) {
  if (std::exchange(is_throttled_, is_throttled) == is_throttled || !is_reading_) return;
  if (is_throttled) {
    world_.trace.count("kafka.pauses");
    parts_.client.pause(parts_.partition);
  } else {
    parts_.client.resume(parts_.partition);
  }
}

void Reader::retry_now() {
  should_retry_ = true;
  changed_.notify_all();
}

void Reader::send_batches() {
  for (std::uint64_t i = 0; i < has_sender_.size(); ++i) {
    if (has_sender_[i] || !feed_->has_batch(PartitionId(i))) continue;
    has_sender_[i] = true;
    fibers_.start("kafka.sender", [this, i] { send_to(PartitionId(i)); });
  }
}

void Reader::send_to(PartitionId destination) {
  const Options& options = parts_.needs.options;
  const Feed::Limits limits{
      .records = world_.trace.rarely("kafka.small_batches") ? 1 : options.batch_records,
      .bytes = knob("kafka.batch_bytes", options.batch_bytes)};
  while (feed_->has_batch(destination)) {
    Feed::Batch batch = feed_->take(destination, limits);
    if (!confirm_topic()) return;
    if (!submit(destination, std::move(batch))) return;
    feed_->applied(destination);
    parts_.on_bytes_freed();
  }
  has_sender_[destination.raw()] = false;
  if (!is_reading_) changed_.notify_all();
}

// Repeats the batch until it is applied. Error: cancelled.
Result<void> Reader::submit(PartitionId destination, Feed::Batch batch) {
  const std::size_t records = batch.offsets.size();
  std::string record =
      encode_command({.body = wire::MarkTopic{.subscription = parts_.subscription.id,
                                              .partition = partition_,
                                              .mark = batch.mark,
                                              .offsets = std::move(batch.offsets)}});
  record += std::exchange(batch.commands, {});
  for (Duration pause = resend_pause_min;; pause = std::min(2 * pause, resend_pause_max)) {
    const Result<void> applied =
        parts_.needs.node.submit(destination, record, /*starts_work=*/records > 0, deadline());
    if (applied) break;
    if (pause == resend_pause_max) {
      error_ = "waiting for partition " + std::to_string(destination.raw()) +
               " of Perdure: " + applied.error().detail;
    }
    world_.trace.count("kafka.batches.retried");
    TRY_VOID(world_.fibers.sleep_until(world_.fibers.now() + pause));
  }
  error_.clear();
  world_.trace.count("kafka.records.delivered", records);
  world_.trace.event(io::Level::debug, "kafka.batch.applied",
                     {{"partition", partition_}, {"to", destination.raw()}, {"records", records}});
  return {};
}

std::optional<io::KafkaCommit> Reader::progress() const {
  if (!feed_ || has_other_topic_) return std::nullopt;
  const std::uint64_t delivered = feed_->delivered();
  // An offset of a topic that was replaced would mislead the group's next subscription.
  if (blocked_at_ && *blocked_at_ < delivered) return std::nullopt;
  return io::KafkaCommit{.partition = parts_.partition,
                         .offset = static_cast<std::int64_t>(delivered),
                         .metadata = commit_metadata(parts_.subscription.id, feed_->origin())};
}

wire::TopicPartitionStatus Reader::status() const {
  return {.partition = partition_,
          .delivered = feed_ ? std::optional(feed_->delivered()) : std::nullopt,
          .high_watermark = high_watermark_,
          .blocked_at = blocked_at_,
          .error = blocked_at_ ? block_reason_ : error_};
}

void Reader::check_invariants() const {
  IMPLIES(is_reading_, feed_.has_value());
  if (!feed_) return;
  feed_->check_invariants();
  for (std::uint64_t i = 0; i < has_sender_.size(); ++i) {
    IMPLIES(feed_->has_batch(PartitionId(i)), has_sender_[i]);
  }
}

}  // namespace perdure::kafka
