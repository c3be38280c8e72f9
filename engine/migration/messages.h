// An export has no messages between partitions. Their numbers mean nothing under another count, and
// a new message within a merged partition would overtake an old one in its outbox.
#pragma once

#include "engine/migration/scratch_tables.h"

namespace perdure::migration {

// Applies each message that has not arrived as one record with the time `at`, and also the messages
// that these cause. The senders take turns, and each sends until it has nothing left. Parks.
Result<void> deliver_messages(ScratchTables& scratch, WallTime at);

// Parks. Error: conflict, if a message has not arrived.
Result<void> check_no_messages(RowSource& source);

}  // namespace perdure::migration
