#include "engine/cluster/placement.h"

#include <algorithm>
#include <map>
#include <ranges>
#include <tuple>

namespace perdure::cluster {
namespace {

// How many of those that replicas should span they do not; less is better.
struct Lack {
  std::uint32_t regions = 0, zones = 0;
  friend auto operator<=>(const Lack&, const Lack&) = default;
};

class Placing {
 public:
  Placing(const std::vector<PlacedNode>& nodes, const PlacementWish& wish,
          std::vector<PlanLine> lines, const Heirs& heirs)
      : wish_(wish), heirs_(heirs), lines_(std::move(lines)) {
    for (const PlacedNode& node : nodes) nodes_[node.id] = node;
    for (const PlanLine& line : lines_) {
      for (const NodeId replica : line.replicas) ++replicas_[replica];
      if (line.leader) ++leads_[*line.leader];
      if (line.replicas.size() <= wish.copies) continue;
      // Any of them may be the newcomer, whose data has yet to arrive.
      for (const NodeId replica : line.replicas) {
        if (nodes_.contains(replica)) --nodes_.at(replica).replicas_that_fit;
      }
    }
    has_space_ = std::ranges::any_of(nodes, [](const PlacedNode& node) {
      return node.use == NodeUse::usable && !node.is_disk_full;
    });
  }

  std::vector<PlanLine> run() {
    for (PlanLine& line : lines_) {
      if (!line.frozen) place_replicas(line);
    }
    for (PlanLine& line : lines_) {
      if (!line.frozen) place_leader(line);
    }
    balance();
    balance_replicas();
    return std::move(lines_);
  }

 private:
  NodeUse use(NodeId node) const {
    const auto found = nodes_.find(node);
    if (found == nodes_.end()) return NodeUse::gone;
    return has_space_ && is_full(node) ? NodeUse::draining : found->second.use;
  }

  bool is_full(NodeId node) const {
    const auto found = nodes_.find(node);
    return found != nodes_.end() && found->second.use == NodeUse::usable &&
           found->second.is_disk_full;
  }

  bool is_sick(NodeId node) const { return nodes_.contains(node) && nodes_.at(node).is_sick; }
  bool is_running(NodeId node) const {
    return use(node) == NodeUse::usable || use(node) == NodeUse::draining || is_sick(node);
  }

  bool may_take(const PlanLine& line, const PlacedNode& node) const {
    if (use(node.id) != NodeUse::usable || has(line, node.id)) return false;
    const auto stays = [this](NodeId replica) {
      return is_full(replica) ||
             (use(replica) != NodeUse::draining && use(replica) != NodeUse::gone);
    };
    return node.replicas_that_fit > 0 || std::ranges::count_if(line.replicas, stays) < wish_.copies;
  }

  // --- replicas ---

  void place_replicas(PlanLine& line) {
    const bool is_new = line.replicas.empty();
    while (line.replicas.size() < wish_.copies && add_best(line)) {
      if (!is_new) return;  // one at a time: the newcomer must catch up first
    }
    if (is_new) return;
    // Full: one that is not wanted goes when those that stay are enough.
    // The gone first: who drains may have to wait until others know what it does.
    auto unwanted = find_used(line, NodeUse::gone);
    const bool has_overdue = find_used(line, NodeUse::overdue) != line.replicas.end();
    // Those that stay must confirm their checkpoints, which an overdue node does not.
    const bool overdue_goes_first = has_overdue && line.replicas.size() > wish_.copies;
    if (unwanted == line.replicas.end() && !overdue_goes_first)
      unwanted = find_used(line, NodeUse::draining);
    if (unwanted != line.replicas.end()) {
      const bool is_gone = use(*unwanted) == NodeUse::gone;
      if (line.replicas.size() > wish_.copies) {
        if (!is_heir(line, *unwanted)) remove(line, *unwanted);
        return;
      }
      if (add_best(line) || !is_gone) return;
      if (usable_of(line) > 0) remove(line, *unwanted);
      return;
    }
    if (has_overdue) return replace_overdue(line);
    // A leader first: the one too many may be the only heir.
    const bool is_led = !heirs_.contains(line.partition);
    if (!is_led) return;
    if (line.replicas.size() > wish_.copies) return remove(line, least_needed(line));
    if (lack_of(line) == Lack()) return;
    const std::optional<NodeId> newcomer = best_newcomer(line);
    if (newcomer && lack_after_exchange(line, *newcomer) < lack_of(line)) add(line, *newcomer);
  }

