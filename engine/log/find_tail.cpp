#include "engine/log/find_tail.h"

#include <algorithm>
#include <ranges>

#include "engine/base/check.h"

namespace perdure::log {
namespace {

struct Seen {
  Nodes all;                            // who answered
  Nodes believed, believed_and_sealed;  // with authority
  Nodes writable;
  bool any_sealed = false;
  Offset highest, highest_sealed;  // held
  Offset committed;                // known
};

bool is_member(const std::vector<Member>& nodeset, NodeId node) {
  return std::ranges::find(nodeset, node, &Member::node) != nodeset.end();
}

Seen look(const std::vector<Member>& nodeset, const std::vector<TailAnswer>& answers) {
  Seen seen;
  for (const TailAnswer& answer : answers) {
    if (!is_member(nodeset, answer.node)) continue;
    seen.all.push_back(answer.node);
    if (answer.writable) seen.writable.push_back(answer.node);
    seen.highest = std::max(seen.highest, answer.last);
    seen.committed = std::max(seen.committed, answer.known_committed);
    if (answer.authoritative) seen.believed.push_back(answer.node);
    if (!answer.sealed) continue;
    seen.any_sealed = true;
    if (answer.authoritative) seen.believed_and_sealed.push_back(answer.node);
    seen.highest_sealed = std::max(seen.highest_sealed, answer.last);
  }
  return seen;
}

Nodes holders_of(const std::vector<TailAnswer>& answers, Offset last) {
  Nodes holders;
  for (const TailAnswer& answer : answers) {
    if (answer.last >= last) holders.push_back(answer.node);
  }
  return holders;
}

// The highest offset that a write quorum may have acknowledged, for all these answers say.
Offset highest_in_doubt(const std::vector<Member>& nodeset, Replication replication,
                        const std::vector<TailAnswer>& answers) {
  Offset highest;
  for (const TailAnswer& candidate : answers) {
    Nodes may_hold;
    for (const Member& member : nodeset) {
      const auto lacks = [&](const TailAnswer& answer) {
        return answer.node == member.node && answer.sealed && answer.authoritative &&
               answer.last < candidate.last;
      };
      if (std::ranges::none_of(answers, lacks)) may_hold.push_back(member.node);
    }
    if (!is_write_quorum(nodeset, replication, may_hold)) continue;
    highest = std::max(highest, candidate.last);
  }
  return highest;
}

// Whether the sequencer may have committed, or may yet commit, the record after `last`.
bool may_commit_after(Offset last, const std::vector<Member>& nodeset, Replication replication,
                      const std::vector<TailAnswer>& answers) {
  Nodes may_hold;
  for (const Member& member : nodeset) may_hold.push_back(member.node);
  for (const TailAnswer& answer : answers) {
    if (answer.sealed && answer.authoritative && answer.last <= last)
      std::erase(may_hold, answer.node);
  }
  return is_write_quorum(nodeset, replication, may_hold);
}

// Precondition: an f-majority is sealed.
Offset last_to_keep(const std::vector<Member>& nodeset, Replication replication,
                    const std::vector<TailAnswer>& answers, const Seen& seen, Doubtful doubtful) {
  Offset last = seen.highest_sealed;
  if (doubtful != Doubtful::kept)
    last = std::max(seen.committed, highest_in_doubt(nodeset, replication, answers));
  CHECK(!may_commit_after(last, nodeset, replication, answers));
  return last;
}

}  // namespace

TailDecision find_tail(const std::vector<Member>& nodeset, Replication replication,
                       const std::vector<TailAnswer>& answers, const Placement& lasting,
                       Doubtful doubtful) {
  const Seen seen = look(nodeset, answers);
  const auto write_quorum = [&](const Nodes& nodes) {
    return is_write_quorum(lasting.nodeset, lasting.replication, nodes);
  };
  const auto f_majority = [&](const Nodes& nodes) {
    return is_f_majority(nodeset, replication, nodes);
  };

  if (f_majority(seen.believed_and_sealed)) {
    if (seen.highest_sealed < seen.committed) return AskMore();  // another's repair overtook them
    const Offset last = last_to_keep(nodeset, replication, answers, seen, doubtful);
    CHECK(last >= seen.committed);
    if (last == seen.committed || write_quorum(holders_of(answers, last))) {
      return SealedAt{last};
    }
    if (write_quorum(seen.all)) return Repair{.first = seen.committed.next(), .last = last};
    return AskMore();
  }
  if (seen.any_sealed) return SealFirst();
  if (!f_majority(seen.believed)) return AskMore();
  if (write_quorum(holders_of(answers, seen.highest))) return OpenAt{seen.highest};
  if (seen.committed >= seen.highest) return OpenAt{seen.committed};
  return AskMore();
}

std::optional<Relocation> plan_relocation(const std::vector<Member>& nodeset,
                                          Replication replication,
                                          const std::vector<TailAnswer>& answers,
                                          const std::vector<Member>& spares, Doubtful doubtful) {
  return plan_relocation(nodeset, replication, answers, spares, doubtful, replication);
}

std::optional<Relocation> plan_relocation(const std::vector<Member>& nodeset,
                                          Replication replication,
                                          const std::vector<TailAnswer>& answers,
                                          const std::vector<Member>& spares, Doubtful doubtful,
                                          Replication required) {
  const Seen seen = look(nodeset, answers);
  if (!is_f_majority(nodeset, replication, seen.believed_and_sealed) ||
      is_write_quorum(nodeset, replication, seen.writable))
    return std::nullopt;
  const Offset last = last_to_keep(nodeset, replication, answers, seen, doubtful);
  if (seen.highest_sealed < seen.committed || last == seen.committed) return std::nullopt;
  std::vector<Member> widened = nodeset;
  Nodes usable = seen.writable;
  for (const Member& spare : spares) {
    if (is_member(widened, spare.node)) continue;
    widened.push_back(spare);
    usable.push_back(spare.node);
  }
  const bool is_lowered = !is_write_quorum(widened, replication, usable);
  if (is_lowered) {
    replication = {.copies = std::min(replication.copies, required.copies),
                   .zones = std::min(replication.zones, required.zones),
                   .regions = std::min(replication.regions, required.regions)};
  }
  Relocation relocation{.first = seen.committed.next(),
                        .last = last,
                        .from = seen.all,
                        .to = choose_copyset(widened, replication, usable),
                        .replication = replication};
  if (relocation.to.empty()) return std::nullopt;
  for (const Member& member : widened | std::views::drop(nodeset.size())) {
    if (std::ranges::count(relocation.to, member.node) > 0) relocation.added.push_back(member);
  }
  CHECK(is_lowered || !relocation.added.empty());
  CHECK(is_write_quorum(widened, replication, relocation.to));
  return relocation;
}

}  // namespace perdure::log
