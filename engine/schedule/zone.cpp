#include "engine/schedule/zone.h"

#include <absl/time/internal/cctz/include/cctz/civil_time.h>
#include <absl/time/internal/cctz/include/cctz/time_zone.h>

#include <optional>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/number.h"
#include "engine/schedule/text.h"
#include "engine/schedule/zone_data.h"

namespace perdure::schedule {
namespace {

namespace cctz = absl::time_internal::cctz;

constexpr std::size_t zone_name_bytes_max = 64;

// "+5", "+05", "+0530", "+5:30" or "+05:30".
std::optional<std::chrono::minutes> fixed_offset(std::string_view text) {
  if (!text.starts_with('+') && !text.starts_with('-')) return std::nullopt;
  std::vector<std::string_view> parts = split(text.substr(1), ":");
  if (parts.size() == 1 && parts[0].size() == 4) parts = {text.substr(1, 2), text.substr(3)};
  if (parts.size() == 1) parts.emplace_back("00");
  const auto hours = number_in<unsigned>(parts[0]);
  const auto minutes = number_in<unsigned>(parts[1]);
  if (parts.size() > 2 || parts[1].size() != 2 || !hours || !minutes) return std::nullopt;
  if (*hours > 18 || *minutes > 59) return std::nullopt;
  const std::chrono::minutes offset(*hours * 60 + *minutes);
  return text.starts_with('-') ? -offset : offset;
}

std::string offset_name(std::chrono::minutes offset) {
  const auto two_digits = [](std::int64_t number) {
    return std::to_string(100 + number).substr(1);
  };
  const std::int64_t minutes = std::chrono::abs(offset).count();
  return (offset.count() < 0 ? "-" : "+") + two_digits(minutes / 60) + ":" +
         two_digits(minutes % 60);
}

}  // namespace

struct Zone::Rules : cctz::time_zone {};

Zone::Zone(std::string name, const Rules& rules)
    : name_(std::move(name)), rules_(std::make_unique<Rules>(rules)) {}
Zone::Zone(Zone&& other) noexcept = default;
Zone& Zone::operator=(Zone&& other) noexcept = default;
Zone::~Zone() = default;

Result<Zone> Zone::named(std::string_view name) {
  const std::string wanted = lower_case(trimmed(name).substr(0, zone_name_bytes_max));
  if (wanted.empty() || wanted == "utc" || wanted == "z")
    return Zone("UTC", {cctz::utc_time_zone()});
  if (const auto offset = fixed_offset(wanted)) {
    return Zone(offset_name(*offset), {cctz::fixed_time_zone(*offset)});
  }
  for (const EmbeddedZone& zone : embedded_zones()) {
    if (zone.name.size() != wanted.size() || lower_case(zone.name) != wanted) continue;
    Rules rules;
    if (!cctz::load_time_zone(std::string(embedded_prefix).append(zone.name), &rules)) {
      return fail(Code::invalid,
                  "cannot load the rules of the time zone " + std::string(zone.name));
    }
    return Zone(std::string(zone.name), rules);
  }
  return fail(Code::invalid, "'" + std::string(name.substr(0, zone_name_bytes_max)) +
                                 "' is not in the time zone database " +
                                 std::string(embedded_zones_version()) +
                                 "; use a name such as Europe/Berlin, or an offset such as +05:30");
}

LocalTime Zone::local(std::chrono::sys_seconds time) const {
  return LocalTime(time.time_since_epoch() + std::chrono::seconds(rules_->lookup(time).offset));
}

Zone::Occurrences Zone::occurrences(LocalTime time) const {
  const auto found = rules_->lookup(cctz::civil_second() + time.time_since_epoch().count());
  switch (found.kind) {
    case cctz::time_zone::civil_lookup::UNIQUE:
      return {Kind::unique, found.pre, found.pre, found.pre};
    case cctz::time_zone::civil_lookup::SKIPPED:
      return {Kind::skipped, found.trans, found.trans, found.trans};
    case cctz::time_zone::civil_lookup::REPEATED:
      return {Kind::repeated, found.pre, found.post, found.trans};
  }
  UNREACHABLE();
}

}  // namespace perdure::schedule
