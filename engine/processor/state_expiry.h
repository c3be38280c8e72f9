// Deletes the state of a virtual object that has been idle for its service's time to live. This is
// the part that every replica applies. state_sweeper.h is the leader's part, and
// engine/tables/state_ttl.h has the rows.
//
//     the lock becomes free, or a patch is applied ──► last_used = now; queued, if it was not
//     ExpireState ─┬─ the object is locked        it leaves the queue, until the lock is free
//                  ├─ it was used in the meantime it is queued again, at its last use
//                  └─ otherwise                   all of its state is deleted, in this record
//
// So a busy object moves in the queue at most once per time to live, however often it is written.
// In a partition without any such setting, nothing here reads or writes a row.
#pragma once

#include "engine/processor/context.h"

namespace perdure::processor {

// Restarts the object's time to live, if its service has one.
void note_object_use(Context& context, const tables::ObjectName& object);

void on(Context& context, const wire::SetStateTtl& command);
void on(Context& context, const wire::TrackObjects& command);
void on(Context& context, const wire::ExpireState& command);

// Adds the rows that the functions above read, and that are not in memory, to `missing`.
class StateExpiryReads {
 public:
  StateExpiryReads(tables::Store& store, tables::Reads& missing)
      : store_(store), missing_(missing) {}

  void object_use(const tables::ObjectName& object);
  void command(const wire::SetStateTtl& command);
  void command(const wire::TrackObjects& command);
  void command(const wire::ExpireState& command);

 private:
  const std::string* row(std::string_view key);  // null: absent, or not in memory

  tables::Store& store_;
  tables::Reads& missing_;
};

}  // namespace perdure::processor
