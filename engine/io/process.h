// Everything that a node of your own system may use to reach the outside. The simulation framework
// (sim/framework/api/simulation.h) and the runner (net/runner/runner.h) both provide it, so the
// same code runs in either. Each header below states what its interface promises, and what may go
// wrong.
//
// A process has one thread. Its fibers have stacks of 64 KiB by default. A simulated crash unwinds
// them with an exception: do not swallow it with `catch (...)`, and do not wait in a destructor.
#pragma once

#include <functional>

#include "engine/base/cxx23.h"
#include "engine/base/knob.h"
#include "engine/base/probe.h"
#include "engine/io/clock.h"
#include "engine/io/disk.h"
#include "engine/io/fibers.h"
#include "engine/io/names.h"
#include "engine/io/random.h"
#include "engine/io/streams.h"
#include "engine/io/trace.h"

namespace perdure::io {

struct Process {
  Clock& clock;
  Disk& disk;
  Fibers& fibers;
  Names& names;
  Random& random;
  Streams& streams;
  Trace& trace;
};

// Runs in the first fiber of a process. It must stop its Groups before it returns.
using Main = std::function<void(Process&)>;

}  // namespace perdure::io
