#include "engine/log/nodeset.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <tuple>
#include <utility>

#include "engine/base/bytes.h"

namespace perdure::log {
namespace {

bool writable(const Candidate& c) { return c.state == StorageState::read_write && c.alive; }

std::uint64_t hash_of(PartitionId partition, NodeId node) {
  std::string key;
  put_be(key, partition.raw());
  put_be(key, node.raw());
  return hash64(key);
}

// Of the widest scope that matters.
std::string domain_of(const Member& member, Replication replication) {
  if (replication.regions > 1) return member.region;
  return member.region + "." + member.zone;
}

// The sequencer, who reads, all others by hash; then one of each domain in turn.
std::vector<Candidate> in_order(const NodesetWish& wish, std::vector<Candidate> candidates) {
  const auto rank_of = [&wish](NodeId node) {
    if (node == wish.sequencer) return 0;
    return std::ranges::find(wish.readers, node) != wish.readers.end() ? 1 : 2;
  };
  const auto place_of = [&](NodeId node) {
    return std::tuple(rank_of(node), hash_of(wish.partition, node), node);
  };
  std::ranges::sort(candidates, [&](const Candidate& a, const Candidate& b) {
    return place_of(a.member.node) < place_of(b.member.node);
  });
  std::vector<std::pair<std::string, std::vector<Candidate>>> domains;
  for (Candidate& candidate : candidates) {
    const std::string name = domain_of(candidate.member, wish.replication);
    auto found = std::ranges::find(domains, name, &decltype(domains)::value_type::first);
    if (found == domains.end()) found = domains.insert(domains.end(), {name, {}});
    found->second.push_back(std::move(candidate));
  }
  std::vector<Candidate> ordered;
  for (std::size_t round = 0; ordered.size() < candidates.size(); ++round) {
    for (const auto& [name, members] : domains) {
      if (round < members.size()) ordered.push_back(members[round]);
    }
  }
  return ordered;
}

bool has_one_beside(const std::vector<Member>& members, const Member& of) {
  return std::ranges::any_of(
      members, [&](const Member& m) { return m.region == of.region && m.zone == of.zone; });
}

Nodes nodes_of(const std::vector<Member>& members) {
  Nodes nodes;
  for (const Member& member : members) nodes.push_back(member.node);
  return nodes;
}

// How many there are without whom, one at a time, nothing could be written.
std::size_t indispensable(const std::vector<Member>& members, Replication replication) {
  const Nodes all = nodes_of(members);
  return static_cast<std::size_t>(std::ranges::count_if(all, [&](NodeId lost) {
    Nodes others = all;
    std::erase(others, lost);
    return !is_write_quorum(members, replication, others);
  }));
}

// A reader outside the copyset polls for each record and fetches it, so it crosses the network
// twice.
std::ptrdiff_t readers_in_copyset(const std::vector<Member>& nodeset, const Nodes& usable,
                                  const NodesetWish& wish) {
  return std::ranges::count_if(choose_copyset(nodeset, wish.replication, usable), [&](NodeId node) {
    return std::ranges::find(wish.readers, node) != wish.readers.end();
  });
}

}  // namespace

Result<std::vector<Member>> choose_nodeset(const NodesetWish& wish,
                                           const std::vector<Candidate>& candidates) {
  const std::uint32_t copies = wish.replication.copies;
  const std::uint32_t sensible = copies == 1 ? 1 : std::max(2 * copies - 1, copies + 1);
  const std::size_t wanted = std::max(wish.size, sensible);

  // Each in an order of its own: one of each zone in turn must not come to nodes that are gone.
  std::vector<Candidate> members, here_now;
  std::ranges::copy_if(candidates, std::back_inserter(members),
                       [](const Candidate& c) { return c.state == StorageState::read_write; });
  std::ranges::copy_if(members, std::back_inserter(here_now), writable);
  std::vector<Member> chosen;
  for (const Candidate& candidate : in_order(wish, std::move(here_now))) {
    // One of each region in turn may come to too few zones: then more are taken.
    const bool is_needed = !has_one_beside(chosen, candidate.member) &&
                           !check_nodeset(chosen, wish.replication).has_value();
    if (chosen.size() < wanted || is_needed) {
      chosen.push_back(candidate.member);
      continue;
    }
    // Two of one zone and one of another would all wait for that one when it dies.
    const std::size_t before = copies > 1 ? indispensable(chosen, wish.replication) : 0;
    if (before == 0) continue;
    std::vector<Member> with = chosen;
    with.push_back(candidate.member);
    if (indispensable(with, wish.replication) < before) chosen = std::move(with);
  }
  const std::vector<Candidate> in_all = in_order(wish, std::move(members));
  if (auto fits = check_nodeset(chosen, wish.replication); !fits) {
    return fail(Code::retry_later, "too few writable log nodes: " + fits.error().detail);
  }
  const Nodes here = nodes_of(chosen);
  for (std::size_t i = 0; i < in_all.size(); ++i) {
    if (in_all[i].alive) continue;
    std::vector<Member> with = chosen;
    with.push_back(in_all[i].member);
    // If the only member in a zone died, the loglet could not be sealed without this node.
    const bool is_useful =
        i < wanted || (copies > 1 && indispensable(with, wish.replication) <
                                         indispensable(chosen, wish.replication));
    if (is_useful && is_f_majority(with, wish.replication, here)) chosen = std::move(with);
  }
  return chosen;
}

NodesetFitness fitness_of(const std::vector<Member>& nodeset, Replication replication,
                          const NodesetWish& wish, const std::vector<Candidate>& candidates) {
  const auto candidate_of = [&](const Member& member) {
    return std::ranges::find_if(candidates,
                                [&](const Candidate& c) { return c.member.node == member.node; });
  };
  const auto can_be_written = [&](const Member& member) {
    const auto found = candidate_of(member);
    return found != candidates.end() && writable(*found);
  };
  Nodes written, not_awaited;  // by a seal
  bool changes = replication != wish.replication;
  for (const Member& member : nodeset) {
    const auto found = candidate_of(member);
    if (can_be_written(member)) written.push_back(member.node);
    if (found == candidates.end() || found->alive || !is_authoritative(found->state))
      not_awaited.push_back(member.node);
    changes = changes || found == candidates.end() || found->state != StorageState::read_write;
  }
  const auto chosen = choose_nodeset(wish, candidates);
  if (!chosen) return NodesetFitness::well;  // as well as can be
  if (!is_write_quorum(nodeset, replication, written)) return NodesetFitness::cannot_write;
  // A seal that cannot finish would only stop the writes that still succeed.
  if (!is_f_majority(nodeset, replication, not_awaited)) return NodesetFitness::well;
  Nodes usable;
  for (const Member& member : *chosen) {
    if (can_be_written(member)) usable.push_back(member.node);
  }
  const std::size_t alive = usable.size();
  // A single copy has no spare to try, so an outage could leave it on a distant node for good.
  const bool is_displaced = wish.replication.copies == 1 && written != usable;
  const bool better =
      changes || is_displaced || written.size() < alive ||
      readers_in_copyset(nodeset, written, wish) < readers_in_copyset(*chosen, usable, wish);
  if (!better) return NodesetFitness::well;
  const bool fragile = nodeset.size() <= replication.copies && alive > wish.replication.copies;
  return fragile ? NodesetFitness::fragile : NodesetFitness::could_be_better;
}

}  // namespace perdure::log
