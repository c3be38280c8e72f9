#include "engine/membership/pulse.h"

#include <algorithm>
#include <utility>

#include "engine/base/knob.h"
#include "engine/io/clock.h"
#include "engine/io/peers.h"
#include "engine/io/trace.h"
#include "engine/wire/features.h"

namespace perdure::membership {
namespace {

// A shard that opened after the last change has not heard of it.
constexpr Duration tell_again = std::chrono::seconds(1);

// For each Rpc::large_message_bytes. That is 8 MB/s, which the log's timeouts also allow for.
constexpr Duration grace_step = std::chrono::milliseconds(250);
constexpr std::uint64_t grace_steps_max = 16;

struct LargeMessage {
  std::uint64_t bytes = 0;
  static constexpr auto fields = wire::list(wire::field(1, "bytes", &LargeMessage::bytes));
};

struct UsableWords {
  std::vector<NodeId> alive;
  std::vector<NodeId> awaited;
  std::vector<NodeId> silent;
  std::vector<NodeId> disk_full, disk_critical;
  bool is_log_short_of_space = false;
  static constexpr auto fields =
      wire::list(wire::field(1, "alive", &UsableWords::alive),
                 wire::field(2, "awaited", &UsableWords::awaited),
                 wire::field(3, "silent", &UsableWords::silent),
                 wire::field(4, "disk_full", &UsableWords::disk_full),
                 wire::field(5, "disk_critical", &UsableWords::disk_critical),
                 wire::field(6, "is_log_short_of_space", &UsableWords::is_log_short_of_space));
};

}  // namespace

Pulse::Pulse(io::World& world, rpc::Rpc& rpc, NodeLife life, Options options,
             std::function<void()> changed)
    : world_(world),
      rpc_(rpc),
      options_(options),
      changed_(std::move(changed)),
      detector_(options.detector, world.peers.self().node, life),
      watching_(rpc.watch([this](const io::Link& link) {
        if (link.peer.shard != 0) return;
        if (link.now == io::Link::Now::down) return detector_.lost(link.peer.node);
        detector_.found(link.peer.node);
      })),
      work_(world.fibers),
      group_(world.fibers) {
  rpc_.hear(rpc::Verb::gossip, [this](const io::Origin& from, std::string_view bytes) {
    const Result<Gossip> gossip = wire::decode<Gossip>(bytes);
    if (!gossip || gossip->from != from.shard.node) {
      return world_.trace.count("pulse.gossip_malformed");
    }
    detector_.hear(*gossip);
    report_grace();
    if (detector_.is_superseded()) changed_();
  });
  rpc_.watch_large([this](std::size_t bytes) { expect_delay(bytes); });
  rpc_.hear(rpc::Verb::large_message, [this](const io::Origin& from, std::string_view bytes) {
    const Result<LargeMessage> message = wire::decode<LargeMessage>(bytes);
    if (from.connection == 0 && message) expect_delay(message->bytes);
  });
}

Pulse::~Pulse() {
  rpc_.watch_large(nullptr);
  rpc_.unwatch(watching_);
}

void Pulse::start() {
  look();
  group_.start("pulse", [this] { run(); });
}

void Pulse::stop() { group_.stop(); }

void Pulse::watch(const Nodes& nodes) {
  const NodeId self = world_.peers.self().node;
  std::vector<NodeId> all;
  others_.clear();
  for (const NodeEntry& node : nodes.nodes) {
    if (node.state == NodeState::gone) continue;
    all.push_back(node.id);
    if (node.id != self) others_.emplace(node.id, node.life);
  }
  detector_.watch(all);
  may_abridge_ = nodes.features >= wire::abridged_gossip;
  work_.notify_all();
}

void Pulse::leave() {
  detector_.leave();
  send();
  look();
}

void Pulse::exclude(std::set<NodeId> nodes, bool are_silent) {
  excluded_are_silent_ = are_silent;
  if (nodes == excluded_) return;
  excluded_ = std::move(nodes);
  look();
}

void Pulse::run() {
  Instant last = world_.clock.steady();
  while (true) {
    if (others_.empty()) {
      if (!work_.wait()) return;
      last = world_.clock.steady();
    }
    if (!world_.fibers.sleep_until(last + options_.tick)) return;
    const Duration passed = world_.clock.steady() - last;
    const auto intervals = std::max<Duration::rep>(1, passed / options_.tick);
    last += intervals * options_.tick;
    detector_.tick(static_cast<std::uint32_t>(std::min<Duration::rep>(intervals, UINT32_MAX)));
    send();
    look();
    report_grace();
  }
}

// The gossip goes to every node, and ahead of the message. A relay would pass it on too late.
void Pulse::expect_delay(std::size_t message_bytes) {
  if (others_.empty()) return;
  const std::size_t step_bytes =
      knob("rpc.large_message_bytes", rpc::Rpc::large_message_bytes, 4096);
  const std::uint64_t steps = std::min<std::uint64_t>(message_bytes / step_bytes, grace_steps_max);
  const auto ticks =
      static_cast<std::uint32_t>(static_cast<int>(steps) * grace_step / options_.tick);
  if (!detector_.ask_for_grace(ticks)) return;
  const std::string gossip = wire::encode(detector_.gossip());
  for (const auto& [node, life] : others_) {
    (void)rpc_.tell({.node = node, .shard = 0}, rpc::Verb::gossip, gossip);
  }
  report_grace();
}

void Pulse::report_grace() {
  const std::uint32_t ticks = detector_.grace();
  if (std::exchange(reported_grace_, ticks) != ticks && on_grace_) on_grace_(ticks * options_.tick);
}

// What does not leave is lost, as gossip may be.
void Pulse::send() {
  const std::string words =
      wire::encode(may_abridge_ ? detector_.abridged_gossip() : detector_.gossip());
  for (const NodeId node : detector_.take_gossip_targets()) {
    const NodeLife life = others_.at(node);
    const io::ShardAddress to = {.node = node, .shard = 0};
    (void)rpc_.tell(to, rpc::Verb::gossip, words);
    if (detector_.health(node) != Health::dead) continue;
    const Gossip known{.from = world_.peers.self().node, .heard = {{.node = node, .life = life}}};
    (void)rpc_.tell(to, rpc::Verb::gossip, wire::encode(known));
  }
}

void Pulse::look() {
  for (const HealthChange& change : detector_.take_changes()) {
    world_.trace.event(io::Level::info, "node.health",
                       {{"node", change.node.raw()},
                        {"was", name_of(change.before)},
                        {"is", name_of(change.after)}});
  }
  Opinion now = opinion();
  const bool news = now != told_;
  if (!news && world_.clock.steady() < told_at_ + tell_again) return;
  told_ = std::move(now);
  rpc_.set_silent(told_.silent);
  rpc_.set_alive(told_.alive);
  tell_shards();
  if (news) changed_();
}

void Pulse::tell_shards() {
  told_at_ = world_.clock.steady();
  const std::string words = wire::encode(UsableWords{
      .alive = std::vector(told_.alive.begin(), told_.alive.end()),
      .awaited = std::vector(told_.awaited.begin(), told_.awaited.end()),
      .silent = std::vector(told_.silent.begin(), told_.silent.end()),
      .disk_full = std::vector(told_.disk_full.begin(), told_.disk_full.end()),
      .disk_critical = std::vector(told_.disk_critical.begin(), told_.disk_critical.end()),
      .is_log_short_of_space = told_.is_log_short_of_space});
  for (std::uint32_t shard = 1; shard < world_.peers.shards(); ++shard) {
    (void)rpc_.tell({.node = NodeId(0), .shard = shard}, rpc::Verb::usable, words);
  }
}

Opinion Pulse::opinion() const {
  Opinion opinion;
  const NodeId self = world_.peers.self().node;
  const auto add_if_usable = [&](NodeId node) {
    if (!detector_.is_usable(node) || is_excluded(node)) return;
    opinion.alive.insert(node);
    if (detector_.disk_of(node).value_or(DiskReport()).spare_after_trim_kib)
      opinion.is_log_short_of_space = true;
  };
  add_if_usable(self);
  for (const auto& [node, life] : others_) {
    add_if_usable(node);
    if (detector_.health(node) == Health::unknown) opinion.awaited.insert(node);
    if (detector_.is_silent(node) || (excluded_are_silent_ && is_excluded(node)))
      opinion.silent.insert(node);
    const DiskLevel disk = detector_.disk_of(node).value_or(DiskReport()).level;
    if (disk < DiskLevel::full || !opinion.alive.contains(node)) continue;
    opinion.disk_full.insert(node);
    if (disk >= DiskLevel::critical) opinion.disk_critical.insert(node);
  }
  return opinion;
}

void hear_usable(rpc::Rpc& rpc, Usable& usable, std::function<void()> changed) {
  rpc.hear(rpc::Verb::usable, [&rpc, &usable, changed = std::move(changed)](
                                  const io::Origin& from, std::string_view bytes) {
    const Result<UsableWords> words = wire::decode<UsableWords>(bytes);
    if (from.connection != 0 || !words) return;  // of this process only
    Opinion opinion{.alive = {words->alive.begin(), words->alive.end()},
                    .awaited = {words->awaited.begin(), words->awaited.end()},
                    .silent = {words->silent.begin(), words->silent.end()},
                    .disk_full = {words->disk_full.begin(), words->disk_full.end()},
                    .disk_critical = {words->disk_critical.begin(), words->disk_critical.end()},
                    .is_log_short_of_space = words->is_log_short_of_space};
    rpc.set_silent(opinion.silent);
    rpc.set_alive(opinion.alive);
    if (usable.tell(std::move(opinion))) changed();
  });
}

void report_large_messages(rpc::Rpc& rpc) {
  rpc.watch_large([&rpc](std::size_t bytes) {
    (void)rpc.tell({.node = NodeId(0), .shard = 0}, rpc::Verb::large_message,
                   wire::encode(LargeMessage{.bytes = bytes}));
  });
}

}  // namespace perdure::membership
