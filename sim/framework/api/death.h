// How a process with simulated code has died or hung, and the finding that this becomes.
//
// The dying process only fills in a Death, which needs no heap. A process with the same code at the
// same addresses makes the finding.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

#include "sim/framework/api/stack.h"
#include "sim/framework/world/loop.h"

namespace perdure::framework {

struct Death {
  enum class Cause : std::uint8_t { signal, overflow, exception, sanitizer, exit, hang, blocked };

  Cause cause = Cause::signal;
  int signal = 0;
  std::uintptr_t address = 0;  // that has faulted
  std::array<char, 128> who = {};
  std::array<char, 512> message = {};
  Stack stack;
};

// `last_line` is the last one that the code has written to standard error.
sim::Finding finding_of(const Death& death, std::string_view last_line);

// These two carry a Death from a child to its parent, as a line on standard error.
void print_death(const Death& death);
std::optional<sim::Finding> find_death(std::string_view errors);

}  // namespace perdure::framework
