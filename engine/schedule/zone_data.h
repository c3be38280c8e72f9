// The copy of the time zone database that is part of the program. cmake/zones.cmake defines these.
#pragma once

#include <cstddef>
#include <span>
#include <string_view>

namespace perdure::schedule {

struct EmbeddedZone {
  std::string_view name;  // "Europe/Berlin"
  std::size_t offset = 0, size = 0;
};

// No longer used. It remains for the programs that name it.
inline constexpr std::string_view embedded_prefix = "perdure:";

std::span<const EmbeddedZone> embedded_zones();
std::string_view embedded_zones_version();            // such as "2025b"
std::string_view bytes_of(const EmbeddedZone& zone);  // in the TZif format

}  // namespace perdure::schedule
