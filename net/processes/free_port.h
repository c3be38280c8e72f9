// Ports for the services that a program starts.
#pragma once

#include <cstdint>

#include "engine/base/result.h"

namespace perdure::net {

// A free loopback port that no other call gets while this process lives. Only one thread may call
// it at a time. Error: failed.
Result<std::uint16_t> free_port();

}  // namespace perdure::net
