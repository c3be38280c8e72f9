// The time zone database that the process uses: the embedded copy, or the host's if that is newer.
// cmake/zones/database.cpp defines these. The simulator always uses the embedded copy.
#pragma once

// Debian's Abseil includes <ciso646>, which the standard library warns of.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wcpp"
#include <absl/time/time.h>
#pragma GCC diagnostic pop

#include <string>
#include <string_view>

#include "engine/base/result.h"

namespace perdure::schedule {

struct ZoneSource {
  std::string version;    // such as "2026a"
  std::string directory;  // of the host's database; empty for the embedded copy
};
ZoneSource zone_source();

// Reads the compiled zones in `directory` into memory and uses them from now on, if its tzdata.zi
// names a newer version than the one in use. A directory without that file changes nothing.
// Errors: corrupt, if the newer database is incomplete or damaged; then nothing changes either.
Result<void> prefer_newer_zones(const std::string& directory);

struct LoadedZone {
  std::string name;  // in its usual spelling
  absl::TimeZone rules;
};
// Errors: not_found, if the database has no such name; failed.
Result<LoadedZone> load_zone(std::string_view lower_case_name);

}  // namespace perdure::schedule
