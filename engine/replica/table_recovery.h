// engine/replica/table_recovery.h
//
// What a replica does about missing or damaged tables.  A state machine without I/O; the caller
// (open_tables.cpp) carries out step() and reports the result.
//
//     missing ─► restore ─► check ─► use
//                   ▲         │ damaged
//                   │         ├─ the log or another replica has the data ─► drop ─┐
//                   │         └─ survey the snapshots ─┬─ one is whole ───► drop ─┤
//                   │                                  ├─ all are damaged ─► keep │
//                   │                                  └─ not known ─► fail       │
//                   └─────────────────────────────────────────────────────────────┘
//
// Invariant: tables are dropped only when they are damaged and their data is known to exist
// elsewhere.  An error that may pass leads to `fail`, which changes nothing on disk; the replica
// starts over after a pause.  Damaged tables that are the last copy stay in use, because most of
// their rows can still be read.
//
// Fixtures: tests/engine/replica/table_recovery.
#pragma once

#include <cstdint>

namespace perdure::replica {

class TableRecovery {
 public:
  struct Situation {
    bool tables_exist = false;
    bool log_may_be_trimmed = false;
    std::uint32_t copies = 1;     // of the log
    bool other_replicas = false;  // on nodes that have not been removed
  };
  enum class Step {
    restore,  // import the newest whole snapshot, if there is one
    check,    // open the tables and read them
    survey,   // find out whether a snapshot other than the one just imported is whole,
              // or one can be had from another replica or the bucket
    drop,     // delete the tables, and distrust the snapshot they were just imported from
    use,      // final: the tables are readable
    keep,     // final: the tables are damaged, and used all the same
    fail,     // final: return the last error
  };
  // `error` is always an error that may pass.
  enum class Restored { snapshot, nothing, error };
  enum class Checked { readable, damaged, cannot_open, error };
  enum class Surveyed { whole, all_damaged, error };

  explicit TableRecovery(const Situation& situation);

  Step step() const { return step_; }
  void restored(Restored result);
  void checked(Checked result);
  void surveyed(Surveyed result);
  void dropped();

 private:
  bool is_replaceable() const;

  const Situation situation_;
  Step step_;
  bool are_empty_ = false;  // the tables were created just now, without a snapshot
  Checked found_ = Checked::readable;
};

}  // namespace perdure::replica
