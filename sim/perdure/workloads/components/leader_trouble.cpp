#include "sim/perdure/workloads/components/leader_trouble.h"

#include <fmt/format.h>

#include <algorithm>

#include "sim/framework/disk/disk_store.h"
#include "sim/framework/network/network.h"

namespace perdure::sim {
namespace {

// An election that is not disturbed takes two timeouts at most; a few may end in a draw.
constexpr std::uint64_t patience_timeouts = 20;
// Who hears nobody asks for votes every two timeouts at least.
constexpr std::uint64_t deaf_timeouts = 10;
// Whose connection is gone dials again after a pause.
constexpr Nanos until_connected = 10 * second;
constexpr Nanos until_written = 60 * second;

}  // namespace

void LeaderTrouble::begin(Duration every) {
  every_ = nanos(every);
  post_.begin();
  befall();
}

void LeaderTrouble::end() {
  every_ = 0;
  post_.end();
}

void LeaderTrouble::befall() {
  if (every_ == 0) return;
  // Often his successor is next, before he has committed much: so logs come to differ.
  const Nanos next = dice_.below(2) == 0 ? timeout_ + dice_.below(2 * timeout_) : 2 * every_;
  universe_.loop.after(dice_.below(next) + 1, Life(), Kind::nemesis, 0, [this] { befall(); });
  const std::optional<NodeId> leads = rules_.leading();
  if (!leads) return;
  Host& leader = *universe_.hosts()[leads->raw() - 1];
  if (!leader.up()) return;
  if (dice_.below(3) == 0) stop_as_it_promises();
  if (dice_.below(8) == 0) return post_.lose_appends(2 * timeout_ + dice_.below(6 * timeout_));
  if (dice_.below(3) == 0) return stop(leader);
  cut_off(leader);
}

// With what its word was about on its disk, and nothing that was to come after it.
void LeaderTrouble::stop_as_it_promises() {
  const auto& hosts = universe_.hosts();
  Host& any = *hosts[dice_.below(hosts.size())];
  if (any.helper() || !any.up()) return;
  universe_.recorder.count("trouble.promise", 1);
  const std::uint64_t restart_after = dice_.below(4 * timeout_);
  const std::uint64_t nth = 1 + dice_.below(30);
  const Death death = dice_.below(2) == 0 ? Death::power_loss : Death::process_crash;
  any.crash_at_mark(death, "raft.promised", nth, restart_after);
}

void LeaderTrouble::cut_off(Host& leader) {
  std::vector<Host*> others;
  for (const auto& host : universe_.hosts()) {
    if (!host->helper() && host.get() != &leader) others.push_back(host.get());
  }
  std::vector<Host*> side = {&leader};
  if (dice_.below(3) == 0) {
    const std::size_t with = dice_.below(others.size());
    side.push_back(others[with]);
    others.erase(others.begin() + static_cast<std::ptrdiff_t>(with));
  }
  const std::uint64_t way = dice_.below(4);  // half of the times both
  const bool breaking = dice_.below(2) == 0;
  const Nanos lasts = timeout_ / 2 + dice_.below(4 * timeout_);
  universe_.recorder.count("trouble.leader_cut_off", 1);
  if (dice_.below(4) == 0) {
    leader.disk().stall_until(universe_.loop.now() + lasts + dice_.below(timeout_));
  }
  for (Host* from : side) {
    for (Host* to : others) {
      if (way == 0) universe_.network().cut(*to, *from, lasts, false, breaking);
      if (way != 0) universe_.network().cut(*from, *to, lasts, way != 1, breaking);
    }
  }
}

void LeaderTrouble::stop(Host& leader) {
  universe_.recorder.count("trouble.leader_stopped", 1);
  const Nanos lasts = dice_.below(4 * timeout_);
  const Death death = dice_.below(2) == 0 ? Death::power_loss : Death::process_crash;
  switch (dice_.below(3)) {
    case 0: return leader.pause(lasts);
    case 1: return leader.crash_in_turn(death, dice_.below(8), lasts);
    default: leader.crash(death); return leader.restart_after(lasts);
  }
}

bool LeaderTrouble::all_hold_all() const {
  const raft::Raft* const raft = rules_.leader();
  return raft != nullptr && std::ranges::all_of(raft->configuration().voters, [raft](NodeId voter) {
           return raft->match_of(voter) == raft->last();
         });
}

bool LeaderTrouble::drill() {
  // Every message takes as long as the next: what all hear of they hear at one time.
  universe_.weather.link = {.least = std::chrono::microseconds(250), .mean = {}};
  if (!settles()) return !universe_.loop.stopped();
  if (rules_.leader()->configuration().voters.size() < 3) return true;
  if (!leads_on_unheard_by_one()) return false;
  if (!settles()) return !universe_.loop.stopped();
  return is_replaced();
}

// What a cut has held back comes when the cut would have ended, and all later frames of that
// connection behind it.  What an operator asked for last has happened by then, too.
bool LeaderTrouble::settles() {
  Loop& loop = universe_.loop;
  universe_.network().reset_connections_among(universe_.hosts());
  (void)universe_.run_until(loop.now() + until_connected, [] { return false; });
  // A disk that was slow may still be writing what it began then.
  return universe_.run_until(loop.now() + until_written, [this] { return all_hold_all(); });
}

bool LeaderTrouble::leads_later_than(Term term) const {
  const raft::Raft* const leader = rules_.leader();
  return leader != nullptr && leader->term() > term;
}

// He campaigns in vain: all others hear the leader, and do not let anybody disturb him.
bool LeaderTrouble::leads_on_unheard_by_one() {
  const raft::Raft& raft = *rules_.leader();
  const Term term = raft.term();
  const NodeId leader = *raft.leader();
  std::vector<NodeId> others = raft.configuration().voters;
  std::erase(others, leader);
  const NodeId deaf = others[dice_.below(others.size())];
  const Nanos lasts = deaf_timeouts * timeout_;
  const auto& hosts = universe_.hosts();
  universe_.network().cut(*hosts[leader.raw() - 1], *hosts[deaf.raw() - 1], lasts,
                          /*both_ways=*/true, /*breaking=*/false);
  Loop& loop = universe_.loop;
  if (!universe_.run_until(loop.now() + lasts, [&] { return leads_later_than(term); })) {
    return !loop.stopped();
  }
  loop.report({.check = "raft-disturbed",
               .subject = "leader",
               .detail = fmt::format("n{} was a healthy leader in term {}, but was deposed because "
                                     "n{} alone could not receive its messages{}",
                                     leader.raw(), term.raw(), deaf.raw(), rules_.show())});
  return false;
}

bool LeaderTrouble::is_replaced() {
  const raft::Raft& raft = *rules_.leader();
  const Term term = raft.term();
  const NodeId silent = *raft.leader();
  const Nanos patience = patience_timeouts * timeout_;
  const auto& hosts = universe_.hosts();
  Host& leader = *hosts[silent.raw() - 1];
  const bool is_deaf = dice_.below(2) == 0;
  if (!is_deaf) leader.pause(2 * patience);
  for (const auto& other : hosts) {
    if (!is_deaf || other.get() == &leader) continue;
    universe_.network().cut(*other, leader, 2 * patience, /*both_ways=*/false, /*breaking=*/false);
  }
  Loop& loop = universe_.loop;
  const bool replaced =
      universe_.run_until(loop.now() + patience, [&] { return leads_later_than(term); });
  if (replaced || loop.stopped()) return replaced;
  loop.report({.check = "liveness.stuck",
               .subject = "election",
               .detail = fmt::format("leader n{} stopped {} in term {}, and there is still no "
                                     "leader {} election timeouts later{}",
                                     silent.raw(), is_deaf ? "receiving" : "responding", term.raw(),
                                     patience_timeouts, rules_.show())});
  return false;
}

}  // namespace perdure::sim
