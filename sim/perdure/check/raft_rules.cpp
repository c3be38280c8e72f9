#include "sim/perdure/check/raft_rules.h"

#include <fmt/format.h>

#include <algorithm>

#include "engine/base/match.h"

namespace perdure::sim {
namespace {

bool is_majority(const raft::Configuration& configuration, std::set<NodeId> nodes, NodeId self) {
  nodes.insert(self);
  const auto in =
      std::ranges::count_if(configuration.voters, [&](NodeId n) { return nodes.contains(n); });
  return 2 * static_cast<std::size_t>(in) > configuration.voters.size();
}

Term last_term(const raft::Raft& raft) { return raft.term_of(raft.last()).value_or(Term(0)); }

std::string place(Index index, std::optional<Term> term) {
  return fmt::format("{}/t{}", index.raw(), term ? fmt::format("{}", term->raw()) : "?");
}

}  // namespace

bool contradicts(const raft::Envelope& e, const raft::Raft& raft) {
  const auto* const append = std::get_if<raft::Append>(&e.message);
  return append != nullptr && std::ranges::any_of(append->entries, [&](const raft::Entry& entry) {
           return raft.term_of(entry.index).value_or(entry.term) != entry.term;
         });
}

void RaftRules::fail(std::string_view check, NodeId node, std::string detail) const {
  report_({.check = std::string(check),
           .subject = fmt::format("n{}", node.raw()),
           .detail = std::move(detail)});
}

const raft::Raft* RaftRules::leader() const {
  const raft::Raft* found = nullptr;
  for (const auto& [node, member] : members_) {
    if (member.raft->role() != raft::Role::leader) continue;
    if (found == nullptr || found->term() < member.raft->term()) found = member.raft;
  }
  return found;
}

std::optional<NodeId> RaftRules::leading() const {
  const raft::Raft* const raft = leader();
  return raft == nullptr ? std::nullopt : raft->leader();
}

std::string RaftRules::show() const {
  std::string text;
  for (const auto& [node, member] : members_) {
    const raft::Raft& raft = *member.raft;
    text +=
        fmt::format("\nn{} {} t{}, last {}, commit {}, voters", node.raw(), name_of(raft.role()),
                    raft.term().raw(), place(raft.last(), last_term(raft)), raft.commit().raw());
    for (const NodeId voter : raft.configuration().voters) text += fmt::format(" n{}", voter.raw());
  }
  return text;
}

// --- how it stands ---

void RaftRules::begins(NodeId node, const raft::Raft& raft) {
  Member& member = members_[node] = {.raft = &raft};
  member.commit = raft.commit();
  const bool invented = member.commit > Index(0) && !committed_.contains(member.commit);
  if (invented) {
    fail("raft-commit", node,
         fmt::format("started with a snapshot up to {}, which was never committed",
                     place(member.commit, raft.term_of(member.commit))));
  }
  look_at(node);
}

void RaftRules::look_at(NodeId node) {
  Member& member = members_.at(node);
  const raft::Raft& raft = *member.raft;
  raft.check_invariants();
  if (raft.term() < member.term || raft.commit() < member.commit) {
    fail("raft-terms", node,
         fmt::format("went back from term {} and commit index {} to term {} and commit index {}",
                     member.term.raw(), member.commit.raw(), raft.term().raw(),
                     raft.commit().raw()));
  }
  const bool campaigned = raft.role() == raft::Role::candidate || raft.role() == raft::Role::leader;
  if (campaigned && raft.term() != member.term) look_at_campaign(node, member);
  if (raft.role() == raft::Role::leader) look_at_leader(node, member);
  if (raft.commit() > member.commit) look_at_commit(node, member);
  member.term = raft.term();
  member.role = raft.role();
  member.commit = raft.commit();
  member.configuration = raft.configuration();
  member.configured_at = raft.configured_at();
}

// Its answers were of the term before (T9.6).
void RaftRules::look_at_campaign(NodeId node, const Member& member) {
  const raft::Raft& raft = *member.raft;
  const auto asked = would_vote_.find({Term(raft.term().raw() - 1), node});
  const std::set<NodeId> would = asked == would_vote_.end() ? std::set<NodeId>() : asked->second;
  if (member.appointed || is_majority(raft.configuration(), would, node)) return;
  fail("raft-votes", node,
       fmt::format("started an election for term {} with only {} pre-votes from other members",
                   raft.term().raw(), would.size()));
}

void RaftRules::look_at_leader(NodeId node, const Member& member) {
  const raft::Raft& raft = *member.raft;
  const Term term = raft.term();
  if (member.role == raft::Role::leader && member.term == term) {
    if (raft.configured_at() <= member.configured_at) return;
    std::vector<NodeId> different;
    std::ranges::set_symmetric_difference(raft.configuration().voters, member.configuration.voters,
                                          std::back_inserter(different));
    const bool open = raft.commit() < member.configured_at;
    if (different.size() <= 1 && !open && raft.term_of(raft.commit()) == term) return;
    return fail(
        "raft-members", node,
        fmt::format("{} voters changed at index {} in term {}, with commit {} and the previous "
                    "change at index {}; a change must affect one voter and wait for the previous "
                    "change and an entry of this term to commit",
                    different.size(), raft.configured_at().raw(), term.raw(),
                    place(raft.commit(), raft.term_of(raft.commit())), member.configured_at.raw()));
  }
  const auto [known, first] = leaders_.emplace(term, node);
  if (!first && known->second != node) {
    fail("raft-election-safety", node,
         fmt::format("became leader of term {}, which n{} also led", term.raw(),
                     known->second.raw()));
  }
  if (!is_majority(raft.configuration(), have_voted_[{term, node}], node)) {
    fail("raft-votes", node,
         fmt::format("became leader of term {} with only {} votes from other members", term.raw(),
                     have_voted_[{term, node}].size()));
  }
  for (const auto& [index, committed] : committed_) {
    const std::optional<Term> ours = raft.term_of(index);
    const bool has = index <= raft.last() && (!ours || *ours == committed.term);
    if (has || committed.by >= term) continue;
    return fail(
        "raft-leader-completeness", node,
        fmt::format("became leader of term {} without entry {}, which was committed in term {}",
                    term.raw(), place(index, committed.term), committed.by.raw()));
  }
}

void RaftRules::look_at_commit(NodeId node, const Member& member) {
  const raft::Raft& raft = *member.raft;
  const Index commit = raft.commit();
  // A leader that is out goes when that is committed.
  const bool led = raft.role() == raft::Role::leader ||
                   (member.role == raft::Role::leader && member.term == raft.term());
  if (led) {
    if (raft.term_of(commit) != raft.term()) {
      fail("raft-commit", node,
           fmt::format("committed entry {}, which is not from its own term {}",
                       place(commit, raft.term_of(commit)), raft.term().raw()));
    }
    // A change of members may have come since.
    if (!is_on_majority(node, raft.configuration(), commit) &&
        !is_on_majority(node, member.configuration, commit)) {
      fail("raft-commit", node,
           fmt::format("committed entry {}, which is not durable on a majority",
                       place(commit, raft.term_of(commit))));
    }
  } else if (committed_.empty() || commit > committed_.rbegin()->first) {
    fail("raft-commit", node,
         fmt::format("treats entry {} as committed, but no leader has committed it",
                     place(commit, raft.term_of(commit))));
  }
  for (Index i = member.commit.next(); i <= commit; i = i.next()) {
    const std::optional<Term> term = raft.term_of(i);
    if (!term) continue;
    const auto [known, first] = committed_.emplace(i, Committed{.term = *term, .by = raft.term()});
    if (first || known->second.term == *term) continue;
    return fail("raft-state-machine", node,
                fmt::format("treats entry {} as committed, but the committed entry is {}",
                            place(i, *term), place(i, known->second.term)));
  }
}

bool RaftRules::is_on_majority(NodeId leader, const raft::Configuration& configuration,
                               Index index) const {
  const raft::Raft& raft = *members_.at(leader).raft;
  const auto holds = std::ranges::count_if(configuration.voters, [&](NodeId voter) {
    if (voter == leader) return raft.durable_last() >= index;
    const auto said = holds_.find({raft.term(), voter});
    return said != holds_.end() && said->second >= index;
  });
  return 2 * static_cast<std::size_t>(holds) > configuration.voters.size();
}

// --- what it hears ---

void RaftRules::hears(NodeId node, const raft::Envelope& e) {
  look_at(node);
  Member& member = members_.at(node);
  const raft::Raft& raft = *member.raft;
  member.last = raft.last();
  member.durable = raft.durable_last();
  member.contradicted = contradicts(e, raft);
  member.appointed = std::holds_alternative<raft::LeadNow>(e.message);
  const auto* const request = std::get_if<raft::VoteRequest>(&e.message);
  if (request == nullptr || request->pre) return;
  const std::pair theirs(request->last_term, request->last);
  if (theirs >= std::pair(last_term(raft), raft.last())) may_vote_.emplace(e.term, node, e.from);
}

void RaftRules::heard(NodeId node, const raft::Envelope& e) {
  Member& member = members_.at(node);
  const raft::Raft& raft = *member.raft;
  // Whoever hears a leader does not listen to candidates (T4.2.3).
  if (e.term > raft.term() && !std::holds_alternative<raft::VoteRequest>(e.message)) {
    fail("raft-terms", node,
         fmt::format("received a message from n{} in term {}, but stayed in term {}", e.from.raw(),
                     e.term.raw(), raft.term().raw()));
  }
  if (raft.nonsense() > 0) {
    fail("raft-nonsense", node,
         fmt::format("rejected a message from n{} as invalid: {}", e.from.raw(),
                     wire::show(e).substr(0, 300)));
  }
  const bool lost = raft.last() < member.last || raft.durable_last() < member.durable;
  if (std::holds_alternative<raft::Append>(e.message) && !member.contradicted && lost) {
    fail("raft-follower", node,
         fmt::format("had entries up to {} (durable up to {}); after a non-conflicting append from "
                     "n{} it has entries up to {} (durable up to {})",
                     member.last.raw(), member.durable.raw(), e.from.raw(), raft.last().raw(),
                     raft.durable_last().raw()));
  }
  look_at(node);
  member.appointed = false;
}

// --- what it says ---

void RaftRules::says(NodeId node, const raft::Envelope& e) {
  look_at(node);
  match(
      e.message, [](std::monostate) {},
      [&](const raft::VoteRequest& request) {
        if (!request.pre) votes(node, e.term, node);
      },
      [&](const raft::VoteReply& reply) {
        if (!reply.granted) return;
        if (reply.pre) return void(would_vote_[{e.term, e.to}].insert(node));
        have_voted_[{e.term, e.to}].insert(node);
        votes(node, e.term, e.to);
      },
      [&](const raft::Append&) {
        if (leaders_.emplace(e.term, node).first->second == node) return;
        fail("raft-election-safety", node,
             fmt::format("sent an append in term {}, which has another leader", e.term.raw()));
      },
      [&](const raft::AppendReply& reply) {
        if (reply.agrees) agrees(node, e.term, reply);
      },
      [](const raft::SnapshotPart&) {}, [](const raft::SnapshotReply&) {},
      [](const raft::LeadNow&) {});
}

void RaftRules::votes(NodeId node, Term term, NodeId candidate) {
  const auto [known, first] = voted_.emplace(std::pair(term, node), candidate);
  if (!first && known->second != candidate) {
    fail("raft-votes", node,
         fmt::format("voted for n{} in term {} after voting for n{}", candidate.raw(), term.raw(),
                     known->second.raw()));
  }
  if (candidate != node && !may_vote_.contains({term, node, candidate})) {
    fail("raft-votes", node,
         fmt::format("voted in term {} for n{}, whose log is less up to date than its own",
                     term.raw(), candidate.raw()));
  }
}

void RaftRules::agrees(NodeId node, Term term, const raft::AppendReply& reply) {
  Index& holds = holds_[{term, node}];
  holds = std::max(holds, reply.durable);
  const auto leads = leaders_.find(term);
  const auto leader = leads == leaders_.end() ? members_.end() : members_.find(leads->second);
  if (leader == members_.end()) return;
  // It leads still, and we follow: then neither has cut anything off since.
  const raft::Raft& ours = *members_.at(node).raft;
  const raft::Raft& theirs = *leader->second.raft;
  if (ours.term() != term || theirs.term() != term || theirs.role() != raft::Role::leader) return;
  const std::optional<Term> one = ours.term_of(reply.matched), two = theirs.term_of(reply.matched);
  if (reply.matched <= theirs.last() && (!one || !two || *one == *two)) return;
  fail("raft-follower", node,
       fmt::format("reported that entry {} matches the log of n{}, which has {} at that index",
                   place(reply.matched, one), leads->second.raw(), place(reply.matched, two)));
}

}  // namespace perdure::sim
