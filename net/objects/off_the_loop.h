// Reads configuration and credentials without blocking the event loop.
#pragma once

#include "engine/base/result.h"
#include "net/loop/offload.h"

namespace perdure::net {

// Runs `job`, which blocks and returns a Result, on a thread of the pool.
template <class Job>
auto off_the_loop(Offload& offload, const Job& job) {
  decltype(job()) result = fail(Code::cancelled, "the process is stopping");
  offload.run([&] { result = job(); });
  return result;
}

}  // namespace perdure::net
