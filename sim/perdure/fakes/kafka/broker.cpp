#include "sim/perdure/fakes/kafka/broker.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "engine/io/fibers.h"

namespace perdure::sim {
namespace {

constexpr Nanos kafka_session_timeout = 3 * second;
constexpr Nanos fetch_delay_max = 150 * millisecond;
constexpr Nanos broker_delay_max = 40 * millisecond;

}  // namespace

class Broker::Client final : public io::KafkaConsumer {
 public:
  Client(Broker& broker, io::Fibers& fibers, const std::string& group)
      : broker_(broker),
        fibers_(fibers),
        group_name_(group),
        group_(broker.groups_[group]),
        id_(++broker.members_),
        dice_(broker.universe_.dice("kafka.client", id_)) {}

  Result<std::vector<Event>> poll(std::size_t bytes_max, Instant deadline) override {
    std::vector<Event> events;
    while (events.empty() && fibers_.now() < deadline) {
      TRY_VOID(delay(fetch_delay_max));
      if (!broker_.is_up()) {
        events.emplace_back(Problem{.text = "the broker is down", .fatal = is_unlucky()});
        break;
      }
      send_heartbeat();
      follow_rebalance(events);
      for (auto& [partition, position] : assigned_) fetch(partition, position, bytes_max, events);
    }
    return events;
  }

  void seek(std::int32_t partition, std::int64_t offset) override {
    if (assigned_.contains(partition)) assigned_[partition] = {.next = offset};
  }
  void pause(std::int32_t partition) override {
    if (assigned_.contains(partition)) assigned_[partition].is_paused = true;
  }
  void resume(std::int32_t partition) override {
    if (assigned_.contains(partition)) assigned_[partition].is_paused = false;
  }

  // Real brokers refuse the commits of an expelled member. The engine must not rely on that.
  Result<void> commit(std::span<const io::KafkaCommit> commits, Instant /*deadline*/) override {
    for (const io::KafkaCommit& each : commits) broker_.on_commit_(group_name_, each);
    TRY_VOID(travel());
    if (is_unlucky()) {
      broker_.universe_.recorder.count("kafka.broker.commits_lost", 1);
      return {};
    }
    for (const io::KafkaCommit& each : commits) group_.commits[each.partition] = each;
    return travel();
  }

  Result<std::optional<io::KafkaCommit>> committed(std::int32_t partition,
                                                   Instant /*deadline*/) override {
    TRY_VOID(travel());
    const auto found = group_.commits.find(partition);
    if (found == group_.commits.end()) return std::nullopt;
    return found->second;
  }

  Result<io::KafkaWatermarks> watermarks(std::int32_t partition, Instant /*deadline*/) override {
    TRY_VOID(travel());
    const io::KafkaWatermarks watermarks = log_of(partition).watermarks;
    TRY_VOID(travel());
    return watermarks;
  }

  Result<std::optional<std::int64_t>> offset_at(std::int32_t partition, WallTime time,
                                                Instant /*deadline*/) override {
    TRY_VOID(travel());
    for (const io::KafkaRecord& record : log_of(partition).records) {
      if (record.timestamp >= time.time_since_epoch().count()) return record.offset;
    }
    return std::nullopt;
  }

  Result<io::KafkaTopic> describe(Instant /*deadline*/) override {
    TRY_VOID(travel());
    return io::KafkaTopic{.id = broker_.has_topic_id_ ? std::to_string(broker_.topic_id_) : "",
                          .partitions = static_cast<std::int32_t>(broker_.partitions_.size())};
  }

  void close(Instant /*deadline*/) override {
    if (broker_.is_up() && group_.members.erase(id_) > 0) ++group_.generation;
  }

 private:
  struct Position {
    std::optional<std::int64_t> next;  // absent until a seek
    bool is_paused = false;
    bool is_at_end = false;
  };

  const Partition& log_of(std::int32_t partition) const {
    return broker_.partitions_.at(static_cast<std::size_t>(partition));
  }
  bool is_unlucky() { return broker_.is_flaky_ && dice_.below(12) == 0; }
  Result<void> delay(Nanos longest) {
    return fibers_.sleep_until(fibers_.now() + Duration(dice_.between(millisecond, longest)));
  }
  Result<void> travel() {
    TRY_VOID(delay(broker_delay_max));
    if (!broker_.is_up() || is_unlucky()) return fail(Code::failed, "the broker did not respond");
    return {};
  }

  void send_heartbeat() {
    const bool has_joined = group_.members.insert_or_assign(id_, broker_.now()).second;
    const auto expired = std::erase_if(group_.members, [this](const auto& member) {
      return member.second + kafka_session_timeout < broker_.now();
    });
    if (has_joined || expired > 0) ++group_.generation;
  }

