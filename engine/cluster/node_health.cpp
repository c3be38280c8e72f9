#include "engine/cluster/node_health.h"

#include <algorithm>
#include <functional>
#include <tuple>

#include "engine/base/check.h"
#include "engine/base/probe.h"
#include "engine/wire/time_text.h"

namespace perdure::cluster {
namespace {

using membership::HealthReport;
using membership::NodeEntry;
using membership::NodeRole;
using membership::NodeState;

// Whether the live nodes without `absent` can change the metadata and write to the logs.
bool others_suffice(const HealthFacts& facts, const std::set<NodeId>& absent) {
  std::size_t voters = 0, present_voters = 0;
  std::vector<log::Member> log_servers;
  log::Nodes present_servers;
  for (const NodeEntry& node : facts.nodes.nodes) {
    if (node.state == NodeState::gone) continue;
    const bool is_present = facts.alive.contains(node.id) && !absent.contains(node.id);
    if (node.has(NodeRole::metadata)) {
      ++voters;
      present_voters += is_present ? 1 : 0;
    }
    if (!node.has(NodeRole::log) || node.state != NodeState::active) continue;
    log_servers.push_back({.node = node.id, .zone = node.zone, .region = node.region});
    if (is_present) present_servers.push_back(node.id);
  }
  return 2 * present_voters > voters &&
         log::is_write_quorum(log_servers, facts.replication, present_servers);
}

// By at least half of the other live nodes. One that has restarted has forgotten what it saw.
bool is_reported_as_flapping(const HealthFacts& facts, NodeId node) {
  std::size_t others = 0, reports = 0;
  for (const auto& [reporter, report] : facts.alive) {
    if (reporter == node) continue;
    ++others;
    reports += std::ranges::count(report.flapping, node) > 0 ? 1 : 0;
  }
  return reports > 0 && 2 * reports >= others;
}

// Whether the links that made `node` sick are still broken, but now blamed on their other ends.
bool has_lost_blame(NodeId node, const NodeVerdict& before, const NodeVerdicts& evidence) {
  return before.defect == Defect::unreachable &&
         std::ranges::all_of(before.peers, [&](NodeId peer) {
           const auto found = evidence.find(peer);
           return found != evidence.end() && found->second.peers.contains(node);
         });
}

}  // namespace

std::string_view name_of(Defect defect) {
  switch (defect) {
    case Defect::disk_stalled: return "disk_stalled";
    case Defect::disk_slow: return "disk_slow";
    case Defect::disk_failing: return "disk_failing";
    case Defect::unreachable: return "unreachable";
    case Defect::deployment_unreachable: return "deployment_unreachable";
    case Defect::flapping: return "flapping";
    case Defect::clock_wrong: return "clock_wrong";
  }
  UNREACHABLE();
}

bool only_avoids_leading(Defect defect) {
  return defect == Defect::deployment_unreachable || defect == Defect::clock_wrong;
}

std::string describe(const NodeVerdict& verdict) {
  switch (verdict.defect.value()) {
    case Defect::disk_stalled: return "its disk has not completed a write for seconds";
    case Defect::disk_slow: return "its disk is much slower than those of the other nodes";
    case Defect::disk_failing: return "its disk refuses operations although it shows free space";
    case Defect::deployment_unreachable:
      return "it cannot reach deployment " + verdict.deployment + ", which other nodes can";
    case Defect::flapping: return "it keeps crashing, freezing or losing its connections";
    case Defect::clock_wrong:
      return "its clock is " + wire::duration_text(std::chrono::abs(verdict.clock_error)) +
             (verdict.clock_error.count() > 0 ? " ahead of" : " behind") +
             " the cluster's time, which it uses instead";
    case Defect::unreachable: break;
  }
  std::string text = "it cannot exchange messages with";
  for (const NodeId peer : verdict.peers) text.append(" N").append(std::to_string(peer.raw()));
  return text;
}

NodeVerdicts HealthTracker::observe(const HealthFacts& facts, Instant now) {
  std::erase_if(nodes_, [&](const auto& each) { return facts.nodes.was_removed(each.first); });
  for (const NodeEntry& node : facts.nodes.nodes) {
    if (node.state != NodeState::gone) nodes_.try_emplace(node.id);
  }
  for (const auto& [node, report] : facts.alive) {
    if (!facts.nodes.find(node)->is_stateless())
      nodes_.at(node).latency = std::max(report.stalled, report.slowest);
  }
  NodeVerdicts evidence;
  for (const auto& [node, report] : facts.alive) {
    CHECK(nodes_.contains(node));
    if (const std::optional<Defect> defect = disk_defect(facts, node))
      evidence[node].defect = defect;
  }
  blame_links(facts, now, evidence);
  blame_lost_deployments(facts, now, evidence);
  for (const auto& [node, report] : facts.alive) {
    if (report.clock_error.count() != 0)
      evidence.try_emplace(
          node, NodeVerdict{.defect = Defect::clock_wrong, .clock_error = report.clock_error});
  }
  for (auto& [node, history] : nodes_) {
    count_failures(history, facts, node, now);
    std::optional<Defect>& defect = history.verdict.defect;
    // The reporters already wait until the node is stable, so this defect has no probation.
    if (defect == Defect::flapping) defect.reset();
    const auto found = evidence.find(node);
    // With a probation, both ends of a link would be sick for as long as the blame keeps moving.
    if (found == evidence.end() && has_lost_blame(node, history.verdict, evidence)) defect.reset();
    update_defect(history, found == evidence.end() ? nullptr : &found->second, now);
    const bool is_otherwise_usable = !defect || only_avoids_leading(*defect);
    if (is_otherwise_usable && is_reported_as_flapping(facts, node)) defect = Defect::flapping;
    if (!facts.alive.contains(node)) defect.reset();
  }
  exclude_sick(facts);
  NodeVerdicts verdicts;
  for (auto& [node, history] : nodes_) {
    const bool is_usable = facts.alive.contains(node) && !history.verdict.is_excluded;
    // A node that is cut off from all others cannot tell how long they have been away.
    update_overdue(history, is_usable || facts.alive.empty(), facts.is_log_short_of_space, now);
    IMPLIES(history.verdict.is_excluded, history.verdict.defect.has_value());
    IMPLIES(history.verdict.is_overdue, !is_usable);
    verdicts[node] = history.verdict;
    // It would otherwise get work between its return and the next verdict.
    if (!facts.alive.contains(node) && is_reported_as_flapping(facts, node))
      verdicts[node].is_excluded = true;
  }
  return verdicts;
}

std::vector<NodeId> HealthTracker::flapping_nodes() const {
  std::vector<NodeId> flapping;
  for (const auto& [node, history] : nodes_) {
    if (history.failures >= flapping_failures) flapping.push_back(node);
  }
  return flapping;
}

Duration HealthTracker::absence_of(NodeId node, Instant now) const {
  const auto found = nodes_.find(node);
  return found == nodes_.end() ? Duration() : now - found->second.unusable_since.value_or(now);
}

void HealthTracker::count_failures(History& history, const HealthFacts& facts, NodeId node,
                                   Instant now) {
  const auto count_failure = [&] {
    ++history.failures;
    history.failed_at = now;
    PROBE_IF(history.failures == flapping_failures, "cluster.node_flaps");
  };
  const bool is_alive = facts.alive.contains(node);
  if (!is_alive && std::exchange(history.alive_since, std::nullopt)) {
    history.was_absent = true;
    if (!facts.stopping.contains(node)) count_failure();
  }
  // A crash and its restart may both fit into the time that gossip allows for a large message.
  const membership::NodeLife incarnation = facts.nodes.find(node)->life;
  if (std::exchange(history.incarnation, incarnation).value_or(incarnation) != incarnation &&
      !std::exchange(history.was_absent, false) && history.alive_since) {
    count_failure();
    history.alive_since = now;
  }
  if (is_alive) {
    if (!history.alive_since) history.alive_since = now;
    if (now - *history.alive_since >= stable_after) history.failures = 0;
    return;
  }
  // If no node is alive, it is this one that is cut off.
  if (facts.alive.empty() || now - history.failed_at.value_or(now) >= relapse_within)
    history.failures = 0;
}

// The upper median of the other nodes' worst write latencies. While all of them are suspected, as
// on an overloaded machine, their last reports count.
Duration HealthTracker::usual_latency(const HealthFacts& facts, NodeId without) const {
  std::vector<Duration> latencies, last_known;
  for (const auto& [node, history] : nodes_) {
    if (node == without || !history.latency) continue;
    (facts.alive.contains(node) ? latencies : last_known).push_back(*history.latency);
  }
  if (latencies.empty()) latencies = std::move(last_known);
  std::ranges::sort(latencies);
  return latencies.empty() ? Duration() : latencies[latencies.size() / 2];
}

std::optional<Defect> HealthTracker::disk_defect(const HealthFacts& facts, NodeId node) const {
  const HealthReport& report = facts.alive.at(node);
  if (report.is_failing) return Defect::disk_failing;
  if (std::max(report.stalled, report.slowest) < slow_limit) return std::nullopt;
  const Duration usual = usual_latency(facts, node);
  // Once a disk is sick, a single slow write is enough to keep it so.
  const std::optional<Defect> before = nodes_.at(node).verdict.defect;
  if (before == Defect::disk_stalled || before == Defect::disk_slow) {
    const bool is_still_slow = std::max(report.stalled, report.slowest) >= 2 * usual;
    if (is_still_slow) return report.typical >= slow_limit ? Defect::disk_slow : before;
  }
  if (report.stalled >= std::max(stall_limit, slower_than_others * usual))
    return Defect::disk_stalled;
  if (report.typical >= std::max(slow_limit, slower_than_others * usual)) return Defect::disk_slow;
  return std::nullopt;
}

// A greedy vertex cover of the broken links. It depends only on the reports, so all nodes agree.
// Which end reports a link plays no part, because the other may notice it much later.
void HealthTracker::blame_links(const HealthFacts& facts, Instant now, NodeVerdicts& evidence) {
  std::map<Link, Instant> down;
  for (const auto& [node, report] : facts.alive) {
    for (const NodeId peer : report.unreachable) {
      if (peer == node || !facts.alive.contains(peer)) continue;
      const Link link = std::minmax(node, peer);
      const auto before = down_since_.find(link);
      down[link] = before == down_since_.end() ? now : before->second;
    }
  }
  down_since_ = std::move(down);
  // Counted as absent throughout, or the blame would move each time that one of them returns.
  std::set<NodeId> flapping;
  for (const auto& [node, report] : facts.alive) {
    if (!down_since_.empty() && is_reported_as_flapping(facts, node)) flapping.insert(node);
  }
  while (true) {
    std::map<NodeId, std::set<NodeId>> broken;
    for (const auto& [link, since] : down_since_) {
      const bool is_explained = evidence.contains(link.first) || evidence.contains(link.second);
      if (is_explained || now - since < link_down_limit) continue;
      broken[link.first].insert(link.second);
      broken[link.second].insert(link.first);
    }
    if (broken.empty()) return;
    const auto& [blamed, peers] = *std::ranges::max_element(broken, {}, [&](const auto& each) {
      const NodeId node = each.first;
      std::set<NodeId> absent = flapping;
      absent.insert(node);
      for (const auto& [sick, verdict] : evidence) absent.insert(sick);
      const NodeEntry& entry = *facts.nodes.find(node);
      const bool has_only_copies =
          facts.replication.copies < 2 && (entry.has(NodeRole::worker) || entry.has(NodeRole::log));
      return std::tuple(each.second.size(), others_suffice(facts, absent), !has_only_copies,
                        entry.is_stateless(), node);
    });
    evidence[blamed] = {.defect = Defect::unreachable, .peers = peers};
  }
}

void HealthTracker::blame_lost_deployments(const HealthFacts& facts, Instant now,
                                           NodeVerdicts& evidence) {
  std::set<std::string> reached;
  for (const auto& [node, report] : facts.alive)
    reached.insert(report.reached_deployments.begin(), report.reached_deployments.end());
  for (const auto& [node, report] : facts.alive) {
    std::optional<Instant>& since = nodes_.at(node).deployment_lost_since;
    const auto lost = std::ranges::find_first_of(report.lost_deployments, reached);
    if (lost == report.lost_deployments.end()) {
      since.reset();
      continue;
    }
    if (!since) since = now;
    if (now - *since < deployment_lost_limit) continue;
    PROBE("cluster.deployment_unreachable");
    evidence.try_emplace(
        node, NodeVerdict{.defect = Defect::deployment_unreachable, .deployment = *lost});
  }
}

void HealthTracker::update_defect(History& history, const NodeVerdict* evidence, Instant now) {
  NodeVerdict& verdict = history.verdict;
  if (evidence == nullptr) {
    if (verdict.defect && now - history.last_evidence.value() >= history.probation)
      verdict.defect.reset();
    return;
  }
  if (!verdict.defect) {
    const bool is_relapse = history.last_evidence && now - *history.last_evidence < relapse_within;
    PROBE_IF(is_relapse, "cluster.sick_again");
    history.probation = is_relapse ? std::min(2 * history.probation, probation_max) : probation_min;
  }
  history.last_evidence = now;
  verdict.defect = evidence->defect;
  verdict.peers = evidence->peers;
  verdict.deployment = evidence->deployment;
  verdict.clock_error = evidence->clock_error;
}

// A slow node is better than no quorum. The nodes with the latest evidence are excluded first,
// because those on probation may have recovered. Flapping nodes come last: they work for now.
void HealthTracker::exclude_sick(const HealthFacts& facts) {
  std::vector<NodeId> sick;
  for (auto& [node, history] : nodes_) {
    const std::optional<Defect> defect = history.verdict.defect;
    if (defect && !only_avoids_leading(*defect)) sick.push_back(node);
  }
  const auto urgency = [this](NodeId node) {
    const History& history = nodes_.at(node);
    return history.verdict.defect == Defect::flapping ? std::nullopt : history.last_evidence;
  };
  std::ranges::stable_sort(sick, std::greater(), [&](NodeId node) {
    return std::pair(urgency(node), nodes_.at(node).verdict.is_excluded);
  });
  // An exclusion must not leave the work to nodes that are just as sick.
  std::set<NodeId> excluded;
  for (const NodeId node : sick) {
    std::set<NodeId> absent = excluded;
    for (const NodeId other : sick) {
      if (urgency(other) == urgency(node)) absent.insert(other);
    }
    if (others_suffice(facts, absent)) excluded.insert(node);
  }
  IMPLIES(!excluded.empty(), others_suffice(facts, excluded));
  for (auto& [node, history] : nodes_) history.verdict.is_excluded = excluded.contains(node);
}

void HealthTracker::update_overdue(History& history, bool is_usable, bool is_short_of_space,
                                   Instant now) const {
  if (is_usable) {
    history.unusable_since.reset();
    history.verdict.is_overdue = false;
    return;
  }
  if (!history.unusable_since) history.unusable_since = now;
  const Duration absence = now - *history.unusable_since;
  if (history.verdict.is_overdue || replace_after_ == Duration::zero()) return;
  const bool is_early = is_short_of_space && absence >= overdue_when_short_of_space;
  PROBE_IF(is_early, "cluster.overdue_for_lack_of_space");
  history.verdict.is_overdue = is_early || absence >= replace_after_;
}

}  // namespace perdure::cluster
