#include "sim/perdure/workloads/components/raft_post.h"

#include <algorithm>

#include "sim/perdure/check/raft_rules.h"

namespace perdure::sim {
namespace {

constexpr std::size_t echoes_kept = 4;  // of a kind

}  // namespace

void RaftPost::begin() {
  const auto coin = [this] { return dice_.below(3) != 0; };
  tricks_ = {.echoes = coin(), .hints = coin(), .kills = coin()};
}

void RaftPost::lose_appends(Nanos lasts) {
  universe_.recorder.count("trouble.appends_lost", 1);
  appends_lost_until_ = universe_.loop.now() + lasts;
}

bool RaftPost::carries(const raft::Raft& sender, raft::Envelope& envelope) {
  if (std::holds_alternative<raft::Append>(envelope.message)) {
    return universe_.loop.now() >= appends_lost_until_;
  }
  auto* const reply = std::get_if<raft::AppendReply>(&envelope.message);
  if (!tricks_.hints || reply == nullptr || reply->agrees) return true;
  const Index lower(reply->hint.raw() - std::min(reply->hint.raw(), dice_.below(8)));
  if (const std::optional<Term> term = sender.term_of(lower); term && lower < reply->hint) {
    universe_.recorder.count("trouble.hint_lowered", 1);
    reply->hint = lower;
    reply->hint_term = *term;
  }
  return true;
}

void RaftPost::brings(Host& host, const raft::Raft& receiver, const raft::Envelope& envelope) {
  if (tricks_.kills && contradicts(envelope, receiver) && dice_.below(2) == 0) {
    universe_.recorder.count("trouble.contradicted_dies", 1);
    const Death death = dice_.below(2) == 0 ? Death::power_loss : Death::process_crash;
    const std::uint64_t restart_after = dice_.below(100 * millisecond);
    host.crash_at_mark(death, "raft.promised", 1 + dice_.below(3), restart_after);
  }
  if (!tricks_.echoes) return;
  std::vector<raft::Envelope>& kept = heard_[envelope.to][envelope.message.index()];
  if (kept.size() < echoes_kept) return kept.push_back(envelope);
  kept[dice_.below(kept.size())] = envelope;
}

std::vector<raft::Envelope> RaftPost::echoes(NodeId to, bool changed) {
  std::vector<raft::Envelope> again;
  if (!tricks_.echoes || dice_.below(changed ? 2 : 100) != 0) return again;
  for (const auto& [kind, kept] : heard_[to]) {
    for (const raft::Envelope& envelope : kept) {
      if (dice_.below(2) == 0) again.push_back(envelope);
    }
  }
  universe_.recorder.count("trouble.echoes", again.size());
  return again;
}

}  // namespace perdure::sim
