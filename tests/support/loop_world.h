// A BareWorld with its own loop, whose clock jumps.
#pragma once

#include "host/manual_loop.h"
#include "tests/support/bare_world.h"
#include "tests/support/counting_random.h"
#include "tests/support/silent_trace.h"

namespace tests {

struct LoopWorld {
  struct Optional {
    perdure::io::Http* http = nullptr;
    perdure::io::Disk* disk = nullptr;
    perdure::io::Tables* tables = nullptr;
  };
  LoopWorld() : LoopWorld(Optional()) {}
  explicit LoopWorld(Optional parts)
      : bare({.clock = loop.clock,
              .fibers = loop.fibers,
              .http = parts.http,
              .random = random,
              .trace = trace,
              .disk = parts.disk,
              .tables = parts.tables}) {}

  perdure::host::ManualLoop loop;
  CountingRandom random;
  SilentTrace trace;
  BareWorld bare;
  perdure::io::World& world = bare.world;
};

}  // namespace tests
