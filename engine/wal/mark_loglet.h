// The loglet that holds a stream's write mark (engine/cluster/write_marks.h) as its trim point. It
// has no records. When a change of --shards replaces the stream, it moves to the first new one.
#pragma once

#include <cstdint>

#include "engine/base/ids.h"

namespace perdure::wal {

constexpr LogletId mark_loglet(std::uint32_t stream) {
  return LogletId(std::uint64_t{UINT32_MAX} << 32 | stream);
}

}  // namespace perdure::wal
