// The seeds that Restate gives to a handler's random numbers. No API shows them.
#pragma once

#include <cstdint>

#include "engine/wire/ids.h"

namespace perdure::migration {

// Up to 1.7. It is 0 if OpenSSL lacks SipHash.
std::uint64_t seed_of_id(const wire::InvocationId& id);
// From 1.8 on, and with `experimental-enable-unique-random-seeds`.
std::uint64_t seed_of_id_and_time(const wire::InvocationId& id, WallTime created_at);

}  // namespace perdure::migration
