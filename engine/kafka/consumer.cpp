#include "engine/kafka/consumer.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "engine/base/knob.h"
#include "engine/base/match.h"
#include "engine/io/peers.h"
#include "engine/io/trace.h"

namespace perdure::kafka {
namespace {

constexpr Duration poll_interval = std::chrono::seconds(1);
constexpr Duration commit_interval = std::chrono::seconds(1);
// The previous owner of a partition may overwrite its offset with a late, lower one.
constexpr std::uint64_t commits_between_repeats = 30;
constexpr Duration commit_timeout = std::chrono::seconds(10);
constexpr Duration leave_timeout = std::chrono::seconds(1);
constexpr Duration reopen_pause = std::chrono::seconds(5);
constexpr Duration error_shown_for = std::chrono::seconds(30);
constexpr std::size_t poll_bytes_max = 256u << 10;  // bounds one turn of the shard

}  // namespace

Consumer::Consumer(const Needs& needs, wire::Subscription subscription,
                   io::KafkaProperties properties)
    : needs_(needs),
      world_(needs.world),
      subscription_(std::move(subscription)),
      properties_(std::move(properties)),
      topic_(world_.fibers),
      polling_(world_.fibers) {}

void Consumer::start() {
  polling_.start("kafka.consumer", [this] { run(); }, io::Stack::large);
}

void Consumer::stop() {
  polling_.stop();
  close();
}

void Consumer::schema_changed(const wire::Subscription& subscription) {
  subscription_.skips = subscription.skips;
  for (const auto& [partition, reader] : readers_) reader->retry_now();
}

void Consumer::run() {
  while (true) {
    const Result<void> polled = poll();
    if (polling_.cancelled()) return;
    report(polled.error().detail);
    close();
    if (!world_.fibers.sleep_until(world_.fibers.now() + reopen_pause)) return;
  }
}

// Returns only with an error.
Result<void> Consumer::poll() {
  TRY(client, needs_.kafka.open(world_, properties_, subscription_.topic));
  client_ = std::move(client);
  committing_ = std::make_unique<io::Group>(world_.fibers);
  committing_->start("kafka.committer", [this] {
    for (std::uint64_t round = 1; world_.fibers.sleep_until(world_.fibers.now() + commit_interval);
         ++round) {
      if (round % commits_between_repeats == 0) committed_.clear();
      commit(commit_timeout);
    }
  });
  committing_->start("kafka.topic", [this] {
    topic_.run(*client_, [this](const Result<io::KafkaTopic>& topic) { topic_described(topic); });
  });
  const std::size_t bytes_max =
      std::min(knob("kafka.poll_bytes_max", poll_bytes_max), needs_.options.buffer_bytes);
  while (!polling_.cancelled()) {
    TRY(events, client_->poll(bytes_max, world_.fibers.now() + poll_interval));
    // Nothing parks in this loop. A reader could otherwise seek, and take the remaining records for
    // those that follow its new position.
    for (io::KafkaConsumer::Event& event : events) TRY_VOID(handle(event));
    regulate();
    join_revoked();
    world_.fibers.yield();
  }
  return fail(Code::cancelled, "the consumer is stopping");
}

Result<void> Consumer::handle(io::KafkaConsumer::Event& event) {
  using Client = io::KafkaConsumer;
  const auto* const problem = std::get_if<Client::Problem>(&event);
  if (problem != nullptr && problem->fatal) return fail(Code::failed, problem->text);
  match(
      event,
      [&](const Client::Assigned& assigned) {
        for (const std::int32_t partition : assigned.partitions) assign(partition);
      },
      [&](const Client::Revoked& revoked) {
        for (const std::int32_t partition : revoked.partitions) revoke(partition);
      },
      [&](const Client::Records&) {
        auto& records = std::get<Client::Records>(event);
        if (Reader* reader = reader_of(records.partition)) reader->receive(std::move(records));
      },
      [&](const Client::End& end) {
        if (Reader* reader = reader_of(end.partition)) reader->reached_end(end.offset);
      },
      [&](const Client::OutOfRange& lost) {
        if (Reader* reader = reader_of(lost.partition)) reader->out_of_range();
      },
      [&](const Client::Problem& passing) { report(passing.text); });
  return {};
}

void Consumer::topic_described(const Result<io::KafkaTopic>& topic) {
  constexpr std::string_view undescribed = "cannot look up the topic: ";
  if (topic) {
    was_described_ = true;
    if (error_.starts_with(undescribed)) error_.clear();
    for (const auto& [partition, reader] : readers_) reader->topic_described(*topic);
    return;
  }
  // An error of the client says more. Brokers that never describe a topic may still deliver it.
  const bool has_better_error = !status().error.empty() && !error_.starts_with(undescribed);
  if (has_better_error || (!was_described_ && !readers_.empty())) return;
  report(std::string(undescribed) + topic.error().detail);
}

Reader* Consumer::reader_of(std::int32_t partition) {
  const auto found = readers_.find(partition);
  return found == readers_.end() ? nullptr : found->second.get();
}

void Consumer::assign(std::int32_t partition) {
  revoke(partition);
  const Result<Reset> reset = reset_of(properties_);
  auto reader = std::make_unique<Reader>(Reader::Parts{.needs = needs_,
                                                       .subscription = subscription_,
                                                       .client = *client_,
                                                       .partition = partition,
                                                       .reset = reset.value_or(Reset::error),
                                                       .on_bytes_freed = [this] { regulate(); },
                                                       .topic = &topic_});
  (readers_[partition] = std::move(reader))->start();
  error_.clear();
  world_.trace.event(io::Level::info, "kafka.partition.assigned",
                     {{"subscription", subscription_.id}, {"partition", partition}});
}

// Batches in flight are abandoned. The next consumer finds out from the marks what became of them.
void Consumer::revoke(std::int32_t partition) {
  Reader* const reader = reader_of(partition);
  if (reader == nullptr) return;
  reader->cancel();
  revoked_.push_back(std::move(readers_.extract(partition).mapped()));
  committed_.erase(partition);
  world_.trace.event(io::Level::info, "kafka.partition.revoked",
                     {{"subscription", subscription_.id}, {"partition", partition}});
}

void Consumer::join_revoked() {
  for (const std::unique_ptr<Reader>& reader : revoked_) reader->stop();
  revoked_.clear();
}

// The buffer exceeds its limit by one poll at most. One partition may fill half of it.
void Consumer::regulate() {
  const std::size_t limit =
      world_.trace.rarely("kafka.small_buffer") ? 1 : needs_.options.buffer_bytes;
  std::size_t total = 0;
  for (const auto& [partition, reader] : readers_) total += reader->bytes();
  for (const auto& [partition, reader] : readers_) {
    reader->throttle(total >= limit || reader->bytes() > limit / 2);
  }
}

void Consumer::commit(Duration timeout) {
  std::vector<io::KafkaCommit> commits;
  for (const auto& [partition, reader] : readers_) {
    std::optional<io::KafkaCommit> progress = reader->progress();
    const auto last = committed_.find(partition);
    if (!progress || (last != committed_.end() && last->second == progress->offset)) continue;
    commits.push_back(std::move(*progress));
  }
  if (commits.empty()) return;
  if (const Result<void> done = client_->commit(commits, world_.fibers.now() + timeout); !done) {
    if (done.error().code != Code::cancelled) world_.trace.count("kafka.commits.failed");
    return;
  }
  for (const io::KafkaCommit& each : commits) committed_[each.partition] = each.offset;
}

void Consumer::close() {
  if (!client_) return;
  committing_->stop();
  join_revoked();
  for (const auto& [partition, reader] : readers_) reader->stop();
  commit(leave_timeout);
  readers_.clear();
  committed_.clear();
  client_->close(world_.fibers.now() + leave_timeout);
  client_.reset();
}

void Consumer::report(const std::string& error) {
  world_.trace.count("kafka.errors");
  if (error != error_) {
    world_.trace.event(io::Level::warn, "kafka.consumer.failed",
                       {{"subscription", subscription_.id}, {"why", error}});
  }
  error_ = error;
  error_at_ = world_.fibers.now();
}

wire::ConsumerStatus Consumer::status() const {
  wire::ConsumerStatus status{.subscription = subscription_.id, .node = world_.peers.self().node};
  // Without partitions, nothing shows that the cause has passed.
  if (readers_.empty() || world_.fibers.now() < error_at_ + error_shown_for) status.error = error_;
  for (const auto& [partition, reader] : readers_) status.partitions.push_back(reader->status());
  return status;
}

void Consumer::check_invariants() const {
  for (const auto& [partition, reader] : readers_) reader->check_invariants();
}

}  // namespace perdure::kafka
