#include "net/kafka/kafka.h"

#include <pthread.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <system_error>
#include <thread>
#include <utility>

#include "net/kafka/channel.h"
#include "net/kafka/session.h"
#include "net/kafka/settings.h"

namespace perdure::net::kafka {
namespace {

constexpr std::size_t sessions_max = 1024;  // including those that are still closing
constexpr std::chrono::milliseconds exit_wait{500};
constexpr std::chrono::seconds look_up_time_max{30};

// The shard's side of a channel.
class Consumer final : public io::KafkaConsumer {
 public:
  Consumer(io::World& world, Loop& loop, const std::string& topic, std::size_t prefetch_bytes)
      : fibers_(world.fibers),
        changed_(world.fibers),
        channel_(std::make_shared<Channel>(
            Channel::Shard{.loop = loop, .changed = changed_, .trace = world.trace}, topic,
            prefetch_bytes)) {}
  ~Consumer() override { channel_->detach_shard(); }
  Consumer(const Consumer&) = delete;
  Consumer& operator=(const Consumer&) = delete;

  const std::shared_ptr<Channel>& channel() const { return channel_; }

  Result<void> wait_until_open() {
    TRY_VOID(wait_until([this] { return channel_->opened.has_value(); }, io::never));
    return *channel_->opened;
  }

  Result<std::vector<Event>> poll(std::size_t bytes_max, Instant deadline) override {
    std::vector<Event> events;
    const Result<void> waited = wait_until([&] { return take(bytes_max, events); }, deadline);
    if (!waited && waited.error().code != Code::timed_out) return std::unexpected(waited.error());
    return events;
  }

  void seek(std::int32_t partition, std::int64_t offset) override {
    const std::scoped_lock lock(channel_->mutex);
    channel_->prefetch.seek(partition, offset);
    channel_->wake_session();
  }
  void pause(std::int32_t partition) override { set_paused(partition, true); }
  void resume(std::int32_t partition) override {
    set_paused(partition, false);
    changed_.notify_all();
  }

  Result<void> commit(std::span<const io::KafkaCommit> commits, Instant deadline) override {
    if (commits.empty()) return {};
    TRY_VOID(ask({.kind = BrokerRequest::Kind::commit, .commits = {commits.begin(), commits.end()}},
                 deadline));
    return {};
  }
  Result<std::optional<io::KafkaCommit>> committed(std::int32_t partition,
                                                   Instant deadline) override {
    TRY(reply, ask({.kind = BrokerRequest::Kind::committed, .partition = partition}, deadline));
    if (auto* const found = std::get_if<io::KafkaCommit>(&reply)) return std::move(*found);
    return std::nullopt;
  }
  Result<io::KafkaWatermarks> watermarks(std::int32_t partition, Instant deadline) override {
    TRY(reply, ask({.kind = BrokerRequest::Kind::watermarks, .partition = partition}, deadline));
    return std::get<io::KafkaWatermarks>(reply);
  }

  Result<std::optional<std::int64_t>> offset_at(std::int32_t partition, WallTime time,
                                                Instant deadline) override {
    TRY(reply, ask({.kind = BrokerRequest::Kind::offset_at, .partition = partition, .time = time},
                   deadline));
    const auto offset = std::get<std::int64_t>(reply);
    return offset < 0 ? std::nullopt : std::optional(offset);
  }
  Result<io::KafkaTopic> describe(Instant deadline) override {
    TRY(reply, ask({.kind = BrokerRequest::Kind::describe}, deadline));
    return std::get<io::KafkaTopic>(std::move(reply));
  }

  void close(Instant deadline) override {
    {
      const std::scoped_lock lock(channel_->mutex);
      channel_->closing = true;
      channel_->wake_session();
    }
    std::ignore =
        wait_until([this] { return channel_->left_group; }, deadline, io::Heed::deadline_only);
  }

 private:
  // Calls `is_done` with the mutex held. Errors: timed_out, cancelled.
  Result<void> wait_until(const std::function<bool()>& is_done, Instant deadline,
                          io::Heed heed = io::Heed::cancel) {
    while (true) {
      if (const std::scoped_lock lock(channel_->mutex); is_done()) return {};
      TRY_VOID(changed_.wait(deadline, heed));
    }
  }

