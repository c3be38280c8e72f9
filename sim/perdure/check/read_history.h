// sim/perdure/check/read_history.h
//
// Checks the reads of one counter against its increments.
//
//     read-linearizable   some order of all increments and linearizable reads, each between its
//                         request and its response, explains every response (linearizable.h)
//     read-too-stale      a stale read misses an increment that was acknowledged more than the
//                         staleness bound before the read began
//     nothing-invented    a stale read returns more than the increments that had been requested
#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "sim/framework/check/linearizable.h"

namespace perdure::sim {

struct CounterCall {
  enum class Kind : std::uint8_t { increment, read, stale_read };
  Kind kind = Kind::increment;
  CallSpan span;            // only an increment may lack its end
  std::uint64_t value = 0;  // of the counter, as the response gave it
};

std::optional<Finding> check_counter_reads(std::span<const CounterCall> calls, Nanos staleness_max);

}  // namespace perdure::sim