  // A newcomer needs another replica to copy from, and may become overdue before it has finished.
  void replace_overdue(PlanLine& line) {
    const auto present = std::ranges::count_if(
        line.replicas, [this](NodeId node) { return use(node) != NodeUse::overdue; });
    if (present >= wish_.copies) return remove(line, *find_used(line, NodeUse::overdue));
    if (usable_of(line) > 0) add_best(line);
  }

  std::vector<NodeId>::const_iterator find_used(const PlanLine& line, NodeUse as) const {
    return std::ranges::find_if(line.replicas, [&](NodeId node) { return use(node) == as; });
  }

  std::optional<NodeId> best_newcomer(const PlanLine& line) {
    std::optional<std::tuple<Lack, std::int64_t, NodeId>> best;
    for (const auto& [id, node] : nodes_) {
      if (!may_take(line, node)) continue;
      const auto rank = std::tuple(lack_of(with(line, id)), replicas_[id], id);
      if (!best || rank < *best) best = rank;
    }
    return best ? std::optional(std::get<NodeId>(*best)) : std::nullopt;
  }

  bool add_best(PlanLine& line) {
    const std::optional<NodeId> newcomer = best_newcomer(line);
    if (newcomer) add(line, *newcomer);
    return newcomer.has_value();
  }

  static PlanLine with(PlanLine line, NodeId node) {
    line.replicas.insert(std::ranges::upper_bound(line.replicas, node), node);
    return line;
  }

  void add(PlanLine& line, NodeId node) {
    line = with(line, node);
    --nodes_.at(node).replicas_that_fit;
    ++replicas_[node];
  }

  void remove(PlanLine& line, NodeId node) {
    std::erase(line.replicas, node);
    --replicas_[node];
    if (line.leader == node) {
      line.leader.reset();
      --leads_[node];
    }
  }

  // Who drains, or is gone, holds no zone.
  Lack lack_of(const PlanLine& line, std::optional<NodeId> without = {}) const {
    Lack lack = {.regions = wish_.regions, .zones = wish_.zones};
    std::vector<const PlacedNode*> seen;
    for (const NodeId replica : line.replicas) {
      const bool stays = use(replica) == NodeUse::usable || use(replica) == NodeUse::away;
      if (!stays || replica == without) continue;
      const PlacedNode& node = nodes_.at(replica);
      const auto same_region = [&](const PlacedNode* other) {
        return other->region == node.region;
      };
      const auto same_zone = [&](const PlacedNode* other) {
        return same_region(other) && other->zone == node.zone;
      };
      if (lack.regions > 0 && std::ranges::none_of(seen, same_region)) --lack.regions;
      if (lack.zones > 0 && std::ranges::none_of(seen, same_zone)) --lack.zones;
      if (lack == Lack()) break;
      seen.push_back(&node);
    }
    return lack;
  }

  // Once he has come, and the one too many has gone.
  Lack lack_after_exchange(const PlanLine& line, NodeId newcomer) {
    const PlanLine more = with(line, newcomer);
    return lack_of(more, least_needed(more));
  }

  std::size_t usable_of(const PlanLine& line) const {
    return static_cast<std::size_t>(std::ranges::count_if(
        line.replicas, [&](NodeId replica) { return use(replica) == NodeUse::usable; }));
  }

  bool are_all_usable(const PlanLine& line) const {
    return usable_of(line) == line.replicas.size();
  }

  // Of those that do not lead and whose zone is missed least, the one with most replicas.
  // With one copy, a replica can move only together with the leadership.
  NodeId least_needed(const PlanLine& line) {
    return std::ranges::min(line.replicas | std::views::reverse, {}, [&](NodeId node) {
      const bool leads = line.leader == node;
      const bool must_stay =
          leads && (wish_.copies > 1 || line.pinned == node || !are_all_usable(line));
      return std::tuple(must_stay, lack_of(line, node), -replicas_[node], leads);
    });
  }

  static bool has(const PlanLine& line, NodeId node) {
    return std::ranges::find(line.replicas, node) != line.replicas.end();
  }

  // --- leaders ---

  bool may_lead(const PlanLine& line, NodeId node) const {
    const auto handicap = [this](NodeId each) {
      return std::pair(nodes_.at(each).avoids_leading, nodes_.at(each).cannot_invoke);
    };
    const auto is_better = [&](NodeId other) {
      return can_lead(line, other) && handicap(other) < handicap(node);
    };
    return can_lead(line, node) &&
           (!nodes_.at(node).avoids_leading || std::ranges::none_of(line.replicas, is_better));
  }

  bool can_lead(const PlanLine& line, NodeId node) const {
    if (!has(line, node) || use(node) != NodeUse::usable) return false;
    return !heirs_.contains(line.partition) || is_heir(line, node);
  }

