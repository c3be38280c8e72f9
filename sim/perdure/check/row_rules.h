// sim/perdure/check/row_rules.h
//
// What holds among the rows of a partition after every record, whatever the record was: a
// second opinion on apply, which knows no commands and only asks whether the rows belong
// together.
//
//     live row     is not ended as well; its journal has what it says, no more and no less
//     a command    whose completion is missing is open somewhere: a sleep has its timer, a call
//                  or an attach is among the waiters of whom it means, a promise knows who waits
//     suspended    on nothing that is there already
//     timer rows   are those of open sleeps, of retries without a slot, and of what is scheduled
//     lock row     has one holder, and all others who need it wait there once
//     ended row    points at a result, and at a journal as long as that says
//     outbox       has every message from its head to its end
//
// And of a record as a whole:
//
//     its changes  tell a leader to run, and to wake, what the rows would tell his successor
//     who rests    suspended or paused, has no attempt: no word of one ends him, or is journalled
//
// Only what a record touched is looked at, and whoever waits for that.
// Not here   whether a result is the right one: history.h, the tour.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>

#include "engine/processor/apply.h"
#include "engine/tables/keys.h"
#include "engine/tables/rows.h"
#include "sim/perdure/check/flow_row_rules.h"

namespace perdure::sim {

class RowRules {
 public:
  using Rows = std::map<std::string, std::string, std::less<>>;
  // Borrows both.
  RowRules(const processor::Owner& owner, const Rows& rows)
      : owner_(owner), rows_(rows), flow_(owner.partition, rows) {}

  // Call this while the rows of a range that a record has erased are still there.
  void before_erasing(const tables::KeyRange& range);
  // After a record that wrote these keys: the first rule that is broken, in words; or nothing.
  std::string broken_after(const wire::Record&, const std::set<std::string>& written,
                           const processor::Changes&);

  // For rows that an import has written: call the first for each exported partition.
  void inherit(const RowRules& old) {
    dropped_waiters_.insert(old.dropped_waiters_.begin(), old.dropped_waiters_.end());
  }
  std::string broken_at_start(const std::set<std::string>& keys);

 private:
  using Id = wire::InvocationId;
  struct Journal;

  void touch(const std::string& key);
  void follow(const processor::Changes&);
  bool runs(const Id& id) const;
  const std::string* row(std::string_view key) const;
  const tables::InvocationRow* live(const Id& id) const;
  bool is_response_in_outbox(const Id& waiter, std::uint32_t completion) const;
  bool listens(const Id& whom, const Id& waiter, std::uint32_t completion) const;

  std::string of_changes(const Id& id) const;
  std::string of_resting() const;
  std::string of_invocation(const Id& id);
  std::string of_timers(const Id& id, const tables::InvocationRow* row) const;
  std::string of_journal(const Id& id, const tables::InvocationRow& row);
  std::string of_open_command(const Id& id, const tables::InvocationRow& row,
                              const wire::FrameView& command, std::uint32_t completion);
  std::string of_ended(const Id& id, const tables::EndedRow& ended) const;
  std::string of_lock(const std::string& key) const;
  std::string of_outbox(const tables::PartitionRow& partition) const;
  Journal read_journal(const Id& id, const std::string* tail) const;

  const processor::Owner& owner_;
  const Rows& rows_;
  FlowRowRules flow_;
  std::map<Id, tables::InvocationRow> live_;  // decoded
  std::map<Id, std::set<tables::Timer>> timers_;
  std::map<std::string, std::set<Id>> at_lock_;  // who must be in that row
  std::set<std::pair<Id, Id>> waited_for_;       // and by whom, now or before
  std::set<Id> told_to_run_;                     // by the changes so far
  std::map<Id, std::set<tables::Timer>> told_timers_;
  std::set<Id> touched_;                // by this record
  std::map<Id, std::uint32_t> rested_;  // before it, with so many commands
  std::set<std::string> locks_;
  bool outbox_ = false;
  // By invocation, generation and completion: the waiters that went with a workflow's promises.
  std::set<std::tuple<Id, Lsn, std::uint32_t>> dropped_waiters_;
};

}  // namespace perdure::sim
