// The open WAL streams of one side of a change, and the copying between two such sides.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "engine/io/disk.h"
#include "engine/io/fibers.h"
#include "engine/io/trace.h"
#include "engine/reshard/change.h"
#include "engine/wal/wal.h"

namespace perdure::reshard {

struct Parts {
  io::Disk& disk;
  io::Fibers& fibers;
  io::Trace& trace;
  // The options of the stream with this number.
  std::function<wal::Options(std::uint32_t number)> options_of;
  // If set, its error for an old stream prevents the change, which would delete that stream.
  std::function<Result<void>(std::uint32_t number, const wal::Wal& stream)> check_source = {};
};

// All functions that return a Result park.
class StreamSet {
 public:
  // Opens the streams for reading: nothing runs in the background afterwards.
  static Result<StreamSet> open(const Parts& parts, Streams streams);
  // Creates the streams, and returns when they durably hold all loglets of `source`.
  static Result<StreamSet> copy_of(StreamSet& source, const Parts& parts, Streams streams);

  Inventory inventory() const;
  std::uint64_t live_bytes() const;

 private:
  explicit StreamSet(Streams streams) : streams_(streams) {}
  Result<wal::Wal*> open_next(const Parts& parts);
  Result<void> fill_from(StreamSet& source, const Parts& parts);
  Result<void> copy_states(const wal::Wal& source, io::Fibers& fibers);
  Result<void> copy_records(wal::Wal& source, io::Fibers& fibers);
  wal::Wal& home_of(LogletId loglet) const;

  Streams streams_;
  std::vector<std::unique_ptr<wal::Wal>> wals_;
};

}  // namespace perdure::reshard
