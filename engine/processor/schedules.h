// The service of a leader that starts the invocations of its partition's schedules.
//
//     schedule rows ─► entries_ ─► schedule::decide() ─► AdvanceSchedule ─► apply
//                         ▲                                                   │
//                         └──────────────────── RowChanged ───────────────────┘
//
// Invariant: an entry is in `wakes_` unless it has nothing to do until its row changes. A proposal
// either changes the row or finds it changed, so its entry returns in both cases.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "engine/io/fibers.h"
#include "engine/io/world.h"
#include "engine/processor/changes.h"
#include "engine/processor/needs.h"
#include "engine/processor/proposer.h"
#include "engine/schedule/timetable.h"
#include "engine/tables/all_rows.h"
#include "engine/tables/store.h"
#include "engine/wire/schedule.h"

namespace perdure::schedule {
struct Callee;
}  // namespace perdure::schedule

namespace perdure::processor {

class Schedules {
 public:
  Schedules(io::World& world, tables::Store& store, Proposer& proposer, Handlers& handlers)
      : world_(world),
        store_(store),
        proposer_(proposer),
        handlers_(handlers),
        changed_(world.fibers) {}

  Result<void> run();                      // until the fiber is cancelled or the leadership ends
  void changed(const RowChanged& change);  // ignores rows of other kinds

  void check_against(const tables::AllRows& rows, bool is_settled) const;  // leader_invariants.cpp

 private:
  struct Entry {
    wire::ScheduleRow row;
    std::optional<schedule::Timetable> timetable;  // absent: not parsed yet
    std::optional<WallTime> wake_at;               // its place in `wakes_`
    WallTime not_before;                           // limits the rate of catching up
  };

  Result<void> load();
  void remember(const std::string& key, const std::string& value);
  void report(const wire::ScheduleRow& before, const wire::ScheduleRow& after);
  void wake(const std::string& key, std::optional<WallTime> at);
  void notice_clock(WallTime now);
  Result<void> advance_due();
  std::optional<wire::AdvanceSchedule> plan(const std::string& key, WallTime now);
  std::optional<wire::AdvanceSchedule> hold(const std::string& key, WallTime now,
                                            const std::string& error);
  Result<schedule::Callee> callee_of(const wire::ScheduleRow& row);

  io::World& world_;
  tables::Store& store_;
  Proposer& proposer_;
  Handlers& handlers_;
  io::Event changed_;
  std::map<std::string, Entry> entries_;  // by the row's key
  std::set<std::pair<WallTime, std::string>> wakes_;
  std::optional<std::set<std::string>> changed_while_loading_{std::in_place};
  WallTime last_seen_;          // by the wall clock
  Instant schema_fresh_until_;  // A target that is missing before then is reported.
  bool needs_schema_ = false;   // A target is missing, perhaps only in this node's schema.
};

}  // namespace perdure::processor
