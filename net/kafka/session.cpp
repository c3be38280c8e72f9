#include "net/kafka/session.h"

#include <chrono>
#include <utility>

#include "net/kafka/fetcher.h"
#include "net/kafka/member.h"
#include "net/kafka/settings.h"

namespace perdure::net::kafka {
namespace {

// An idle member must poll to stay in its group.
constexpr std::chrono::seconds idle_poll_interval{1};

Result<void> start_clients(Member& member, Fetcher& fetcher, const io::KafkaProperties& properties,
                           std::size_t prefetch_bytes) {
  TRY(of_fetcher, configure(properties, ClientRole::fetcher, prefetch_bytes));
  TRY(of_member, configure(properties, ClientRole::member, prefetch_bytes));
  TRY_VOID(fetcher.start(std::move(of_fetcher)));
  return member.join(std::move(of_member));
}

void work_until_closing(Channel& channel, Member& member, Fetcher& fetcher) {
  while (true) {
    member.serve();
    const bool has_more = fetcher.serve();
    std::unique_lock lock(channel.mutex);
    channel.session_wakes.wait_for(lock, idle_poll_interval,
                                   [&] { return has_more || channel.session_has_work; });
    if (channel.closing) return;
    channel.session_has_work = false;
    auto requests = std::exchange(channel.requests, {});
    lock.unlock();
    for (auto& request : requests) member.send(std::move(request));
  }
}

}  // namespace

void run_session(Channel& channel, const io::KafkaProperties& properties,
                 std::size_t prefetch_bytes) {
  const Redactor redact(properties);
  Member member(channel, redact);
  Fetcher fetcher(channel, redact);
  const Result<void> started = start_clients(member, fetcher, properties, prefetch_bytes);
  {
    const std::scoped_lock lock(channel.mutex);
    channel.opened = started;
    channel.wake_shard();
  }
  if (!started) return;
  work_until_closing(channel, member, fetcher);
  member.leave();
  const std::scoped_lock lock(channel.mutex);
  channel.left_group = true;
  channel.wake_shard();
}

}  // namespace perdure::net::kafka
