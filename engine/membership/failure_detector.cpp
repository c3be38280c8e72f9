#include "engine/membership/failure_detector.h"

#include <algorithm>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/probe.h"

namespace perdure::membership {
namespace {

constexpr std::size_t relays = 3;
constexpr std::uint32_t relayed_age_max = 2;  // ticks: one at the relay, and one at the receiver
constexpr std::uint32_t stall_ticks = 3;
constexpr std::uint32_t whole_gossip_every = 32;  // ticks
constexpr std::uint64_t abridged_ages = 8, abridged_lives = std::uint64_t{1} << 32;

std::uint32_t add(std::uint32_t age, std::uint32_t intervals) {
  return intervals > UINT32_MAX - age ? UINT32_MAX : age + intervals;
}

// The other fields of a report change all the time, and may arrive a few seconds late.
bool is_short_of_space(const DiskReport& disk) {
  return disk.level != DiskLevel::ok || disk.spare_after_trim_kib;
}

bool can_abridge(const HeardOf& heard) {
  return heard.age < abridged_ages && heard.life.raw() < abridged_lives && !heard.leaving &&
         !heard.report && heard.grace == 0 && !(heard.disk && is_short_of_space(*heard.disk));
}

}  // namespace

std::vector<HeardOf> entries_of(const Gossip& gossip) {
  std::vector<HeardOf> entries = gossip.heard;
  entries.reserve(entries.size() + gossip.abridged.size());
  std::uint64_t node = 0;
  for (auto at = gossip.abridged.begin(); at != gossip.abridged.end(); ++at) {
    const std::uint64_t packed = *at / 2;
    if (*at % 2 == 1) {
      if (++at == gossip.abridged.end()) break;
      node += *at;
    }
    entries.push_back({.node = NodeId(++node),
                       .life = NodeLife(packed / abridged_ages),
                       .age = static_cast<std::uint32_t>(packed % abridged_ages)});
  }
  return entries;
}

std::string_view name_of(Health health) {
  switch (health) {
    case Health::unknown: return "unknown";
    case Health::alive: return "alive";
    case Health::suspect: return "suspect";
    case Health::dead: return "dead";
  }
  return "?";
}

FailureDetector::FailureDetector(DetectorOptions options, NodeId self, NodeLife life)
    : options_(options), self_(self), life_(life), listening_(options.listen_first) {}

void FailureDetector::watch(const std::vector<NodeId>& nodes) {
  std::erase_if(peers_, [&](const auto& peer) {
    return std::ranges::find(nodes, peer.first) == nodes.end();
  });
  for (const NodeId node : nodes) {
    if (node != self_) peers_.try_emplace(node);
  }
}

void FailureDetector::tick(std::uint32_t intervals) {
  // Whoever stood still that long has its mail to read first.
  if (intervals > options_.suspect_after) listening_ = options_.listen_first;
  silence_ = add(silence_, intervals);
  own_grace_left_ -= std::min(own_grace_left_, intervals);
  if (own_grace_left_ == 0) own_grace_ = 0;
  ++ticks_;
  if (whole_gossip_left_ > 0) --whole_gossip_left_;
  for (auto& [node, peer] : peers_) {
    peer.age = add(peer.age, intervals);
    if (peer.lost_for) peer.lost_for = add(*peer.lost_for, intervals);
  }
  if (listening_ > 0) {
    --listening_;
    return;
  }
  // After a shorter stall, too, gossip may be waiting unread. A node that is always late must
  // still detect failures, so it skips only every second tick.
  skipped_judging_ = intervals >= stall_ticks && !skipped_judging_;
  if (skipped_judging_) return;
  const std::uint32_t extra = grace();
  for (auto& [node, peer] : peers_) judge(node, peer, intervals, extra);
}

void FailureDetector::judge(NodeId node, Peer& peer, std::uint32_t intervals, std::uint32_t extra) {
  const bool lost = peer.lost_for && *peer.lost_for >= options_.lost_after;
  // Grace keeps a node alive, but brings none back.
  if (peer.health == Health::alive && !lost && peer.age <= add(options_.suspect_after, extra)) {
    PROBE_IF(peer.age > options_.suspect_after, "gossip.late_within_grace");
    return;
  }
  const bool silent = lost || peer.age > options_.suspect_after;
  peer.steady = !silent && peer.heard ? add(peer.steady, intervals) : 0;
  switch (peer.health) {
    case Health::unknown:
      if (peer.heard && !silent) return become(node, peer, Health::alive);
      if (peer.age > options_.dead_after) become(node, peer, Health::dead);
      return;
    case Health::alive:
      if (peer.age > options_.dead_after) return become(node, peer, Health::dead);
      return become(node, peer, Health::suspect);
    case Health::suspect:
      if (peer.age > options_.dead_after) return become(node, peer, Health::dead);
      if (peer.steady >= options_.steady_after) become(node, peer, Health::alive);
      return;
    case Health::dead:
      if (peer.steady >= options_.steady_after) become(node, peer, Health::alive);
      return;
  }
}

void FailureDetector::become(NodeId node, Peer& peer, Health health) {
  const bool is_lost = peer.lost_for && *peer.lost_for >= options_.lost_after;
  const bool has_failed = peer.health == Health::suspect || peer.health == Health::dead;
  CHECK(health != peer.health);
  IMPLIES(health == Health::alive, peer.heard && !is_lost && peer.age <= options_.suspect_after);
  IMPLIES(health == Health::alive && has_failed, peer.steady >= options_.steady_after);
  IMPLIES(health == Health::suspect, is_lost || peer.age > add(options_.suspect_after, grace()));
  IMPLIES(health == Health::dead, peer.age > options_.dead_after);
  changes_.push_back({.node = node, .before = peer.health, .after = health});
  peer.health = health;
}

void FailureDetector::hear(const Gossip& gossip) {
  const std::vector<HeardOf> entries = entries_of(gossip);
  // From strangers, too: an old copy of a disk does not know those who came later.
  superseded_ = superseded_ || std::ranges::any_of(entries, [this](const HeardOf& heard) {
                  return heard.node == self_ && heard.life > life_;
                });
  const auto from = peers_.find(gossip.from);
  if (from == peers_.end()) return;  // a stranger, or one that was removed
  silence_ = 0;
  const auto about_us = std::ranges::find(entries, self_, &HeardOf::node);
  from->second.misses_us |= about_us == entries.end() || about_us->age > relayed_age_max;
  for (const HeardOf& heard : entries) {
    const auto found = peers_.find(heard.node);
    if (found == peers_.end()) continue;  // or ourselves
    Peer& peer = found->second;
    if (heard.life < peer.life) continue;  // of an earlier life
    const bool newer = heard.life > peer.life;
    if (heard.age == peer.age) peer.grace = std::max(peer.grace, heard.grace);  // between ticks
    if (!newer && peer.heard && heard.age >= peer.age) continue;                // we know better
    CHECK(heard.life >= peer.life);
    const bool has_disk_news = heard.disk && (!peer.disk || is_short_of_space(*peer.disk) !=
                                                                is_short_of_space(*heard.disk));
    if (newer || has_disk_news) whole_gossip_left_ = options_.steady_after;
    peer.life = heard.life;
    peer.age = newer ? heard.age : std::min(peer.age, heard.age);
    peer.leaving = heard.leaving || (peer.leaving && !newer);
    peer.heard = true;
    if (heard.disk || newer) peer.disk = heard.disk;
    peer.report = heard.report;
    peer.grace = heard.grace;
    if (peer.lost_for && heard.age < *peer.lost_for) peer.lost_for.reset();  // it lives on
  }
}

void FailureDetector::lost(NodeId node) {
  const auto peer = peers_.find(node);
  if (peer != peers_.end() && !peer->second.lost_for) peer->second.lost_for = 0;
}

void FailureDetector::found(NodeId node) {
  const auto peer = peers_.find(node);
  if (peer != peers_.end()) peer->second.lost_for.reset();
}

// A lonely node says of the others what it knows, and nothing of itself.
Gossip FailureDetector::gossip() const {
  Gossip gossip{.from = self_};
  if (!is_lonely()) {
    gossip.heard.push_back({.node = self_,
                            .life = life_,
                            .age = 0,
                            .leaving = leaving_,
                            .disk = disk_,
                            .report = report_,
                            .grace = own_grace_});
  }
  for (const auto& [node, peer] : peers_) {
    if (!peer.heard) continue;
    gossip.heard.push_back({.node = node,
                            .life = peer.life,
                            .age = peer.age,
                            .leaving = peer.leaving,
                            .disk = peer.disk,
                            .report = peer.report,
                            .grace = peer.grace});
  }
  return gossip;
}

Gossip FailureDetector::abridged_gossip() const {
  Gossip whole = gossip();
  if (whole_gossip_left_ > 0 || ticks_ % whole_gossip_every == 0) return whole;
  Gossip brief{.from = self_, .heard = {}};
  std::uint64_t previous = 0;
  for (HeardOf& heard : whole.heard) {
    if (heard.node == self_ || !can_abridge(heard)) {
      brief.heard.push_back(std::move(heard));
      continue;
    }
    CHECK(heard.node.raw() > previous);
    const std::uint64_t skipped = heard.node.raw() - std::exchange(previous, heard.node.raw()) - 1;
    const std::uint64_t packed = heard.life.raw() * abridged_ages + heard.age;
    brief.abridged.push_back(packed * 2 + (skipped > 0 ? 1 : 0));
    if (skipped > 0) brief.abridged.push_back(skipped);
  }
  return brief;
}

std::vector<NodeId> FailureDetector::take_gossip_targets() {
  const auto is_live_and_before_us = [this](const auto& peer) {
    return peer.first < self_ && peer.second.health == Health::alive;
  };
  const bool is_relay = std::cmp_less(std::ranges::count_if(peers_, is_live_and_before_us), relays);
  std::vector<NodeId> targets;
  std::size_t live = 0;
  for (auto& [node, peer] : peers_) {
    const bool to_relay = peer.health == Health::alive && live++ < relays;
    const bool stale = !peer.heard || peer.age > relayed_age_max;
    if (is_relay || to_relay || stale || peer.misses_us || leaving_) targets.push_back(node);
    peer.misses_us = false;
  }
  return targets;
}

std::vector<HealthChange> FailureDetector::take_changes() { return std::exchange(changes_, {}); }

Health FailureDetector::health(NodeId node) const {
  if (node == self_) return is_lonely() ? Health::suspect : Health::alive;
  const auto found = peers_.find(node);
  return found == peers_.end() ? Health::unknown : found->second.health;
}

bool FailureDetector::is_usable(NodeId node) const {
  if (health(node) != Health::alive) return false;
  if (node == self_) return !leaving_;
  return !peers_.at(node).leaving;
}

bool FailureDetector::has_announced_stop(NodeId node) const {
  if (node == self_) return leaving_;
  const auto found = peers_.find(node);
  return found != peers_.end() && found->second.leaving;
}

bool FailureDetector::is_silent(NodeId node) const {
  const auto found = peers_.find(node);
  if (found == peers_.end() || is_lonely()) return false;
  const Peer& peer = found->second;
  return (peer.health == Health::suspect || peer.health == Health::dead) && peer.steady == 0;
}

bool FailureDetector::is_lonely() const {
  return !peers_.empty() && silence_ > add(options_.dead_after, grace());
}

bool FailureDetector::ask_for_grace(std::uint32_t ticks) {
  if (ticks < own_grace_) return false;
  own_grace_left_ = add(ticks, ticks);
  return std::exchange(own_grace_, ticks) < ticks;
}

// A node that failed while it asked for grace never takes that back.
std::uint32_t FailureDetector::grace() const {
  std::uint32_t most = own_grace_;
  for (const auto& [node, peer] : peers_) {
    if (peer.age <= add(options_.suspect_after, peer.grace)) most = std::max(most, peer.grace);
  }
  return most;
}

std::optional<DiskReport> FailureDetector::disk_of(NodeId node) const {
  if (node == self_) return disk_;
  const auto found = peers_.find(node);
  return found == peers_.end() ? std::nullopt : found->second.disk;
}

void FailureDetector::set_report(const HealthReport& report) {
  report_ = report == HealthReport() ? std::nullopt : std::optional(report);
}

HealthReport FailureDetector::report_of(NodeId node) const {
  if (node == self_) return report_.value_or(HealthReport());
  const auto found = peers_.find(node);
  return found == peers_.end() ? HealthReport() : found->second.report.value_or(HealthReport());
}

}  // namespace perdure::membership
