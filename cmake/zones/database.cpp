#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <map>
#include <mutex>
#include <optional>
#include <sstream>
#include <system_error>
#include <tuple>
#include <utility>

#include "engine/schedule/text.h"
#include "engine/schedule/zone_data.h"
#include "engine/schedule/zone_database.h"

namespace perdure::schedule {
namespace {

constexpr std::size_t zone_file_bytes_max = 1 << 20;

struct StoredZone {
  std::string name;
  std::string_view bytes;  // in the program, or in Database::files
  std::optional<absl::TimeZone> rules = {};
};

struct Database {
  ZoneSource source;
  std::map<std::string, StoredZone, std::less<>> zones = {};  // by name in lower case
  std::map<std::string, std::string> files = {};              // of the host, by name
};

Database embedded_database() {
  Database database{.source = {.version = std::string(embedded_zones_version()), .directory = {}}};
  for (const EmbeddedZone& zone : embedded_zones()) {
    database.zones[lower_case(zone.name)] = {.name = std::string(zone.name),
                                             .bytes = bytes_of(zone)};
  }
  return database;
}

struct Shared {
  std::mutex mutex;
  Database database = embedded_database();
  std::uint64_t loads = 0;
};

Shared& shared() {
  static Shared instance;
  return instance;
}

// Orders versions such as "2025b", "2025z", "2025za" and "2026a". Others come first.
std::tuple<std::string_view, std::size_t, std::string_view> order_of(std::string_view version) {
  constexpr std::size_t digits = 4;
  if (version.find_first_not_of("0123456789") != digits) return {};
  return {version.substr(0, digits), version.size(), version.substr(digits)};
}

// A file that was cut short lacks the line that ends every TZif file since version 2 (RFC 8536).
Result<std::string> read_zone_file(const std::string& path) {
  std::string bytes;
  std::ifstream file(path, std::ios::binary);
  for (char byte = 0; bytes.size() < zone_file_bytes_max && file.get(byte);) bytes += byte;
  if (file.eof() && bytes.starts_with("TZif") && bytes.ends_with('\n')) return bytes;
  return fail(Code::corrupt, path + " is missing, or is not a compiled time zone");
}

// `index` has a line "Z NAME ..." for each zone, and "L TARGET NAME" for each other name of one.
// Some systems have no files for the latter.
Result<void> read_zones(std::istream& index, Database& database) {
  std::map<std::string, std::string> targets;
  for (std::string line; std::getline(index, line);) {
    std::string kind, target, name;
    std::istringstream(line) >> kind >> target >> name;
    if (kind == "L") targets[name] = target;
    if (kind != "Z") continue;
    TRY(bytes, read_zone_file(database.source.directory + "/" + target));
    database.files[target] = std::move(bytes);
    targets[target] = target;
  }
  for (const auto& [name, target] : targets) {
    const auto file = database.files.find(target);
    if (file == database.files.end()) continue;
    database.zones[lower_case(name)] = {.name = name, .bytes = file->second};
  }
  return {};
}

// Writes the bytes to `file`, which `path` names, and closes it.
std::optional<absl::TimeZone> load_through(int file, const std::string& path,
                                           std::string_view bytes) {
  if (file < 0) return std::nullopt;
  absl::TimeZone rules;
  const bool is_loaded = std::cmp_equal(::write(file, bytes.data(), bytes.size()), bytes.size()) &&
                         absl::LoadTimeZone(path, &rules);
  ::close(file);
  return is_loaded ? std::optional(rules) : std::nullopt;
}

// Abseil reads zones only from files, so the bytes go into a file in memory, or into a temporary
// file if /proc is not mounted. Abseil also remembers the result for each path for ever, so
// `serial` gives each load another path.
Result<absl::TimeZone> parse_zone(std::string_view bytes, std::uint64_t serial) {
  std::string path = "/proc/self/fd";
  for (std::uint64_t bits = serial; bits > 0; bits /= 2) path += bits % 2 == 1 ? "/." : "/";
  int file = ::memfd_create("time-zone", MFD_CLOEXEC);
  if (const auto rules = load_through(file, path + "/" + std::to_string(file), bytes))
    return *rules;

  std::error_code ignored;
  for (const std::filesystem::path& directory :
       {std::filesystem::temp_directory_path(ignored), std::filesystem::current_path(ignored)}) {
    if (!directory.is_absolute()) continue;  // Abseil would look for it under TZDIR.
    path = directory / ("perdure-zone-" + std::to_string(serial) + "-XXXXXX");
    file = ::mkostemp(path.data(), O_CLOEXEC);
    const auto rules = load_through(file, path, bytes);
    if (file >= 0) ::unlink(path.c_str());
    if (rules) return *rules;
  }
  return fail(Code::failed,
              "they are damaged, or /proc is not mounted and no temporary file can be written");
}

}  // namespace

ZoneSource zone_source() {
  const std::lock_guard lock(shared().mutex);
  return shared().database.source;
}

Result<void> prefer_newer_zones(const std::string& directory) {
  constexpr std::string_view heading = "# version ";
  std::ifstream index(directory + "/tzdata.zi");
  std::string line;
  if (!std::getline(index, line) || !line.starts_with(heading)) return {};
  line.erase(0, heading.size());
  const std::size_t end = line.find_first_not_of("0123456789abcdefghijklmnopqrstuvwxyz");
  Database newer{.source = {.version = line.substr(0, end), .directory = directory}};

  const std::lock_guard lock(shared().mutex);
  if (order_of(newer.source.version) <= order_of(shared().database.source.version)) return {};
  TRY_VOID(read_zones(index, newer));
  // A stored schedule may name any zone of the embedded copy.
  newer.zones.merge(embedded_database().zones);
  shared().database = std::move(newer);
  return {};
}

Result<LoadedZone> load_zone(std::string_view lower_case_name) {
  const std::lock_guard lock(shared().mutex);
  const auto found = shared().database.zones.find(lower_case_name);
  if (found == shared().database.zones.end()) return fail(Code::not_found, "no such time zone");
  StoredZone& zone = found->second;
  if (!zone.rules) {
    const Result<absl::TimeZone> rules = parse_zone(zone.bytes, ++shared().loads);
    if (!rules) {
      return fail(Code::failed, "cannot load the rules of the time zone " + zone.name + ": " +
                                    rules.error().detail);
    }
    zone.rules = *rules;
  }
  return LoadedZone{.name = zone.name, .rules = *zone.rules};
}

}  // namespace perdure::schedule
