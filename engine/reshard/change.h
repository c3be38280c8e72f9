// Decides how a starting node changes the number of its WAL streams to the number of its shards.
//
// The storage marker names a range of streams, and only that range counts. A change copies every
// loglet into the streams that follow the range, and then replaces the marker. That one rename is
// the commit point. The streams that the marker does not name are garbage, before and after it.
//
//     marker: 0..1    wal/0 wal/1                        at rest
//     marker: 0..1    wal/0 wal/1 wal/2 wal/3 wal/4      copying
//     marker: 2..4    wal/0 wal/1 wal/2 wal/3 wal/4      committed
//     marker: 2..4                wal/2 wal/3 wal/4      at rest
//
//     Inspect ─► Remove ─► Open ─► Copy ─► Commit
//      ▲  │        │        │       │        │     a step that fails leads back as well
//      │  ▼        ▼        │       │        │
//      │  Refuse   Serve    │       │        │
//      └────────────────────┴───────┴────────┘     once: a start makes one attempt
//
// Invariants:
//   - No record, seal or trim is written to a named stream, so a failed attempt costs nothing.
//   - A copy begins in empty folders.
//   - The marker is replaced only when the new streams durably hold exactly what the old ones hold.
//   - A stream is removed only when a marker that was read and synced does not name it, and every
//     stream that it names is there. The outcome of a commit is never assumed.
//
// Fixtures: tests/engine/reshard/change.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "engine/base/ids.h"
#include "engine/base/interval_set.h"
#include "engine/base/result.h"
#include "engine/wal/loglets.h"

namespace perdure::reshard {

// Consecutive stream numbers, as in the folder names.
struct Streams {
  std::uint32_t first = 0;
  std::uint32_t count = 0;

  std::uint32_t end() const { return first + count; }
  bool contains(std::uint32_t number) const { return number >= first && number < end(); }
  // The number of the stream that stores the loglet. The metadata group's are in the first.
  std::uint32_t home_of(LogletId loglet) const;
  friend bool operator==(const Streams&, const Streams&) = default;
};

bool is_metadata(LogletId loglet);

// What one stream durably stores of one loglet. An empty loglet matters too: it fences the writers
// of its dropped predecessors (engine/log/loglet_store.h).
struct StoredLoglet {
  std::uint32_t stream = 0;
  wal::LogletState state;
  IntervalSet records;
};
using Inventory = std::vector<StoredLoglet>;

// The steps. The caller answers each with the method that its comment names, or with failed().
struct Inspect {};  // Read the marker, sync its name, and list the streams' folders: inspected().
struct Remove {     // Delete these streams: removed().
  std::vector<std::uint32_t> streams;
};
struct Open {  // Recover these streams, and create those that are missing: opened().
  Streams source;
};
struct Copy {  // Create these streams, copy every loglet to its home, and sync: copied().
  Streams target;
};
struct Commit {  // Replace the marker: committed().
  Streams target;
};
struct Serve {  // The end: the node runs on these streams.
  Streams streams;
  std::string why_unchanged;  // empty if they are as many as wanted
};
struct Refuse {  // The end: the node must not start.
  Error why;
};
using Step = std::variant<Inspect, Remove, Open, Copy, Commit, Serve, Refuse>;

class Change {
 public:
  struct Options {
    std::uint32_t wanted = 0;               // streams
    std::uint64_t reserve_bytes = 0;        // of free space for each new stream, beyond its records
    std::uint32_t features_of_build = 0;    // engine/wire/features.h
    std::uint32_t features_of_cluster = 0;  // in use, when the node last ran
    bool is_alone = false;                  // It is known to have no other node.
  };
  explicit Change(Options options);

  // The first step is Inspect.
  Step inspected(Streams named, const std::vector<std::uint32_t>& folders);
  Step removed();
  Step opened(Inventory source, std::uint64_t live_bytes, std::uint64_t free_bytes);
  Step copied(Inventory copy);
  Step committed();
  Step failed(const Error& why);

  // Whether a copy was rejected because it was not equal to its source.
  bool copy_differed() const { return copy_differed_; }

 private:
  template <class Expected>
  void answers() const;
  Step next(Step step);
  Step attempt_or_serve();
  Step serve();
  Step abandon(std::string why);
  bool may_use_new_marker() const;
  Streams target() const { return {.first = named_.end(), .count = options_.wanted}; }

  const Options options_;
  Step step_;
  Streams named_;
  Inventory source_;
  bool attempted_ = false;
  bool copy_differed_ = false;
  std::optional<Streams> proposed_;  // by a Commit
  std::string obstacle_;
};

}  // namespace perdure::reshard
