// Generated sequences of calls of the C library. They know nothing of the simulation.
#pragma once

#include <cstdint>
#include <string>

enum class CallFamily : std::uint8_t { files, pipes, sockets };

// Makes so many calls in the current directory, which must be empty, with the descriptors from 64
// on. It returns a line for each, with its result or its errno. After each call on a socket it
// sleeps for `settle_us`.
std::string run_call_sequence(CallFamily family, std::uint64_t seed, int calls, unsigned settle_us);
