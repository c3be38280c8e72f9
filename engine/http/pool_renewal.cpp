// Which connection takes a call, and when connections are replaced.
//
// A TCP balancer or a DNS name chooses a replica for each connection, not for each call. So:
//
// - Calls to an HTTP/2 deployment are spread over several connections, the least loaded first.
// - An old connection is replaced, which reaches new replicas. It serves until its successor works.
// - A connection that fails or stalls takes no more calls. Its open calls go on.
#include <algorithm>
#include <tuple>
#include <utility>
#include <vector>

#include "engine/base/knob.h"
#include "engine/base/probe.h"
#include "engine/http/pool.h"

namespace perdure::http {
namespace {

using Condition = ClientConnection::Condition;

// From that many calls in a turn on, a server that keeps up with them gets several turns in a row.
constexpr std::uint64_t long_turn_calls_min = 10;
constexpr std::uint64_t turns_in_a_row_max = 10;
// Calls that start together are answered together if they share a connection, and then share syncs.
constexpr std::uint64_t burst_turns_max = 4, burst_calls_max = 32;
constexpr Duration rate_period = std::chrono::milliseconds(100);
constexpr Duration review_period = std::chrono::milliseconds(100);
// If all connections fail, each still lasts this long.
constexpr Duration failing_age_min = std::chrono::seconds(1);
constexpr std::uint64_t calls_per_spare_connection = 16;
constexpr std::size_t open_calls_per_spread_connection = 4;
constexpr std::size_t pending_spares_max = 4;
// Long calls keep retired connections open. With this many, only failing ones are replaced.
constexpr std::size_t renewed_connections_max = 128;

// At a high rate, a connection takes the calls of this long in a row, so that they share writes.
// TurnLength extends it. The knob makes it longer, since simulated deployments get few calls.
Duration short_turn() {
  return Duration(std::chrono::seconds(1)) / knob("http.turns_per_second", 100);
}

}  // namespace

// Of the connections that are not retired.
struct Pool::Census {
  std::size_t pending = 0, working = 0, idle = 0, open_calls = 0;
  std::size_t newly_started = 0;
  std::vector<Member*> old;  // the oldest first
};

bool Pool::spreads() const {
  return target_.deployment && target_.version == io::HttpVersion::http2;
}

bool Pool::may_renew() const {
  return members_.size() <
         std::min<std::size_t>(renewed_connections_max, client_.limits.connections_per_target / 2);
}

bool Pool::is_old(const Member& member) const {
  return context_.fibers.now() - member.connected_at >= client_.limits.age_max ||
         (spreads() && member.calls * 10 >= std::uint64_t{client_.limits.calls_per_connection} * 9);
}

bool Pool::is_good(const Member* member) {
  return member != nullptr && member->connection != nullptr && member->connection->has_room() &&
         member->connection->condition() == Condition::good;
}

Pool::Member* Pool::stand_in() const {
  Member* latest = current_;
  for (const auto& [number, member] : members_) {
    if (is_good(member.get()) &&
        member->connection->last_response() > latest->connection->last_response())
      latest = member.get();
  }
  return latest;
}

// Null if the turn is over. Until the turn's own connection has answered, the one that answered
// last takes further calls, so a frozen replica holds up only those of a short turn.
Pool::Member* Pool::next_in_turn() const {
  if (!is_good(current_)) return nullptr;
  if (turn_taken_ < turn_calls_) return current_;
  if (turn_calls_ == 1) return nullptr;
  if (last_call_at_ == context_.fibers.now() &&
      turn_taken_ <
          std::min(burst_turns_max * turn_calls_, knob("http.burst_calls", burst_calls_max)))
    return current_;
  if (turn_calls_ >= long_turn_calls_min && turn_taken_ < turns_in_a_row_max * turn_calls_ &&
      current_->connection->calls_without_response() < turn_calls_)
    return current_;
  if (turn_taken_ >= turn_length_.short_turns() * turn_calls_) return nullptr;
  const bool has_answered = current_->connection->calls_without_response() < current_taken_;
  Member* const member = has_answered ? current_ : stand_in();
  const auto usual_turns = static_cast<std::uint64_t>(turn_length_.usual_call() / short_turn());
  const std::uint64_t backlog_max = 2 * (1 + usual_turns) * turn_calls_;
  return member->connection->calls_without_response() < backlog_max ? member : nullptr;
}

void Pool::start_turn() {
  const auto rank = [](const Member* member) {
    return std::tuple(member->connection->condition(), member->connection->open_calls(),
                      member->last_call);
  };
  current_ = nullptr;
  for (const auto& [number, member] : members_) {
    if (member->connection == nullptr || !member->connection->has_room()) continue;
    if (current_ == nullptr || rank(member.get()) < rank(current_)) current_ = member.get();
  }
  turn_taken_ = current_taken_ = 0;
}

Pool::Member* Pool::choose() {
  const bool is_review_due = context_.fibers.now() >= next_review_;
  if (is_review_due) review();
  if (!spreads()) return with_room();
  if (Member* const member = next_in_turn()) return member;
  if (!is_review_due) review();
  start_turn();
  return current_;
}

void Pool::note_call(Member& member) {
  member.last_call = ++calls_;
  ++member.calls;
  if (!spreads()) return;
  ++turn_taken_;
  if (&member == current_) ++current_taken_;
  PROBE_IF(&member != current_, "http.stand_in_took_call");
  last_call_at_ = context_.fibers.now();
  if (member.calls >= client_.limits.calls_per_connection && may_renew()) retire(member);
}

void Pool::retire(Member& member) {
  member.is_retired = true;
  member.connection->retire();
}

Pool::Census Pool::retire_unfit() {
  Census census{.pending = connecting_};
  const bool is_shared = target_.version == io::HttpVersion::http2;
  for (const auto& [number, member] : members_) {
    if (member->connection == nullptr || member->is_retired) continue;
    const Condition condition = member->connection->condition();
    const bool has_failed = condition == Condition::failing &&
                            context_.fibers.now() - member->connected_at >= failing_age_min;
    if (has_failed || (condition == Condition::stalled && may_renew())) {
      PROBE("http.useless_connection_replaced");
      retire(*member);
    } else if (!is_shared) {
      if (is_old(*member)) retire(*member);
    } else if (condition == Condition::starting) {
      ++census.pending;
    } else if (member->connection->has_room() || member->connection->open_calls() > 0) {
      ++census.working;
      census.open_calls += member->connection->open_calls();
      if (member->connection->open_calls() == 0) ++census.idle;
      if (is_old(*member)) {
        census.old.push_back(member.get());
      } else if (!std::exchange(member->has_started, true)) {
        ++census.newly_started;
      }
    }
  }
  return census;
}

void Pool::review() {
  const Instant now = context_.fibers.now();
  next_review_ = now + review_period;
  if (const Duration period = now - measured_at_; period >= rate_period) {
    const std::uint64_t calls = calls_ - std::exchange(calls_at_measurement_, calls_);
    turn_calls_ =
        1 + static_cast<std::uint64_t>(short_turn() * static_cast<std::int64_t>(calls) / period);
    measured_at_ = now;
  }
  Census census = retire_unfit();
  if (census.working == 0 || !may_renew()) return;  // A call that must wait opens what it needs.
  const std::size_t wanted =
      spreads() ? std::clamp<std::size_t>(census.open_calls / open_calls_per_spread_connection,
                                          client_.limits.spread_connections_min,
                                          client_.limits.spread_connections_max)
                : 1;
  std::size_t old = census.old.size();
  for (Member* const member : census.old) {
    const bool has_successor = census.newly_started > 0;
    const bool is_surplus = census.working > wanted && member->connection->open_calls() == 0;
    if (!has_successor && !is_surplus) continue;
    if (has_successor) --census.newly_started;
    PROBE("http.old_connection_replaced");
    retire(*member);
    --census.working;
    --old;
  }
  const bool is_in_demand =
      census.idle == 0 || calls_ - calls_at_connect_ >= calls_per_spare_connection;
  const bool wants_more = is_in_demand && census.working + census.pending < wanted;
  if ((wants_more || census.pending < old) && census.pending < pending_spares_max &&
      now >= next_spare_connect_)
    add_member();
}

}  // namespace perdure::http
