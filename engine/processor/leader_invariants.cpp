// Checks what a leader keeps in memory against its rows. Only the simulator calls these functions.
//
// A new leader derives everything again, so a failover repairs a lost timer or message before any
// client notices. These checks find the loss while it lasts.
//
// `is_settled` means that every record which the leader has proposed is applied.
#include <algorithm>
#include <utility>

#include "engine/processor/leader.h"
#include "engine/processor/partition.h"

namespace perdure::processor {

void Partition::check_leader_against(const tables::AllRows& rows) const {
  if (leader_ && !log_end_ && !broken_) leader_->check_against(rows, pending_.empty());
}

void Leader::check_against(const tables::AllRows& rows, bool is_settled) const {
  timers_.check_against(rows, is_settled);
  outbox_.check_against(rows, is_settled);
  dispatcher_.check_against(rows);
  schedules_.check_against(rows, is_settled);
  for (const auto& [id, ticket] : waiting_) CHECK(rows.contains(tables::live_key(id).str()));
}

void Timers::check_against(const tables::AllRows& rows, bool is_settled) const {
  std::size_t timers_with_a_row = 0;
  for (const auto& [key, value] : tables::rows_of_kind(rows, tables::Kind::timer)) {
    const tables::Timer timer = tables::timer_in(key);
    const bool is_in_memory = waiting_.contains(timer) || firing_.contains(timer);
    IMPLIES(!horizon_ || timer < *horizon_, is_in_memory);
    if (is_in_memory) ++timers_with_a_row;
  }
  CHECK(timers_with_a_row == waiting_.size() + firing_.size());
  IMPLIES(is_settled, firing_.empty());
}

void Outbox::check_against(const tables::AllRows& rows, bool is_settled) const {
  const auto partition =
      wire::decode<tables::PartitionRow>(rows.at(tables::partition_row_key().str())).value();
  CHECK(partition.outbox_head <= truncated_);
  IMPLIES(is_settled, partition.outbox_head == truncated_);
  CHECK(truncated_ <= loaded_);
  CHECK(loaded_ <= next_);
  CHECK(next_ == partition.outbox_next);
  IMPLIES(!window_.empty(), truncated_ <= window_.begin()->first);
  for (const auto& [to, from] : left_) CHECK(truncated_ <= from);

  // From its first message on, a lane has every loaded message for its destination, in order.
  std::map<PartitionId, std::deque<std::uint64_t>> expected;
  for (const auto& [key, value] : tables::rows_of_kind(rows, tables::Kind::outbox)) {
    const std::uint64_t seq = tables::seq_in_outbox(key);
    if (seq >= loaded_) break;
    const PartitionId to = wire::decode<tables::OutboxRow>(value).value().to;
    if (left_.contains(to) && seq >= left_.at(to)) continue;
    if (window_.contains(seq) || expected.contains(to)) expected[to].push_back(seq);
  }
  std::size_t messages_in_lanes = 0;
  for (const auto& [to, lane] : lanes_) {
    CHECK(lane.seqs == expected[to]);
    CHECK(lane.sent <= lane.seqs.size());
    messages_in_lanes += lane.seqs.size();
  }
  CHECK(messages_in_lanes == window_.size());
}

void Dispatcher::check_against(const tables::AllRows& rows) const {
  const auto waiting_rows = std::ranges::distance(tables::rows_of_kind(rows, tables::waiting_kind));
  CHECK(std::cmp_equal(waiting_, waiting_rows));
  if (while_loading_ || has_unapplied_decision_) return;
  scheduler_.check_against(rows, schema());
  permits_.check_against(rows);
}

void Schedules::check_against(const tables::AllRows& rows, bool is_settled) const {
  if (changed_while_loading_) return;
  CHECK(std::ranges::equal(std::views::keys(tables::rows_of_kind(rows, tables::schedule_kind)),
                           std::views::keys(entries_)));
  for (const auto& [key, entry] : entries_) {
    const wire::ScheduleRow& row = entry.row;
    CHECK(wire::encode(row) == rows.at(key));
    IMPLIES(entry.wake_at.has_value(), wakes_.contains(std::pair(*entry.wake_at, key)));
    // A cron expression may have no further tick.
    const bool awaits_tick =
        !row.is_paused && row.running.empty() && row.definition.timing.cron.empty();
    IMPLIES(is_settled && awaits_tick, entry.wake_at.has_value());
  }
}

}  // namespace perdure::processor
