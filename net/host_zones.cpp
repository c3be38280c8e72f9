#include "net/host_zones.h"

#include <fmt/format.h>

#include <string_view>

#include "engine/build_info/build_info.h"
#include "engine/schedule/zone_database.h"

namespace perdure::net {

void choose_time_zones(std::span<const std::string> environment, io::Trace& trace) {
  constexpr std::string_view variable = "TZDIR=";
  std::string directory = "/usr/share/zoneinfo";
  for (const std::string& entry : environment) {
    if (entry.starts_with(variable) && entry != variable) directory = entry.substr(variable.size());
  }
  if (const Result<void> read = schedule::prefer_newer_zones(directory); !read) {
    trace.event(io::Level::warn, "time_zones.ignored", {{"why", read.error().detail}});
  }
  const schedule::ZoneSource source = schedule::zone_source();
  trace.event(io::Level::info, "time_zones.chosen",
              {{"version", source.version},
               {"source", source.directory.empty() ? "embedded" : source.directory}});
}

std::string prometheus_of_versions() {
  return fmt::format(
      "# HELP perdure_build_info Always 1. The labels are the versions of the program and of the "
      "time zone database in use.\n"
      "# TYPE perdure_build_info gauge\n"
      "perdure_build_info{{version=\"{}\",commit=\"{}\",time_zones=\"{}\"}} 1\n",
      build_info().version, build_info().commit, schedule::zone_source().version);
}

}  // namespace perdure::net
