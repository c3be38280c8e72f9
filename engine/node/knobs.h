// Applies knob() to the sizes in the options of modules. On a server, nothing changes.
#pragma once

#include "engine/base/knob.h"
#include "engine/invoker/options.h"
#include "engine/wal/wal.h"

namespace perdure::node {

inline wal::Options with_knobs(wal::Options options) {
  options.first_segment_bytes =
      knob("wal.first_segment_bytes", options.first_segment_bytes,
           std::uint64_t{wal::physical_sectors_per_segment_min} * options.physical_sector_bytes);
  options.batch_bytes_max =
      knob("wal.batch_bytes", options.batch_bytes_max, options.physical_sector_bytes);
  options.memory_bytes = knob("wal.memory_bytes", options.memory_bytes);
  options.read_window_bytes =
      knob("wal.read_window_bytes", options.read_window_bytes, wal::sector_bytes);
  options.read_windows = knob("wal.read_windows", options.read_windows);
  options.unsynced_bytes_max = knob("wal.unsynced_bytes", options.unsynced_bytes_max, 4 << 10);
  return options;
}

inline invoker::Options with_knobs(invoker::Options options) {
  options.bytes_max = knob("invoker.bytes", options.bytes_max, 4 * options.attempt_bytes);
  options.state_bytes_max = knob("invoker.state_bytes", options.state_bytes_max);
  options.readers_max = knob("invoker.readers", options.readers_max);
  options.small_readers_max = knob("invoker.small_readers", options.small_readers_max);
  return options;
}

}  // namespace perdure::node
