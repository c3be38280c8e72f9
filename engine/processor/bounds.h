// engine/processor/bounds.h
//
// How much of one partition is in memory or in one record at a time.  What is beyond waits in
// the rows, so each of these may be tiny: everything only takes more turns.
#pragma once

#include <cstddef>

namespace perdure::processor {

struct Bounds {
  std::size_t timers = 4096;                 // the earliest; twice that before the last are let go
  std::size_t timers_fired = 256;            // by one record
  std::size_t outbox_messages = 4096;        // loaded and not yet applied where they go
  std::size_t outbox_batch = 64;             // messages in one record
  std::size_t purged = 256;                  // ids, by one record
  std::size_t scan_bytes = 256 * 1024;       // of rows, between which others may run
  std::size_t window_records = 4096;         // whose rows stay pinned, at most twice that
  std::size_t window_bytes = 32u << 20;      // or this much of those rows, each time
  std::size_t replay_bytes = 1 << 20;        // read from the log at a time
  std::size_t index_tail_bytes = 24u << 10;  // then it is sealed: about 256 invocations
  std::size_t index_fill_sorted = 65'536;    // rows that the back-fill sorts by time together
  std::size_t index_fill_batch = 256;        // ids, by one record
  // From this size on, a journal entry's payload gets a row of its own (tables/payloads.h). The
  // leader announces it, so that all replicas use the same.
  std::size_t payload_bytes_min = 2u << 10;
  std::size_t reader_bytes = 32u << 20;  // of each generation of rows pinned for the invoker
  std::size_t append_bytes = 16u << 20;  // appended to the log and not committed yet
  std::size_t lane_entries = 256;      // waiting invocations in memory, of one lane of flow control
  std::size_t waiting_entries = 8192;  // of all lanes; beyond that, each keeps only a few
  std::size_t dispatched = 256;        // invocations, and permits, by one record
};

}  // namespace perdure::processor