  bool is_heir(const PlanLine& line, NodeId node) const {
    const auto heirs = heirs_.find(line.partition);
    return heirs != heirs_.end() && std::ranges::count(heirs->second, node) > 0;
  }

  void appoint(PlanLine& line, std::optional<NodeId> leader) {
    if (line.leader == leader) return;
    if (line.leader) --leads_[*line.leader];
    line.leader = leader;
    if (leader) ++leads_[*leader];
  }

  void place_leader(PlanLine& line) {
    if (line.pinned && may_lead(line, *line.pinned)) return appoint(line, line.pinned);
    if (line.leader && may_lead(line, *line.leader)) return;
    std::optional<NodeId> best;
    for (const NodeId replica : line.replicas) {
      if (may_lead(line, replica) && (!best || leads_[replica] < leads_[*best])) best = replica;
    }
    // A draining heir serves at once, and a newcomer only after it has fetched a snapshot.
    if (!best) {
      if (line.leader && is_heir(line, *line.leader)) return;
      const auto heir =
          std::ranges::find_if(line.replicas, [&](NodeId node) { return is_heir(line, node); });
      if (heir != line.replicas.end()) best = *heir;
    }
    // Without a leader, nothing could be purged.
    if (!best && (!line.leader || use(*line.leader) != NodeUse::draining)) {
      const auto full =
          std::ranges::find_if(line.replicas, [this](NodeId node) { return is_full(node); });
      if (full != line.replicas.end()) best = *full;
    }
    if (!best && (!line.leader || !is_running(*line.leader))) {
      const auto sick =
          std::ranges::find_if(line.replicas, [this](NodeId node) { return is_sick(node); });
      if (sick != line.replicas.end()) best = *sick;
    }
    // Nobody who may: one that drains, or is away and may be back, leads on as it can.
    if (!best && line.leader && has(line, *line.leader)) return;
    appoint(line, best);
  }

  void balance() {
    for (std::uint32_t moved = 0; moved < wish_.moves_max; ++moved) {
      if (!move_one()) return;
    }
  }

  bool move_one() {
    PlanLine* line_to_move = nullptr;
    std::optional<NodeId> target;
    std::int64_t widest = 1;  // a difference of one is no reason
    for (PlanLine& line : lines_) {
      if (line.frozen || !line.leader) continue;
      if (line.pinned && may_lead(line, *line.pinned)) continue;
      for (const NodeId replica : line.replicas) {
        if (!may_lead(line, replica)) continue;
        const std::int64_t difference = leads_[*line.leader] - leads_[replica];
        if (difference <= widest) continue;
        widest = difference;
        line_to_move = &line;
        target = replica;
      }
    }
    if (line_to_move == nullptr) return false;
    appoint(*line_to_move, target);
    return true;
  }

  // One newcomer at a time: the next call takes the replica away that there is one too many of.
  void balance_replicas() {
    const bool under_way = std::ranges::any_of(lines_, [&](const PlanLine& line) {
      return !line.frozen && line.replicas.size() != wish_.copies;
    });
    if (under_way) return;
    for (PlanLine& line : lines_) {
      if (line.frozen || usable_of(line) == 0) continue;
      if (const std::optional<NodeId> newcomer = who_relieves(line)) return add(line, *newcomer);
    }
  }

  // Somebody who has two fewer than the one that would be taken away for him.
  std::optional<NodeId> who_relieves(const PlanLine& line) {
    std::int64_t most = 0;
    for (const NodeId replica : line.replicas) most = std::max(most, replicas_[replica]);
    std::optional<NodeId> best;
    for (const auto& [id, node] : nodes_) {
      if (!may_take(line, node) || replicas_[id] + 2 > most) continue;
      if (best && replicas_[*best] <= replicas_[id]) continue;
      if (replicas_[id] + 2 <= replicas_[least_needed(with(line, id))]) best = id;
    }
    return best;
  }

  const PlacementWish wish_;
  const Heirs& heirs_;
  std::vector<PlanLine> lines_;
  std::map<NodeId, PlacedNode> nodes_;
  std::map<NodeId, std::int64_t> replicas_, leads_;
  bool has_space_ = false;  // If every usable disk is full, there is nowhere to hand over to.
};

}  // namespace

std::vector<PlanLine> place(const std::vector<PlacedNode>& nodes, const PlacementWish& wish,
                            std::vector<PlanLine> lines, const Heirs& heirs) {
  return Placing(nodes, wish, std::move(lines), heirs).run();
}

}  // namespace perdure::cluster