  // An eager member gives up all of its partitions, and a cooperative one only those that move.
  void follow_rebalance(std::vector<Event>& events) {
    if (generation_ == group_.generation) return;
    if (!hears_at_) hears_at_ = broker_.now() + dice_.below(broker_.rebalance_delay_max_ + 1);
    if (broker_.now() < *hears_at_) return;
    hears_at_.reset();
    generation_ = group_.generation;
    const auto rank =
        static_cast<std::size_t>(std::distance(group_.members.begin(), group_.members.find(id_)));
    const bool is_eager = dice_.below(2) == 0;
    Revoked revoked;
    Assigned added;
    for (std::size_t i = 0; i < broker_.partitions_.size(); ++i) {
      const auto partition = static_cast<std::int32_t>(i);
      const bool is_mine = (i + generation_) % group_.members.size() == rank;
      if ((is_eager || !is_mine) && assigned_.erase(partition) > 0) {
        revoked.partitions.push_back(partition);
      }
      if (is_mine && assigned_.try_emplace(partition).second) added.partitions.push_back(partition);
    }
    if (!revoked.partitions.empty()) events.emplace_back(std::move(revoked));
    if (!added.partitions.empty()) events.emplace_back(std::move(added));
  }

  void fetch(std::int32_t partition, Position& position, std::size_t bytes_max,
             std::vector<Event>& events) {
    if (!position.next || position.is_paused) return;
    const Partition& log = log_of(partition);
    if (*position.next < log.watermarks.low || *position.next > log.watermarks.high) {
      position.next.reset();
      events.emplace_back(OutOfRange{.partition = partition});
      return;
    }
    Records fetched{.partition = partition, .high_watermark = log.watermarks.high};
    auto record =
        std::ranges::lower_bound(log.records, *position.next, {}, &io::KafkaRecord::offset);
    std::uint64_t count = dice_.between(1, 20);
    for (std::size_t bytes = 0; record != log.records.end() && count > 0 && bytes < bytes_max;
         ++record, --count) {
      bytes += record->value.size();
      fetched.records.push_back(*record);
      position = {.next = record->offset + 1};
    }
    if (!fetched.records.empty()) events.emplace_back(std::move(fetched));
    if (record != log.records.end()) return;
    if (position.is_at_end && position.next == log.watermarks.high) return;
    position = {.next = log.watermarks.high, .is_at_end = true};
    events.emplace_back(End{.partition = partition, .offset = log.watermarks.high});
  }

  Broker& broker_;
  io::Fibers& fibers_;
  const std::string group_name_;
  Group& group_;
  const std::uint64_t id_;
  Dice dice_;
  std::uint64_t generation_ = 0;
  std::optional<Nanos> hears_at_;
  std::map<std::int32_t, Position> assigned_;
};

Broker::Broker(Universe& universe, std::int32_t partitions, OnCommit on_commit)
    : universe_(universe),
      on_commit_(std::move(on_commit)),
      partitions_(static_cast<std::size_t>(partitions)) {}

Result<void> Broker::validate(const io::KafkaProperties& properties) {
  if (properties.contains("bootstrap.servers")) return {};
  return fail(Code::invalid, "the property 'bootstrap.servers' is missing");
}

Result<std::unique_ptr<io::KafkaConsumer>> Broker::open(io::World& world,
                                                        const io::KafkaProperties& properties,
                                                        const std::string& /*topic*/) {
  TRY_VOID(validate(properties));
  return std::make_unique<Client>(*this, world.fibers, properties.at("group.id"));
}

std::int64_t Broker::committed(const std::string& group, std::int32_t partition) {
  const auto& commits = groups_[group].commits;
  const auto found = commits.find(partition);
  return found == commits.end() ? -1 : found->second.offset;
}

void Broker::append(std::int32_t partition, io::KafkaRecord record) {
  Partition& log = partitions_.at(static_cast<std::size_t>(partition));
  record.offset = log.watermarks.high++;
  record.timestamp = static_cast<std::int64_t>(now() / millisecond);
  log.records.push_back(std::move(record));
}

void Broker::append_gap(std::int32_t partition) {
  ++partitions_.at(static_cast<std::size_t>(partition)).watermarks.high;
}

void Broker::delete_records(std::int32_t partition) {
  Partition& log = partitions_.at(static_cast<std::size_t>(partition));
  log.records.clear();
  log.watermarks.low = log.watermarks.high;
}

void Broker::add_partition() {
  partitions_.emplace_back();
  for (auto& [name, group] : groups_) ++group.generation;
}

void Broker::delete_topic() {
  ++topic_id_;
  std::ranges::fill(partitions_, Partition());
  for (auto& [name, group] : groups_) group.commits.clear();
}

void Broker::restart(Duration outage) {
  universe_.recorder.count("kafka.broker.restarts", 1);
  down_until_ = now() + nanos(outage);
  for (auto& [name, group] : groups_) group.members.clear();
}

void Broker::rebalance(Duration longest_delay) {
  universe_.recorder.count("kafka.broker.rebalances", 1);
  rebalance_delay_max_ = nanos(longest_delay);
  for (auto& [name, group] : groups_) ++group.generation;
}

}  // namespace perdure::sim
