#include "net/kafka/channel.h"

#include <utility>

namespace perdure::net::kafka {
namespace {

// Log lines and problems beyond these numbers are dropped until the shard has taken the others.
constexpr std::size_t log_lines_max = 256;
constexpr std::size_t notices_max = 64;

}  // namespace

void Channel::log(io::Level level, std::string text) {
  const std::scoped_lock lock(mutex);
  if (log_lines_.size() >= log_lines_max) return;
  log_lines_.push_back({.level = level, .text = std::move(text)});
  wake_shard();
}

void Channel::report(io::KafkaConsumer::Problem problem) {
  const std::scoped_lock lock(mutex);
  if (notices.size() >= notices_max && !problem.fatal) return;
  notices.emplace_back(std::move(problem));
  wake_shard();
}

void Channel::announce(io::KafkaConsumer::Event rebalance) {
  const std::scoped_lock lock(mutex);
  notices.push_back(std::move(rebalance));
  wake_shard();
}

void Channel::answer(BrokerRequest& request, Result<BrokerRequest::Reply> reply) {
  const std::scoped_lock lock(mutex);
  request.reply = std::move(reply);
  wake_shard();
}

void Channel::detach_shard() {
  const std::scoped_lock lock(mutex);
  shard_.reset();
  closing = true;
  wake_session();
}

void Channel::wake_shard() {
  if (!shard_ || std::exchange(shard_is_woken_, true)) return;
  shard_->loop.post([self = shared_from_this()] { self->run_on_shard(); });
}

void Channel::wake_session() {
  session_has_work = true;
  session_wakes.notify_one();
}

void Channel::run_on_shard() {
  std::vector<LogLine> lines;
  {
    const std::scoped_lock lock(mutex);
    shard_is_woken_ = false;
    lines.swap(log_lines_);
  }
  if (!shard_) return;  // Only this thread changes it.
  for (const LogLine& line : lines) {
    shard_->trace.event(line.level, "kafka.client.logged", {{"topic", topic}, {"text", line.text}});
  }
  shard_->changed.notify_all();
}

}  // namespace perdure::net::kafka
