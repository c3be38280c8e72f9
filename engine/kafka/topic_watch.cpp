#include "engine/kafka/topic_watch.h"

#include <algorithm>

namespace perdure::kafka {
namespace {

constexpr Duration describe_interval = std::chrono::seconds(5);
constexpr Duration describe_timeout = std::chrono::seconds(5);

}  // namespace

void TopicWatch::run(io::KafkaConsumer& client, const OnResponse& on_response) {
  while (true) {
    const Instant now = fibers_.now();
    Result<io::KafkaTopic> response = client.describe(now + describe_timeout);
    if (!response && response.error().code == Code::cancelled) return;
    if (response) fewest_partitions_ = std::min(fewest_partitions_, response->partitions);
    response_ = std::move(response);
    requested_at_ = now;
    on_response(response_);
    changed_.notify_all();
    if (requested_at_ < wanted_from_) continue;
    const Result<void> woken = changed_.wait(now + describe_interval);
    if (!woken && woken.error().code == Code::cancelled) return;
  }
}

Result<io::KafkaTopic> TopicWatch::recent(Duration age) {
  const Instant from = fibers_.now() - age;
  if (requested_at_ < from) {
    const bool is_idle = wanted_from_ <= requested_at_;
    wanted_from_ = std::max(wanted_from_, from);
    if (is_idle) changed_.notify_all();
  }
  while (requested_at_ < from) TRY_VOID(changed_.wait());
  return response_;
}

}  // namespace perdure::kafka