  // A rebalance takes effect when the engine receives it. So a seek() that answers an earlier
  // assignment cannot start a later one.
  bool take(std::size_t bytes_max, std::vector<Event>& events) {
    Prefetch& prefetch = channel_->prefetch;
    const std::uint64_t version = prefetch.version();
    events.swap(channel_->notices);
    for (const Event& event : events) {
      if (const auto* assigned = std::get_if<Assigned>(&event)) {
        for (const std::int32_t partition : assigned->partitions) prefetch.assign(partition);
      } else if (const auto* revoked = std::get_if<Revoked>(&event)) {
        for (const std::int32_t partition : revoked->partitions) prefetch.revoke(partition);
      }
    }
    prefetch.take(bytes_max, events);
    if (prefetch.version() != version) channel_->wake_session();
    return !events.empty();
  }

  void set_paused(std::int32_t partition, bool paused) {
    const std::scoped_lock lock(channel_->mutex);
    channel_->prefetch.set_paused(partition, paused);
  }

  Result<BrokerRequest::Reply> ask(BrokerRequest content, Instant deadline) {
    const Instant now = fibers_.now();
    content.deadline =
        std::chrono::steady_clock::now() + (std::min(deadline, now + look_up_time_max) - now);
    const auto request = std::make_shared<BrokerRequest>(std::move(content));
    {
      const std::scoped_lock lock(channel_->mutex);
      channel_->requests.push_back(request);
      channel_->wake_session();
    }
    const Result<void> waited = wait_until([&] { return request->reply.has_value(); }, deadline);
    const std::scoped_lock lock(channel_->mutex);
    request->abandoned = true;
    if (request->reply) return *std::move(request->reply);
    return fail(waited.error().code, "the Kafka brokers have not answered");
  }

  io::Fibers& fibers_;
  io::Event changed_;
  const std::shared_ptr<Channel> channel_;
};

// Error: failed.
Result<std::thread> start_thread(std::move_only_function<void()> body) {
  try {
    return std::thread([body = std::move(body)]() mutable {
      ::pthread_setname_np(::pthread_self(), "kafka");
      body();
    });
  } catch (const std::system_error& error) {
    return fail(Code::failed, std::string("cannot start a thread for Kafka: ") + error.what());
  }
}

}  // namespace

std::size_t prefetch_bytes_for(std::uint64_t memory_bytes) {
  constexpr std::uint64_t mebibyte = 1 << 20;
  return std::clamp(memory_bytes / 256, mebibyte, 8 * mebibyte);
}

struct Consumers::Threads {
  std::mutex mutex;
  std::condition_variable ended;
  std::size_t count = 0;
};

Consumers::Consumers(LoopOf loop_of, std::size_t prefetch_bytes)
    : loop_of_(std::move(loop_of)),
      prefetch_bytes_(prefetch_bytes),
      threads_(std::make_shared<Threads>()) {}

Consumers::~Consumers() {
  std::unique_lock lock(threads_->mutex);
  if (threads_->ended.wait_for(lock, exit_wait, [this] { return threads_->count == 0; })) return;
  // OpenSSL's exit handler would free what those threads use. This handler runs before it.
  ::on_exit(
      [](int status, void* /*argument*/) {
        std::fflush(nullptr);
        std::_Exit(status);
      },
      nullptr);
}

Result<void> Consumers::validate(const io::KafkaProperties& properties) {
  // The thread only provides a large stack: it waits for nothing.
  Result<void> result;
  TRY(thread, start_thread([&] {
        const Result<Configuration> made =
            configure(properties, ClientRole::member, prefetch_bytes_);
        if (!made) result = std::unexpected(made.error());
      }));
  thread.join();
  return result;
}

Result<std::unique_ptr<io::KafkaConsumer>> Consumers::open(io::World& world,
                                                           const io::KafkaProperties& properties,
                                                           const std::string& topic) {
  auto consumer = std::make_unique<Consumer>(world, loop_of_(world), topic, prefetch_bytes_);
  {
    const std::scoped_lock lock(threads_->mutex);
    if (threads_->count >= sessions_max) {
      return fail(Code::failed, "this node already has " + std::to_string(sessions_max) +
                                    " Kafka consumers; delete a subscription");
    }
    TRY(thread, start_thread([channel = consumer->channel(), properties, bytes = prefetch_bytes_,
                              threads = threads_] {
          run_session(*channel, properties, bytes);
          const std::scoped_lock ending(threads->mutex);
          --threads->count;
          threads->ended.notify_all();
        }));
    ++threads_->count;
    thread.detach();
  }
  TRY_VOID(consumer->wait_until_open());
  return consumer;
}

}  // namespace perdure::net::kafka
