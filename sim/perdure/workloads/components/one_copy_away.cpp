#include "sim/perdure/workloads/components/one_copy_away.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

namespace perdure::sim {

using std::chrono::seconds;

void OneCopyAway::run() {
  Universe& universe = experiment_.universe();
  arena_.ended = [this](const log::Loglet& loglet, const Error& why) {
    if (!struck_ || struck_->loglet.id != loglet.id) return;
    if (why.code == Code::fenced) replaced_ = true;  // by one who began during the chaos
    if (why.code != Code::fenced) ended_ = why.detail;
  };
  const auto committed = [this] {
    const PartitionId partition = log::partition_of(struck_->loglet.id);
    return arena_.history.highest_acknowledged(partition) >= struck_->last;
  };
  const auto pass = [&universe](Duration span, const std::function<bool()>& done) {
    (void)universe.run_until(universe.loop.now() + nanos(span), done);
  };
  arena_.in_flight = [this](const log::Loglet& loglet, Lsn last) { strike(loglet, last); };
  pass(seconds(5), [this] { return struck_.has_value(); });
  if (struck_) pass(seconds(4), [&] { return ended_ || replaced_ || committed(); });
  arena_.in_flight = {};
  arena_.ended = {};
  for (const auto& host : universe.hosts()) {
    if (struck_ && host->node() == struck_->away) host->restart_after(0);
  }
  if (!struck_ || replaced_ || universe.loop.stopped() || (!ended_ && committed())) return;
  experiment_.report(
      {.check = "liveness.one_copy_away",
       .subject = "writer",
       .detail = fmt::format("loglet {} with replication {}: only n{} is down and the other nodes "
                             "could store the copies, but {}",
                             struck_->loglet.id.raw(), log::to_text(struck_->loglet.replication),
                             struck_->away.raw(), ended_ ? *ended_ : "commits have stopped")});
}

// Between two events, and in the turn in which the records were given their places.
void OneCopyAway::strike(const log::Loglet& loglet, Lsn last) {
  if (struck_) return;
  Host* const victim = one_to_spare(loglet);
  if (victim == nullptr) return;
  struck_ = {.loglet = loglet, .last = last, .away = victim->node()};
  experiment_.universe().loop.after(0, Life(), Kind::nemesis, victim->number(),
                                    [victim] { victim->crash(Death::power_loss); });
}

// It has the newest record that is committed, so it is sent the next ones as well.
Host* OneCopyAway::one_to_spare(const log::Loglet& loglet) {
  const Offset newest = arena_.history.settled_in(loglet.id);
  std::set<NodeId> members;
  for (const log::Member& member : loglet.nodeset) members.insert(member.node);
  const auto& nodes = arena_.registers.nodes;
  const bool all_there = std::ranges::all_of(members, [&](NodeId node) {
    return arena_.streams.contains(node) && nodes.at(node).state == log::StorageState::read_write;
  });
  if (!all_there || newest == Offset(0)) return nullptr;
  for (const auto& host : experiment_.universe().hosts()) {
    const NodeId node = host->node();
    if (node == arena_.heir || !members.contains(node)) continue;
    const auto& copies = arena_.words.look(node).copies();
    const auto copy = copies.find(loglet.id);
    std::set<NodeId> others = members;
    others.erase(node);
    if (copy == copies.end() || !copy->second.holds(newest) || !are_enough(loglet, others)) {
      continue;
    }
    return host.get();
  }
  return nullptr;
}

}  // namespace perdure::sim
