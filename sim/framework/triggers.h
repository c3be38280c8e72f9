// sim/framework/triggers.h
//
// Faults that strike when a server reaches a mark.  A fault at a random time rarely falls into the
// few milliseconds of a seal, a snapshot transfer or a commit; these do.
//
// A variant of a seed is the same run until a chosen mark, where it gets more such faults.  It is
// itself a seed, so every subcommand accepts it:
//
//     bits 63..56   number of the trigger, from 1; 0 in an ordinary seed
//     bits 55..48   number of the variant
//     bits 47..0    the ordinary seed
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>

#include "faults/fault.h"
#include "sim/framework/world/draw.h"

namespace perdure::sim {

struct Trigger {
  enum class Where { any_server, cluster, backup };
  std::string_view mark;
  std::uint64_t nth_max = 1;  // about how often a run reaches it
  Where where = Where::any_server;
};
std::span<const Trigger> triggers();  // chosen trace events, and then every probe

// One fault at the `nth` time that `mark` is reached, as one or more entries of a schedule.  Empty
// if the drawn fault is of a forbidden kind.
faults::Schedule draw_fault_at(Dice& dice, std::string_view mark, std::uint64_t nth,
                               std::span<const std::string> nodes,
                               const std::set<faults::Kind>& forbidden);

struct Variant {
  static constexpr std::uint64_t base_max = (std::uint64_t{1} << 48) - 1;
  static constexpr std::uint64_t number_max = 255;

  std::uint64_t base = 0;
  std::size_t trigger = 0;  // index into triggers()
  std::uint64_t number = 0;

  std::uint64_t seed() const;
  static std::optional<Variant> of_seed(std::uint64_t seed);  // absent: an ordinary seed
};

}  // namespace perdure::sim
