// Connects to whichever address of a name answers first (RFC 8305, "Happy Eyeballs", section 5).
//
//     first address    ├── silent ───────────╳ cancelled
//     second address   │  250 ms  ├── connected
//
// The next attempt starts after 250 ms, or as soon as one fails. Earlier attempts go on, so a slow
// address has until the deadline. An address that has failed is tried again each second while
// another is silent, because its server may be restarting.
#pragma once

#include <cstddef>
#include <functional>
#include <span>
#include <string>

#include "engine/base/result.h"
#include "engine/io/fibers.h"

namespace perdure::net {

// Parks until the address at `index` has connected or failed, or its fiber is cancelled.
using ConnectAttempt = std::function<Result<void>(std::size_t index)>;

// Returns the index of the winner. All attempts have ended by then. `hosts` is not empty.
// Errors: timed_out, cancelled, and the last attempt's if all have failed.
Result<std::size_t> race_addresses(io::Fibers& fibers, std::span<const std::string> hosts,
                                   Instant deadline, const ConnectAttempt& connect);

}  // namespace perdure::net
